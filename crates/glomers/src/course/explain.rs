//! `glomers explain`: the guarantees of the services and the effects of the faults, with examples,
//! as in `glomers explain seq-kv`. Workloads, anomalies, consistency models and the terms of
//! reports have pages, too.
//!
//! The examples are not canned. Each is run on the real service with a fixed seed whenever the page
//! is printed, and every reply that a linearizable service could not have sent is marked.

pub(crate) mod consistency;
mod scene;
mod services;
pub(crate) mod terms;

use std::fmt::Write as _;

use glomers_plan::script;
use glomers_plan::settings::Setting;
use glomers_run::nemeses;
use glomers_workloads::challenges;

use super::doc;
use crate::text::{markdown, wrap};

/// The topic about scripted faults.
const SCRIPT: &str = "nemesis-script";

/// All topics, with one sentence each: the services, the faults, and the fault script.
pub fn topics() -> impl Iterator<Item = (&'static str, &'static str)> {
    let services = glomers_world::services::ALL.iter().map(|service| (service.name, service.doc));
    let faults = nemeses::definitions().map(|fault| (fault.name, fault.doc));
    services.chain(faults).chain([(SCRIPT, script::DOC)])
}

/// The names of all topics, and a sentence for each.
pub fn contents() -> String {
    let mut page = String::from("`glomers explain TOPIC` explains one of these:\n\n");
    for (name, doc) in topics() {
        let line = wrap::lines(doc, &format!("  {name:<15}"), &" ".repeat(17));
        let _ = writeln!(page, "{line}");
    }
    page.push_str(
        "\nTOPIC can also be a workload (broadcast), a challenge (3c), an anomaly (G1b,\n\
         lost-write), a consistency model (read-committed), or a term of a report\n\
         (interrupted, lost-redundancy).\n",
    );
    page
}

/// The page of a workload, with its requests and its challenges; `None` if there is no such
/// workload.
pub fn workload(name: &str) -> Option<String> {
    let workload = glomers_workloads::find(name)?;
    let mut page = markdown::plain(&doc::workload_section(workload)) + "\n";
    write_options(workload.settings, &mut page);
    let mut challenges =
        challenges::course().filter(|challenge| challenge.workload() == name).peekable();
    if challenges.peek().is_some() {
        page.push_str("\nChallenges with this workload:\n\n");
    }
    for challenge in challenges {
        let _ = writeln!(page, "  glomers explain {:<4} {}", challenge.number, challenge.title);
    }
    Some(page)
}

/// The explanation of a topic, as text for a terminal; `None` if there is no such topic.
pub fn page(topic: &str) -> Option<String> {
    let (name, doc) = topics().find(|(name, _)| *name == topic)?;
    let mut page = format!("{}\n", wrap::paragraphs(&format!("{name}: {doc}")));
    match services::find(name) {
        Some(explanation) => explanation.write(&mut page),
        None if name == SCRIPT => page.push_str(script::EXPLANATION),
        None => {
            let fault = nemeses::find(name)?;
            let _ = write!(page, "\n{}\n", wrap::paragraphs(fault.explanation));
            write_options(fault.settings, &mut page);
        }
    }
    Some(page)
}

fn write_options(settings: &[&Setting], page: &mut String) {
    if !settings.is_empty() {
        page.push_str("\nOptions:\n");
    }
    for setting in settings {
        let option = format!("--{} {}", setting.name, setting.value_name());
        let doc = wrap::lines(setting.doc, "      ", "      ");
        let _ = writeln!(page, "  {option}\n{doc}\n      [default: {}]", setting.default);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_book_mentions_every_topic() {
        let read = |name: &str| {
            let path = format!("{}/../../docs/src/{name}.md", env!("CARGO_MANIFEST_DIR"));
            std::fs::read_to_string(path).expect("the page of the book is there")
        };
        let book = read("faults") + &read("consistency-models");
        for (name, _) in topics() {
            assert!(book.contains(&format!("`{name}`")), "the book does not mention {name}");
        }
    }

    #[test]
    fn every_topic_has_a_page_that_begins_with_its_name_and_fits_a_terminal() {
        for (name, _) in topics() {
            let page = page(name).unwrap_or_else(|| panic!("{name} has no page"));
            assert!(page.starts_with(&format!("{name}: ")), "{page}");
            assert!(contents().contains(name));
            let longest = page.lines().map(|line| line.chars().count()).max().unwrap_or_default();
            assert!(
                longest <= wrap::PAGE_COLUMNS,
                "a line of {name} has {longest} characters:\n{page}"
            );
        }
        assert!(
            contents().lines().all(|line| line.chars().count() <= wrap::PAGE_COLUMNS),
            "{}",
            contents()
        );
        assert_eq!((page("paxos"), workload("paxos")), (None, None));
        let broadcast = workload("broadcast").expect("it is a workload");
        assert!(
            broadcast.contains("\n\ntopology\n\n") && broadcast.contains("glomers explain 3e"),
            "{broadcast}"
        );
        assert!(broadcast.contains("--topology NAME"), "{broadcast}");
    }
}
