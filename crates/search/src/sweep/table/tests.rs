use glomers_plan::ClusterFile;
use glomers_plan::episodes::Point;

use super::*;
use crate::sweep::Swarm;
use crate::sweep::campaign::Campaign;
use crate::sweep::probe::PhasePoints;
use crate::sweep::probe::roles::Role;

const EVENTS: [EventKind; 4] =
    [EventKind::Request, EventKind::Change, EventKind::Send, EventKind::Log];

/// Servers with these keys, which have each kind of event in each of their phases.
fn system(keys: &str, is_durable: bool) -> (Plan, Limits, Subject) {
    let text = format!(
        "version = 4\n[host.db]\nrun = 'db'\noperator.compact = 'compact'\n{keys}\n\
         [client]\nrun = 'client'"
    );
    let file = ClusterFile::parse("/cluster.toml", &text, "").expect("the file is valid");
    let nodes = file.nodes().expect("the file has roles");
    let plan = Plan { nodes, cluster: Some(file), ..Plan::new("lin-kv", 0) };
    let mut subject = Subject::default();
    subject.durable_roles.extend(is_durable.then(|| ("db".to_owned(), true)));
    let calls = ["write(wal)", "fsync(wal)", "rename()", "write(socket)"];
    let mut points = Vec::from(calls.map(|call| Point::Call(call.into(), 0)));
    points.extend([Point::Log, Point::Request, Point::Incoming].map(|kind| kind("vote".into())));
    for Episode { role, phase, .. } in Role::all(&plan, &subject).iter().flat_map(Role::phases) {
        subject.phases.push(PhasePoints { role, phase, points: points.clone(), is_whole: true });
    }
    let limits = Limits {
        faults_ruled_out_by: None,
        commands_ruled_out_by: None,
        fixes_length: false,
        ..Limits::only(Swarm::ALL)
    };
    (plan, limits, subject)
}

fn table(keys: &str, is_durable: bool) -> Table {
    let (plan, limits, subject) = system(keys, is_durable);
    Table::new(&plan, &limits, &subject)
}

#[test]
fn each_cell_has_episodes_or_a_reason() {
    let table = table("count = 3", true);
    let cells = BTreeSet::from_iter(table.episodes().map(|it| (&it.phase, it.event(), it.strike)));
    for phase in Phase::all(&["compact".into()]) {
        for (event, strike) in EVENTS.iter().flat_map(|&event| Strike::ALL.map(|it| (event, it))) {
            let (cell, reason) = ((&phase, event, Some(strike)), why_empty(&phase, event, strike));
            assert_eq!(cells.contains(&cell), reason.is_none(), "{cell:?}");
        }
    }
}

#[test]
fn any_change_can_fail_or_be_interrupted_and_any_send_can_be_lost_or_late() {
    let (table, (.., subject)) = (table("count = 3", true), system("count = 3", true));
    for PhasePoints { phase, points, .. } in &subject.phases {
        for point in points.iter().map(Some) {
            let here =
                table.episodes().filter(|it| (&it.phase, it.point.as_ref()) == (phase, point));
            let strikes = BTreeSet::from_iter(here.filter_map(|episode| episode.strike));
            let needed = match EventKind::of(point) {
                EventKind::Change => [Strike::Kill, Strike::Fail],
                EventKind::Request | EventKind::Send => [Strike::Reset, Strike::Delay],
                EventKind::Log => continue,
            };
            assert!(strikes.is_superset(&needed.into()), "{phase:?} {point:?}");
        }
    }
}

#[test]
fn a_role_gets_only_the_strikes_that_it_promises_to_survive() {
    use Strike::{Delay, Depose, Fail, Kill, KillWithLeader, LosePeer, OldMessages, Pause, Reset};
    for (keys, is_durable, expected) in [
        ("count = 3", false, &[LosePeer, Reset, Delay, Pause, Depose, OldMessages][..]),
        ("count = 3\nfaults = ['kill']", true, &[Kill, KillWithLeader, LosePeer]),
        ("count = 3\nfaults = ['write-failure']", true, &[]),
        ("count = 1", true, &[Kill, Fail, Reset, Pause]),
        ("count = 1", false, &[Reset, Pause]),
    ] {
        let table = table(keys, is_durable);
        let strikes = BTreeSet::from_iter(table.episodes().filter_map(|it| it.strike.as_ref()));
        assert_eq!(strikes, BTreeSet::from_iter(expected), "{keys}");
        let restarts = table.episodes().any(|it| matches!(it.phase, Phase::Restart | Phase::Stop));
        assert_eq!(restarts, expected.contains(&Kill), "{keys}");
    }
}

#[test]
fn a_sweep_tries_each_cell_once_before_any_cell_twice_and_then_every_episode() {
    for keys in ["count = 1", "count = 3"] {
        let (table, (plan, limits, subject)) = (table(keys, true), system(keys, true));
        let campaign = Campaign::new(plan, limits, subject).unwrap();
        let planned = Vec::from_iter((0..250).flat_map(|seed| campaign.plan(seed).0.episodes.list));
        let cells = BTreeSet::from_iter(table.episodes().map(cell_of));
        assert_eq!(BTreeSet::from_iter(planned[..cells.len()].iter().map(cell_of)), cells);
        assert!(table.episodes().all(|episode| planned.contains(episode)), "{keys}");
    }
}

#[test]
fn the_first_pass_has_a_long_catch_up_and_fails_both_the_log_and_the_files_of_a_command() {
    let (plan, limits, mut subject) = system("count = 3", true);
    let routine = subject.phases.iter_mut().find(|it| it.phase == Phase::Routine).unwrap();
    routine.points.retain(|point| !point.calls("rename"));
    let table = Table::new(&plan, &limits, &subject);
    let first = |strategy| table.selection(strategy).unwrap().first.iter();
    assert!(first(RECOVERY).any(|episode| episode.backlog > 0));
    let in_command = first(DISK_ERRORS).filter(|it| matches!(it.phase, Phase::Command(_)));
    let points = Vec::from_iter(in_command.filter_map(|episode| episode.point.clone()));
    assert_eq!(points, ["rename()", "write(wal)"].map(|call| Point::Call(call.into(), 0)));
}
