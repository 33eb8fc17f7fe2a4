//! The seeds of a strategy that is a selection from the [table](crate::sweep::table).

use glomers_check::CompactSort;
use glomers_plan::episodes::{Episode, Episodes, EventKind, Strike};
use glomers_run::nemeses::ADVERSARY;
use glomers_text::count;

use crate::sweep::table::{EPISODES_PER_SEED, Selection};
use crate::sweep::turn::{Draft, Turn};

/// After the first pass, each seed also has an earlier episode, because a likely fault with other
/// timing is a better bet than an unlikely one.
const NEW_EPISODES: usize = EPISODES_PER_SEED - 1;

/// The next seed of a strategy that ends each round with its faults `at_random`. These reach the
/// events that the probe has not seen, such as a snapshot after a thousand writes. Without a
/// table, that is all of them.
pub(super) fn plan_or(turn: &Turn<'_>, name: &str, at_random: fn(&Turn<'_>) -> Draft) -> Draft {
    let Some(selection) = turn.setup.table.selection(name) else { return at_random(turn) };
    let planned = selection.first_pass() as u64;
    let (round, index) = (turn.number / (planned + 1), turn.number % (planned + 1));
    match index < planned {
        true => plan(&Turn { number: turn.number - round, ..*turn }, selection),
        false => at_random(&Turn { number: round, ..*turn }),
    }
}

/// A seed with the next episodes.
pub(super) fn plan(turn: &Turn<'_>, selection: &Selection) -> Draft {
    let seeds = (selection.first_pass() + selection.rest.len().div_ceil(NEW_EPISODES)) as u64;
    let (cycle, index) = (turn.number / seeds, turn.number % seeds);
    let (list, mut plan) = (episodes(turn, selection, index as usize), turn.begin(&[ADVERSARY]));
    // All kills of a run have the same effect on disks. Each cycle swaps the two.
    let mut unpowered = plan.clone();
    turn.cut_power(&mut unpowered);
    let syncs = list.iter().all(|it| unpowered.durable_roles.contains_key(&it.role));
    if syncs && cycle % 2 != index % 2 {
        plan = unpowered;
    }
    let description = count(list.len() as u64, "episode");
    plan.episodes = Episodes::new(list, plan.recovery);
    plan.time_limit = plan.nemesis_delay.saturating_add(plan.episodes.time_limit());
    turn.finish(plan, [description])
}

fn episodes(turn: &Turn<'_>, selection: &Selection, index: usize) -> Vec<Episode> {
    let (Selection { first, rest }, first_pass) = (selection, selection.first_pass());
    let Some(later) = index.checked_sub(first_pass) else { return of_first_pass(selection, index) };
    // Each doubling of the rank halves the probability.
    let mut random = turn.stream("episodes");
    let bound = 1 << random.below(u64::from(first.len().ilog2()) + 1);
    let new = rest.iter().skip(later * NEW_EPISODES).take(NEW_EPISODES);
    new.chain([&first[random.below(bound) as usize]]).cloned().collect()
}

/// Two seeds share the next episodes, and only the second has power failures. Those would undo a
/// change that a kill leaves half done, so such kills go to the first.
fn of_first_pass(selection: &Selection, index: usize) -> Vec<Episode> {
    let (all, seeds, even) = (&selection.first, selection.first_pass(), index - index % 2);
    let start = |seed: usize| (seed.min(seeds) * all.len()).div_ceil(seeds);
    let is_kill_at_write = |episode: &Episode| {
        (episode.strike, episode.event()) == (Some(Strike::Kill), EventKind::Change)
            && episode.point.as_ref().is_some_and(|point| point.calls("write"))
    };
    let mut shared = all[start(even)..start(even + 2)].to_vec();
    shared.compact_sort_by_key(|episode| !is_kill_at_write(episode));
    shared[start(index) - start(even)..start(index + 1) - start(even)].to_vec()
}
