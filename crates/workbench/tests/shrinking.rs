//! A failed simulation is shrunk, and becomes a regression test.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use glomers_node::{Node, Router, RpcError, messages};
use glomers_workbench::{Outcome, Simulation, Validity};

messages! {
    "add" struct Add { element: u64 } => "add_ok" struct AddOk {};
    "read" struct Read {} => "read_ok" struct Elements { value: BTreeSet<u64> };
    "merge" struct Merge { elements: BTreeSet<u64> } => "merge_ok" struct MergeOk {};
}

/// Sends what its clients add to all others, in batches, until they confirm it.
#[derive(Clone, Default)]
struct Gossip {
    elements: Rc<RefCell<BTreeSet<u64>>>,
    /// What each peer has not confirmed.
    pending: Rc<RefCell<Vec<BTreeSet<u64>>>>,
}

impl Gossip {
    /// With the bug, an unacknowledged batch replaces the values that were added since it was sent.
    fn router(node: &Node, has_bug: bool) -> Router<Self> {
        let gossip = Self::default();
        for (index, peer) in node.peers().iter().cloned().enumerate() {
            gossip.pending.borrow_mut().push(BTreeSet::new());
            let (node, pending) = (node.clone(), Rc::clone(&gossip.pending));
            node.clone().spawn(async move {
                loop {
                    node.sleep(Duration::from_millis(100)).await;
                    let batch = std::mem::take(&mut pending.borrow_mut()[index]);
                    if batch.is_empty() {
                        continue;
                    }
                    let answer = node.rpc(peer.clone(), Merge { elements: batch.clone() });
                    if answer.timeout(Duration::from_millis(500)).await.is_err() {
                        let pending = &mut pending.borrow_mut()[index];
                        if has_bug {
                            pending.clear();
                        }
                        pending.extend(batch);
                    }
                }
            });
        }
        Router::new(gossip)
            .on(async |gossip: &Self, Add { element }: Add| {
                gossip.elements.borrow_mut().insert(element);
                gossip
                    .pending
                    .borrow_mut()
                    .iter_mut()
                    .for_each(|pending| pending.extend([element]));
                Ok::<_, RpcError>(AddOk {})
            })
            .on(async |gossip: &Self, Merge { elements }: Merge| {
                gossip.elements.borrow_mut().extend(elements);
                Ok::<_, RpcError>(MergeOk {})
            })
            .on(async |gossip: &Self, _: Read| {
                Ok::<_, RpcError>(Elements { value: gossip.elements.borrow().clone() })
            })
    }
}

#[test]
fn a_shrunk_run_fails_with_the_bug_and_passes_without_it() {
    let simulation = Simulation::new("g-set")
        .node_count(3)
        .rate_hz(20.0)
        .time_limit(Duration::from_secs(10))
        .nemesis(&["partition"], Duration::from_secs(2));
    let shrunk = simulation.shrink(|node| Gossip::router(&node, true)).expect("the bug shows");
    let replay = |has_bug| -> Outcome {
        Simulation::replay(&shrunk.replay.to_string())
            .run(move |node| Gossip::router(&node, has_bug))
    };
    assert_eq!(replay(true).validity, Validity::Invalid);
    assert_eq!(replay(false).validity, Validity::Valid, "{}", shrunk.replay);
    // Use the shrunk run as a project's regression test.
    let folder = tempfile::tempdir().expect("a scratch directory");
    let assert_no_regression = |has_bug| {
        Simulation::assert_no_regression(folder.path(), move |node| Gossip::router(&node, has_bug));
    };
    assert_no_regression(true);
    std::fs::write(folder.path().join("README.md"), "This is not a replay.").expect("writable");
    std::fs::write(folder.path().join("lost.txt"), shrunk.replay.to_string()).expect("writable");
    assert_no_regression(false);
    let panic =
        std::panic::catch_unwind(|| assert_no_regression(true)).expect_err("the bug is there");
    let message = panic.downcast_ref::<String>().expect("the panic has a message");
    assert!(message.contains("lost.txt still fails"), "{message}");
    // One value is lost because it arrives while another is in flight, and a fault prevents the
    // acknowledgment.
    assert_eq!((shrunk.after.operations, shrunk.after.faults), (2, 1), "{}", shrunk.replay);
}
