//! The faults that a trail lists, and the steps that it keeps when room is short.

use glomers_world::journal::Extension;

use super::*;

fn faults(trail: &Trail) -> Vec<String> {
    let faults = trail.steps.iter().filter(|step| step.is_fault());
    faults.map(|step| step.summary().to_string()).collect()
}

/// Injects a fault at a node, and ends it.
const FAULTS: [fn(&mut Script, &str); 4] = [
    Script::restart,
    |script, node| {
        script.push(Entry::HostPaused { host: node.into() });
        script.push(Entry::HostResumed { host: node.into() });
    },
    |script, node| {
        let rule = script.fault("start-clock", "skew", &format!("{{{node:?} :skewed}}"));
        script.push(Entry::RuleRemoved { rule });
    },
    |script, node| {
        let links = format!(r#"[:isolated {{{node:?} #{{"n2"}}}}]"#);
        let rule = script.fault("start-partition", "", &links);
        script.push(Entry::RuleRemoved { rule });
    },
];

#[test]
fn a_fault_is_listed_only_if_it_touches_an_involved_node_during_the_period() {
    for inject in FAULTS {
        for (node, moment) in ["n0", "n1"].into_iter().flat_map(|it| [(it, 0), (it, 1), (it, 2)]) {
            let mut script = Script::new();
            let ids = [0, 1, 2].map(|now| {
                if now == moment {
                    inject(&mut script, node);
                }
                script.call("n0", json!({"type": "generate"}), json!({"id": 5}))
            });
            let trail = script.explain(&Finding::of("duplicated", "", &ids[..2]).about(&5.into()));
            assert_eq!(faults(&trail).len(), usize::from((node, moment) == ("n0", 1)), "{trail}");
        }
    }
}

#[test]
fn a_pause_earlier_in_the_same_partition_is_listed() {
    let mut script = Script::new();
    script.fault("start-partition", "", r#"[:isolated {"n2" #{"n0" "n1"}}]"#);
    FAULTS[1](&mut script, "n2");
    let write = script.call("n0", json!({"type": "write", "key": 1, "value": 3}), json!({}));
    let read = script.call("n2", json!({"type": "read", "key": 1}), json!({"value": 2}));
    assert_eq!(
        faults(&script.explain(&Finding::of("not-linearizable", "", [write, read]))),
        ["partition: n0 and n1 cannot send to n2", "n2 is paused until 0.009 s"]
    );
}

#[test]
fn a_fault_that_has_just_ended_is_listed_for_a_register() {
    for (other_calls, expected) in [(0, 1), (400, 0)] {
        let mut script = Script::new();
        FAULTS[3](&mut script, "n0");
        for _ in 0..other_calls {
            script.call("n1", json!({"type": "read", "key": 2}), json!({"value": 0}));
        }
        let write = script.call("n0", json!({"type": "write", "key": 1, "value": 3}), json!({}));
        let read = script.call("n2", json!({"type": "read", "key": 1}), json!({"value": 2}));
        let trail = script.explain(&Finding::of("not-linearizable", "", [write, read]));
        assert_eq!(faults(&trail).len(), expected, "{trail}");
    }
}

#[test]
fn a_wrong_commit_shows_only_the_key_in_question() {
    let mut script = Script::new();
    let commit = json!({"type": "commit_offsets", "offsets": {"1": 9, "7": 4}});
    let list = json!({"type": "list_committed_offsets", "keys": ["1", "7"]});
    let commit = script.call("n0", commit, json!({}));
    let list = script.call("n0", list, json!({"offsets": {"1": 9, "7": 5}}));
    assert_eq!(
        key_steps(&script.explain(&about_key("wrong-commit", &[commit, list], "7", &[4]))),
        [
            r#"commit_offsets key "7" at offset 4, acknowledged"#,
            r#"list_committed_offsets key "7", returned offset 5"#
        ]
    );
}

#[test]
fn the_witness_outranks_any_number_of_faults_also_when_stored() {
    let mut script = Script::new();
    let write = script.call("n0", json!({"type": "write", "key": 1, "value": 3}), json!({}));
    (0..30).for_each(|_| script.restart("n0"));
    let read = script.call("n0", json!({"type": "read", "key": 1}), json!({"value": 2}));
    let trail = script.explain(&Finding::of("not-linearizable", "", [write, read]));
    let stored = Trail::from_value(&trail.to_value()).expect("it is a trail");
    assert_eq!(faults(&stored).len(), 30);
    let shown: Vec<_> =
        stored.key_steps(3).iter().map(|it| (it.is_witness(), it.is_fault())).collect();
    assert_eq!(shown, [(true, false), (false, true), (true, false)]);
}

#[test]
fn steps_show_only_the_key_in_question() {
    let mut script = Script::new();
    let records = json!({"msgs": {"1": [[9, 9]], "7": [[0, 5], [1, 6], [2, 7], [4, 9]]}});
    let poll = script.call("n0", json!({"type": "poll", "offsets": {"1": 9, "7": 4}}), records);
    let parts =
        json!([["r", 1, [6]], ["r", 2, []], ["r", 7, [1, 6, 2, 3, 4, 5]], ["append", 7, 8]]);
    let txn = script.call("n0", json!({"type": "txn", "txn": []}), json!({"txn": parts}));
    assert_eq!(
        key_steps(&script.explain(&about_key("other", &[poll, txn], "7", &[6]))),
        [
            r#"poll key "7" from offset 4, returned offsets 0 to 2 and 4 (value 6 at 1)"#,
            "txn … [r 7 […,6,…,4,5]] [append 7 8], committed"
        ]
    );
}

#[test]
fn the_states_at_the_failure_are_quoted_without_their_collections() {
    let mut script = Script::new();
    let lead = |script: &mut Script, node: &str, term: u64| {
        let state = json!({"log": [1, 2], "role": "leader", "term": term}).to_string();
        script.push(Entry::UserRecord(Extension::State(node.into(), state).encode()));
    };
    lead(&mut script, "n2", 23);
    script.fault("start-partition", "", r#"[:isolated {"n2" #{"n0" "n1"}}]"#);
    lead(&mut script, "n0", 24);
    let write = script.call("n0", json!({"type": "write", "key": 1, "value": 3}), json!({}));
    let read = script.call("n2", json!({"type": "read", "key": 1}), json!({"value": 2}));
    lead(&mut script, "n2", 25);
    let trail = script.explain(&Finding::of("not-linearizable", "", [write, read]));
    assert_eq!(
        trail.states().expect("the nodes published states").to_string(),
        "State at the failure: n2 (cut off since 0.006 s) {role: leader, term: 23}; n0 {role: \
         leader, term: 24}."
    );
}

#[test]
fn a_shrunk_run_lists_every_fault() {
    let mut script = Script::new();
    for inject in FAULTS {
        inject(&mut script, "n1");
    }
    let ids = [0, 1].map(|_| script.call("n0", json!({"type": "generate"}), json!({"id": 5})));
    let finding = Finding::of("duplicated", "", ids).about(&5.into());
    for (is_shrunk, expected) in [(false, 0), (true, FAULTS.len())] {
        let trail = trail_of(|| script.records.clone(), &finding, is_shrunk).expect("a trail");
        let shown = trail.key_steps(6).into_iter().filter(|step| step.is_fault());
        assert_eq!(shown.count(), expected, "{trail}");
    }
}
