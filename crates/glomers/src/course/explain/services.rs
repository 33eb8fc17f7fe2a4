//! The guarantees of the services, with scenes that show what they allow.

use std::fmt::Write as _;

use super::scene::{Call, Step, explaining_order, linearizable_answers, play};
use crate::text::wrap;

/// The explanation of a service.
pub(super) struct Explanation {
    service: &'static str,
    guarantee: &'static str,
    scenes: &'static [SceneDefinition],
    advice: &'static str,
}

/// A scene: its title, seed and script.
struct SceneDefinition {
    title: &'static str,
    seed: u64,
    script: &'static [(&'static str, Call)],
}

const ALL: &[Explanation] = &[
    Explanation {
        service: "lin-kv",
        guarantee: "\
Every operation takes effect at one instant between its request and its reply, and all nodes agree
on the order of operations. A read sees every write that was acknowledged before the read began.

A read followed by a write is not atomic: another node may write in between. Use compare-and-set
instead.",
        scenes: &[
            SceneDefinition {
                title: "Two nodes increment with a read and a write, and one increment is lost",
                seed: 0,
                script: &[
                    ("n1", Call::Write("x", 0)),
                    ("n1", Call::Read("x")),
                    ("n2", Call::Read("x")),
                    ("n1", Call::Write("x", 1)),
                    ("n2", Call::Write("x", 1)),
                    ("n1", Call::Read("x")),
                ],
            },
            SceneDefinition {
                title: "With compare-and-set, the second node receives an error and retries",
                seed: 0,
                script: &[
                    ("n1", Call::Write("x", 0)),
                    ("n1", Call::Read("x")),
                    ("n2", Call::Read("x")),
                    ("n1", Call::Cas("x", 0, 1)),
                    ("n2", Call::Cas("x", 0, 1)),
                    ("n2", Call::Read("x")),
                    ("n2", Call::Cas("x", 1, 2)),
                ],
            },
        ],
        advice: "\
A request that times out may have taken effect, or may still take effect. A retried compare-and-set
may fail because its first attempt succeeded. To detect this, write values that identify their writer.",
    },
    Explanation {
        service: "seq-kv",
        guarantee: "\
All operations appear to execute in a single order, which respects the order in which each node sent its
own requests. That order need not match real time.

A read may therefore be stale: it may see any of the last 32 states of the store. A node always sees its
own writes, and never sees an older state after a newer one. An operation that changes a value applies to
the latest state, so its node has seen that state from then on.",
        scenes: &[
            SceneDefinition {
                title: "Reads are stale until the reader changes a value",
                seed: STALE_READ_SEED,
                script: &[
                    ("n1", Call::Write("x", 1)),
                    ("n1", Call::Write("x", 2)),
                    ("n1", Call::Write("x", 3)),
                    ("n2", Call::Read("x")),
                    ("n1", Call::Read("x")),
                    ("n2", Call::Read("x")),
                    ("n2", Call::Write("y", 1)),
                    ("n2", Call::Read("x")),
                ],
            },
            SceneDefinition {
                title: "A write is acknowledged, but takes effect in the past",
                seed: PAST_WRITE_SEED,
                script: &[
                    ("n1", Call::Write("x", 1)),
                    ("n2", Call::Write("y", 1)),
                    ("n2", Call::Cas("x", 1, 2)),
                    ("n1", Call::Write("x", 1)),
                    ("n2", Call::Read("x")),
                    ("n1", Call::Read("x")),
                ],
            },
        ],
        advice: "\
To read the latest state, first write a value that has never been written before, to any key. Rewriting
a key's existing value is not enough, because that write may take effect in the past. A counter that is
changed only by compare-and-set never loses an increment, although its reads may be stale.",
    },
    Explanation {
        service: "lww-kv",
        guarantee: "\
Each request goes to one of two replicas at random, and the replicas merge their state periodically. Of
two values for a key, the one with the later timestamp wins; each replica has its own clock. Once writes
stop, the replicas converge. There are no other guarantees.

A node may therefore miss its own writes, see an older value after a newer one, or lose an acknowledged
write to an earlier one. Compare-and-set checks only one replica, and does not create keys.",
        scenes: &[SceneDefinition {
            title: "A node reads its first write, then its second, then its first again",
            seed: UNSTEADY_SEED,
            script: &[
                ("n1", Call::Write("x", 1)),
                ("n1", Call::Write("x", 2)),
                ("n1", Call::Read("x")),
                ("n1", Call::Read("x")),
                ("n2", Call::Read("x")),
                ("n2", Call::Read("x")),
                ("n1", Call::Read("x")),
                ("n1", Call::Read("x")),
                ("n1", Call::Read("x")),
            ],
        }],
        advice: "\
Store only immutable values, each under its own key, and retry a read if its key is missing.",
    },
    Explanation {
        service: "lin-tso",
        guarantee: "\
Each request returns an integer, starting from 0, that is greater than every integer returned before the
request was sent.

The integers are unrelated to the time of day. A request whose reply is lost still consumes one, so there
may be gaps. A slow node may use its timestamp after other nodes have used later ones.",
        scenes: &[SceneDefinition {
            title: "Two nodes request timestamps",
            seed: 0,
            script: &[
                ("n1", Call::Timestamp),
                ("n2", Call::Timestamp),
                ("n2", Call::Timestamp),
                ("n1", Call::Timestamp),
            ],
        }],
        advice: "\
To order transactions as Percolator does, take one timestamp when a transaction begins and another when
it commits.",
    },
];

/// The first reads of n2 are stale until it has written.
const STALE_READ_SEED: u64 = 7;
/// The second write of n1 comes before the compare-and-set of n2.
const PAST_WRITE_SEED: u64 = 1;
/// Both writes have the same timestamp, and for a while each replica has a different one of them.
const UNSTEADY_SEED: u64 = 22;

/// The explanation of the service with this name.
pub(super) fn find(service: &str) -> Option<&'static Explanation> {
    ALL.iter().find(|explanation| explanation.service == service)
}

impl Explanation {
    pub(super) fn write(&self, page: &mut String) {
        let _ = write!(page, "\n{}\n", wrap::paragraphs(self.guarantee));
        for scene in self.scenes {
            let steps = play(self.service, scene.seed, scene.script);
            let _ = write!(page, "\n{}:\n\n", wrap::paragraphs(scene.title));
            write_steps(page, &steps);
            write_order(page, &steps);
        }
        let _ = write!(page, "\n{}\n", wrap::paragraphs(self.advice));
    }
}

/// Writes the steps in real-time order, with a remark where a linearizable service would have
/// answered differently.
fn write_steps(page: &mut String, steps: &[Step]) {
    for (number, (step, expected)) in (1..).zip(steps.iter().zip(linearizable_answers(steps))) {
        let asked = format!("{} {}", step.node, step.call);
        let answer = step.answer.to_string();
        let line = if step.answer == expected {
            format!("{asked:<36}{answer}")
        } else {
            format!("{asked:<36}{answer:<20}<- linearizable: {expected}")
        };
        let _ = writeln!(page, "  {number}. {line}");
    }
}

fn write_order(page: &mut String, steps: &[Step]) {
    let Some(order) = explaining_order(steps) else {
        page.push_str("\nNo order of these operations explains all the replies.\n");
        return;
    };
    let is_real_time_order = order.is_sorted();
    let order: Vec<String> = order.iter().map(|index| (index + 1).to_string()).collect();
    if is_real_time_order {
        page.push_str("\nThe real-time order explains every reply.\n");
    } else {
        let _ = writeln!(
            page,
            "\nThis is legal, because the order {} explains every reply.",
            order.join(", ")
        );
    }
}

#[cfg(test)]
mod tests {
    use super::super::scene::Answer;
    use super::*;

    fn steps(service: &str, scene: usize) -> Vec<Step> {
        let explanation = find(service).expect("the service is explained");
        let scene = &explanation.scenes[scene];
        play(explanation.service, scene.seed, scene.script)
    }

    /// The numbers of the steps whose answers a linearizable service would not have given.
    fn surprises(steps: &[Step]) -> Vec<usize> {
        let expected = linearizable_answers(steps);
        (0..steps.len())
            .filter(|index| steps[*index].answer != expected[*index])
            .map(|index| index + 1)
            .collect()
    }

    #[test]
    fn every_service_is_explained() {
        for service in glomers_world::services::ALL {
            assert!(find(service.name).is_some(), "{} is not explained", service.name);
        }
    }

    #[test]
    fn the_stale_read_of_seq_kv_is_stale_and_legal() {
        let steps = steps("seq-kv", 0);
        assert_eq!(steps[3].answer, Answer::Value(1));
        assert!(surprises(&steps).contains(&6), "{steps:?}");
        assert_eq!(steps[7].answer, Answer::Value(3));
        let order = explaining_order(&steps).expect("seq-kv is sequentially consistent");
        assert!(!order.is_sorted());
    }

    #[test]
    fn the_write_in_the_past_is_not_seen_and_legal() {
        let steps = steps("seq-kv", 1);
        assert_eq!(surprises(&steps), [5, 6]);
        assert!(steps[4..].iter().all(|step| step.answer == Answer::Value(2)), "{steps:?}");
        assert!(explaining_order(&steps).is_some_and(|order| !order.is_sorted()));
    }

    #[test]
    fn no_order_explains_lww_kv() {
        let steps = steps("lww-kv", 0);
        assert_eq!(explaining_order(&steps), None);
        let reads = [2, 6, 8].map(|index: usize| steps[index].answer);
        assert_eq!(reads, [1, 2, 1].map(Answer::Value), "{steps:?}");
    }

    #[test]
    fn real_time_explains_the_linearizable_services() {
        for (service, scene) in [("lin-kv", 0), ("lin-kv", 1), ("lin-tso", 0)] {
            assert_eq!(surprises(&steps(service, scene)), [] as [usize; 0]);
        }
        assert_eq!(steps("lin-kv", 1)[4].answer.to_string(), "precondition-failed");
    }
}
