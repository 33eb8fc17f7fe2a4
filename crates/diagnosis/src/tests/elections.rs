//! Changes of the leader before a stale read.

use super::*;

/// Sends a request to both peers, which never receive it.
fn round(script: &mut Script, node: &str, body: &Json) {
    for peer in ["n0", "n1", "n2"].into_iter().filter(|peer| *peer != node) {
        script.send(node, peer, body);
    }
    script.wait(5);
}

fn campaign(script: &mut Script, node: &str, term: u64) {
    round(script, node, &json!({"type": "request_vote", "term": term}));
}

fn vote(term: u64) -> Json {
    json!({"type": "vote", "term": term, "granted": true})
}

fn lead(script: &mut Script, node: &str, term: u64) {
    (0..3).for_each(|_| round(script, node, &json!({"type": "append", "term": term})));
}

/// n0 leads term 1 and acknowledges a write. After `election`, n2 leads and does not have it.
fn stale_read(election: impl FnOnce(&mut Script)) -> Trail {
    let mut script = Script::new();
    campaign(&mut script, "n0", 1);
    script.pass("n1", "n0", &vote(1));
    lead(&mut script, "n0", 1);
    let write = script.call("n0", json!({"type": "write", "key": 1, "value": 38}), json!({}));
    script.pass("n0", "n2", &json!({"type": "ping"}));
    election(&mut script);
    lead(&mut script, "n2", 2);
    let missing = json!({"type": "error", "code": 20});
    let read = script.call("n2", json!({"type": "read", "key": 1}), missing);
    script.explain(&Finding::of("not-linearizable", "", [write, read]))
}

#[test]
fn a_node_votes_twice_in_one_term() {
    let trails = [false, true].map(|is_restarted| {
        let trail = stale_read(|script| {
            if is_restarted {
                script.restart("n1");
            }
            campaign(script, "n2", 1);
            script.pass("n1", "n2", &vote(1));
        });
        assert_eq!(trail.cause_kind(), Some(EvidenceKind::SameReplyTwice), "{trail}");
        trail.to_string()
    });
    insta::assert_snapshot!(trails.concat());
}

#[test]
fn a_vote_is_late_unless_the_request_was_only_retried() {
    let trail = |second_term| {
        stale_read(|script| {
            campaign(script, "n2", 2);
            let late = script.send("n1", "n2", &vote(2));
            campaign(script, "n2", second_term);
            script.deliver(late);
        })
    };
    assert_eq!(trail(3).cause_kind(), Some(EvidenceKind::LateReply));
    assert_eq!(trail(2).cause(), None);
    insta::assert_snapshot!(trail(3));
}

#[test]
fn a_late_vote_beside_a_timely_majority_is_not_blamed() {
    let trail = stale_read(|script| {
        campaign(script, "n2", 2);
        let late = script.send("n0", "n2", &vote(2));
        campaign(script, "n2", 3);
        script.pass("n1", "n2", &vote(3));
        script.deliver(late);
    });
    assert_eq!(trail.evidence(), []);
}

#[test]
fn votes_for_two_peers_at_once_are_not_a_round() {
    let trail = stale_read(|script| {
        for (node, other) in [("n0", "n2"), ("n2", "n0")] {
            let request = json!({"type": "request_vote", "term": 1});
            script.pass(node, "n1", &request);
            script.send(node, other, &request);
        }
        let votes = ["n0", "n2"].map(|node| script.send("n1", node, &vote(1)));
        script.deliver(votes[1]);
    });
    assert_eq!(trail.cause_kind(), Some(EvidenceKind::SameReplyTwice), "{trail}");
}

#[test]
fn equal_votes_for_requests_of_different_terms_are_not_called_a_double_vote() {
    let trail = stale_read(|script| {
        campaign(script, "n2", 2);
        script.pass("n1", "n2", &vote(1));
    });
    assert_eq!((trail.evidence(), trail.cause()), (&[EvidenceKind::Takeovers][..], None));
}

#[test]
fn equal_replies_to_the_rounds_of_operations_are_no_evidence() {
    let mut script = Script::new();
    let operations = ["n0", "n2"].map(|node| {
        let read = script.invoke(node, json!({"type": "read", "key": 1}));
        round(&mut script, node, &json!({"type": "query"}));
        script.pass("n1", node, &json!({"type": "state", "version": 1}));
        lead(&mut script, node, 1);
        script.reply(read, json!({"value": 1}));
        read
    });
    assert_eq!(script.explain(&Finding::of("not-linearizable", "", operations)).evidence(), []);
}
