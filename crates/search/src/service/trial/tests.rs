use glomers_node::Time;
use glomers_run::account::{Effect, InjectedFault};
use glomers_run::requests::{Entry, Tracker};
use glomers_text::joined;
use glomers_world::{Payload, Side};

use super::*;
use crate::service::points::points;

/// The entries of one request, on a connection with this number.
fn exchange(number: u64, hosts: [&str; 2], request: &str, syncs: bool) -> Vec<Entry> {
    let ([src, dest], mut tracker) = (&hosts.map(NodeId::from), Tracker::default());
    let [request, reply] = Side::BOTH.map(|side| {
        let (connection, data) = (Some((number, side)), request.as_bytes());
        let payload = Payload { time: Time::ZERO, src, dest, connection, data, stack: &[] };
        tracker.read(Duration::ZERO, &payload).entries.pop()
    });
    let mut sync = request.clone().filter(|_| syncs);
    sync.iter_mut().for_each(|entry| entry.kind = PointKind::Sync);
    [request, sync, reply].into_iter().flatten().collect()
}

#[test]
fn a_fault_is_aimed_at_the_occurrence_that_writes() {
    let mut entries = exchange(0, [TEST, "api"], "POST /jobs", false);
    let adds = (1..=40).flat_map(|it| exchange(it, ["api", "db"], "SADD jobs", it == 39));
    let preparation = exchange(41, ["api", "db"], "SCRIPT LOAD 'return 1'\r\n", false);
    entries.splice(1..1, preparation.into_iter().chain(adds));
    let points = points(&[], &entries, &[], |entry| entry.name.clone());
    let trial = Trial::new(Action::LoseReply, Some(&points[1]), DOWNTIME);
    assert_eq!(trial.to_string(), "lost reply, at api → db \"SADD jobs\", in POST /jobs");
    assert_eq!(trial.aim(), Some((39, Duration::ZERO)));
}

#[test]
fn each_action_has_its_statements() {
    let entries = exchange(0, ["api", "db"], "SADD jobs", false);
    let point = points(&[], &entries, &[], |entry| entry.name.clone()).remove(0);
    let plan = Plan { nodes: vec!["api".into(), "db".into()], ..Plan::new("echo", 0) };
    let outage = |kind| Action::Outage { kind, hosts: vec!["db".into()], lasts: 9 * DOWNTIME };
    for (action, expected) in [
        (Action::KillSender, "REQUEST for 1s kill api"),
        (Action::LoseRequest, "REQUEST reset this connection"),
        (Action::Deploy, "REQUEST for 10s deploy api"),
        (Action::LoseReply, "REPLY reset this connection"),
        (Action::LateReply, "REPLY for 70s hold replies on this connection"),
        (Action::KillReceiver, "REPLY reset this connection; REPLY for 1s kill db"),
        (Action::CutPower, "REPLY for 1s kill db; REPLY after 500ms reset db"),
        (outage(Outage::Pause), "REQUEST for 9s pause db"),
        (outage(Outage::Isolate), "REQUEST for 9s cut api from db"),
        (outage(Outage::Flap), "REQUEST for 1s kill db; REQUEST after 8s for 1s kill db"),
    ] {
        let expected = expected
            .replace("REQUEST", r#"when api requests point "SADD jobs" from db"#)
            .replace("REPLY", r#"when db answers point "SADD jobs" from api"#);
        let statements = Trial::new(action, Some(&point), DOWNTIME).statements(&plan);
        assert_eq!(joined(&statements, "; "), expected);
    }
}

#[test]
fn a_description_has_only_the_faults_that_have_happened() {
    let flap =
        Action::Outage { kind: Outage::Flap, hosts: vec!["db".into()], lasts: 48 * DOWNTIME };
    let kill = InjectedFault {
        name: "kill".to_owned(),
        start: Duration::ZERO,
        end: DOWNTIME,
        effect: Effect::Hit,
        overlaps_operation: true,
    };
    for (kills, expected) in [
        (0, "no fault (planned: db restarting repeatedly for 48 s)"),
        (1, "db down for 1 s"),
        (6, "db restarting repeatedly for 48 s"),
    ] {
        let mut facts = Facts::default();
        facts.account.faults = vec![kill.clone(); kills];
        assert_eq!(Trial::new(flap.clone(), None, DOWNTIME).describe(&facts), expected);
    }
}
