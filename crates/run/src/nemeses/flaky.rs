//! Flaky: some links lose most messages, the others none.

use glomers_check::Value;
use glomers_node::Random;
use glomers_plan::script::links::all_links;
use glomers_plan::script::{BadLinks, Fault};
use glomers_plan::settings::{Setting, SettingKind};
use glomers_protocol::NodeId;

use super::{Definition, Generated};

pub(crate) const DEFINITION: Definition = Definition {
    name: "flaky",
    doc: "makes some links lose most messages",
    explanation: "\
Each time, some links are chosen at random, each direction independently. These links lose most
messages; the other links lose none.

It finds nodes that keep retrying a bad link when a route through another node would work, and
failure detectors that flap with every message that arrives.",
    settings: &[&LINKS, &PROBABILITY],
    build: Some(|settings| {
        let (share, probability) = (settings.fraction(&LINKS), settings.fraction(&PROBABILITY));
        Box::new(move |nodes, random| {
            let links = choose(share, nodes, random);
            let request = Value::record([("links", share), ("probability", probability)]);
            Generated { fault: Fault::Flaky { links, probability }, request }
        })
    }),
};

const LINKS: Setting = Setting {
    name: "nemesis-flaky-links",
    doc: "The fraction of links that are flaky; each direction counts separately",
    default: "0.3",
    kind: SettingKind::Fraction,
};

const PROBABILITY: Setting = Setting {
    name: "nemesis-flaky-probability",
    doc: "The probability that a message on a flaky link is lost",
    default: "0.7",
    kind: SettingKind::Fraction,
};

/// Chooses the flaky links: at least one, if there are links and `share` is above zero.
fn choose(share: f64, nodes: &[NodeId], random: &mut Random) -> BadLinks {
    let all = all_links(nodes);
    let mut links = BadLinks::default();
    for (src, dest) in &all {
        if random.chance(share) {
            links.add(src, dest);
        }
    }
    if let (true, Some((src, dest))) = (links.is_empty() && share > 0.0, random.choose(&all)) {
        links.add(src, dest);
    }
    links
}

#[cfg(test)]
mod tests {
    use glomers_plan::numbered_nodes;

    use super::*;

    #[test]
    fn about_the_share_of_the_links_is_flaky() {
        let choose = |share| {
            choose(share, &numbered_nodes(20), &mut Random::derive(4, "nemesis flaky"))
                .pairs()
                .count()
        };
        assert!((80..150).contains(&choose(0.3)), "{} of 380", choose(0.3));
        assert_eq!(choose(1.0), 380);
        assert_eq!(choose(0.0), 0);
    }
}
