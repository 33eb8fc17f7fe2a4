//! Several moves around the isolation of one victim.
//!
//! A combination passes through the [`Stage`]s in order, and each move spans some of them. The
//! victim's *witnesses* are just enough peers to form a majority with it.
//!
//! ```text
//!                                      Prepare  Lag  Narrow  Crash  Replace  Wake
//! isolate the victim                                         ####################
//! cut it from its witnesses                     ###
//! cut it from its other peers                        ######
//! hold requests to the witnesses       ###########################
//!   or its last ones                                 ######################
//! hold a reply from each peer                        ######################
//! restart the witnesses or the victim                        #####
//! pause the victim                                                  #######
//! set its clock back                                         ####################
//! ```
//!
//! A *congestion* delays the victim's messages instead. Those that it receives become later in
//! steps, each too small for it to notice. So it still receives old replies, at their old pace,
//! after it has been replaced.

use std::ops::RangeInclusive;
use std::time::Duration;

use glomers_node::{Random, Time};
use glomers_workloads::generator::{Aim, Wanted};

use super::attack::{Attack, Move};
use super::tactic::{Tactic, skewed};
use crate::nemeses::stages::{Stages, Wait};

/// Some protocols have no follow-ups.
const MAX_FOLLOW_UP_WAIT: Duration = Duration::from_millis(300);
/// The fraction of the combinations of `stale` that are congestions.
const CONGESTED: f64 = 0.5;
/// The number of steps of a congestion, and the range of each one's delay in failover times.
const STEPS: u32 = 4;
const STEP: (f64, f64) = (0.4, 0.7);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// The cluster works, and newer messages overtake the held ones.
    Prepare,
    /// A congestion has reached this step. The last one adds no delay.
    Congest(u32),
    /// The witnesses fall behind, until the victim is between two steps of an operation. These
    /// then reach different majorities.
    Lag,
    /// The victim completes its last operations.
    Narrow,
    /// The moment of the isolation.
    Crash,
    /// The other nodes go on without the victim.
    Replace,
    /// The victim serves clients, and is still isolated.
    Wake,
}

/// What a stage waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cue {
    /// An operation other than a read succeeds.
    Write,
    /// The victim sends a follow-up.
    FollowUp,
}

/// The nodes or the links that a move applies to.
#[derive(Clone, Copy)]
enum Target {
    Victim,
    Witnesses,
    ToWitnesses,
    ToOthers,
    FromPeers,
}

/// The moves, each with its probability in the tactics `stale` and `rollback`.
fn grammar(skew: Duration) -> [(Move, Target, RangeInclusive<Stage>, [f64; 2]); 11] {
    use Stage::{Crash, Lag, Narrow, Prepare, Replace, Wake};
    [
        (Move::Isolate, Target::Victim, Crash..=Wake, [1.0, 1.0]),
        (Move::CutPeer, Target::ToWitnesses, Lag..=Lag, [0.0, 0.8]),
        (Move::CutPeer, Target::ToOthers, Narrow..=Narrow, [0.0, 0.9]),
        (Move::HoldNext, Target::ToWitnesses, Prepare..=Crash, [0.0, 0.8]),
        (Move::HoldNext, Target::ToWitnesses, Lag..=Crash, [0.0, 0.9]),
        (Move::HoldNext, Target::ToWitnesses, Narrow..=Replace, [0.3, 0.1]),
        (Move::HoldNext, Target::FromPeers, Narrow..=Replace, [0.7, 0.0]),
        (Move::Restart, Target::Witnesses, Crash..=Crash, [0.2, 0.4]),
        (Move::Restart, Target::Victim, Crash..=Crash, [0.1, 0.2]),
        (Move::Pause, Target::Victim, Replace..=Replace, [0.5, 0.0]),
        (Move::SetBack(skew), Target::Victim, Crash..=Wake, [0.5, 0.0]),
    ]
}

/// A combination in progress.
pub(super) struct Combination {
    pub(super) victim: usize,
    moves: Vec<(Attack, RangeInclusive<Stage>)>,
    stages: Stages<Stage>,
}

/// The nodes of a combination, and its time scale.
pub(super) struct Setup {
    pub(super) victim: usize,
    /// The other nodes, beginning with the witnesses.
    pub(super) peers: Vec<usize>,
    pub(super) failover: Duration,
    /// How long the other nodes may take to replace the victim.
    pub(super) max_wait: Duration,
    pub(super) may_congest: bool,
}

impl Combination {
    /// Chooses among the moves that `is_allowed` accepts.
    pub(super) fn new(
        tactic: Tactic,
        setup: &Setup,
        is_allowed: impl Fn(&Attack) -> bool,
        random: &mut Random,
    ) -> Self {
        if tactic == Tactic::Stale && setup.may_congest && random.chance(CONGESTED) {
            return Self::congestion(setup, random);
        }
        let remaining = setup.waits(tactic, random);
        let lasts = remaining.iter().map(|(_, wait)| wait.max).sum();
        let mut moves = Vec::new();
        for (action, target, stages, [stale, rollback]) in grammar(lasts) {
            if random.chance(if tactic == Tactic::Stale { stale } else { rollback }) {
                let pairs = setup.pairs(target).into_iter();
                let attacks = pairs.map(|(node, peer)| Attack { action, node, peer, lasts });
                moves.extend(attacks.filter(&is_allowed).map(|attack| (attack, stages.clone())));
            }
        }
        Self::of(setup.victim, moves, remaining)
    }

    fn congestion(setup: &Setup, random: &mut Random) -> Self {
        let step = setup.failover.mul_f64(STEP.0 + (STEP.1 - STEP.0) * random.f64());
        let delay = STEPS * step;
        // After a step, the victim receives nothing for that long, and then needs a message.
        let pause = || Wait::fixed(step * 3 / 2);
        let mut remaining = vec![
            (Stage::Wake, Wait::fixed(delay / 2)),
            (Stage::Replace, Wait { min: step, cues: 2, max: delay }),
        ];
        remaining.extend((0..=STEPS).rev().map(|index| (Stage::Congest(index), pause())));
        remaining
            .push((Stage::Prepare, Wait { min: Duration::ZERO, cues: 1, max: setup.max_wait }));
        let (node, lasts) = (setup.victim, remaining.iter().map(|(_, wait)| wait.max).sum());
        let steps = (0..STEPS).map(|it| (Move::DelayIncoming(step), Stage::Congest(it)));
        let moves =
            steps.chain([(Move::DelayOutgoing(delay), Stage::Replace)]).map(|(action, first)| {
                (Attack { action, node, peer: node, lasts }, first..=Stage::Wake)
            });
        Self::of(node, moves.collect(), remaining)
    }

    /// `waits` has the last stage first.
    fn of(
        victim: usize,
        moves: Vec<(Attack, RangeInclusive<Stage>)>,
        waits: Vec<(Stage, Wait)>,
    ) -> Self {
        Self { victim, moves, stages: Stages::new(waits.into_iter().rev()) }
    }

    /// The moves that end with the current stage.
    pub(super) fn ending(&self) -> Vec<Attack> {
        self.moves_at(RangeInclusive::end)
    }

    /// Enters the next stage, and returns the moves that begin with it. `None` after the last.
    pub(super) fn advance(&mut self, now: Time) -> Option<Vec<Attack>> {
        self.stages.advance(now)?;
        Some(self.moves_at(RangeInclusive::start))
    }

    /// When the current stage ends.
    pub(super) fn due(&self) -> Time {
        self.stages.due()
    }

    pub(super) fn observe(&mut self, now: Time, cue: Cue) {
        let awaited =
            if self.stages.current == Some(Stage::Lag) { Cue::FollowUp } else { Cue::Write };
        if cue == awaited {
            self.stages.count_cue(now);
        }
    }

    /// The moves that also hold the follow-up in flight, unless it has ended the lag.
    pub(super) fn repeat_holds(&mut self) -> Vec<Attack> {
        let mut holds = Vec::new();
        if self.stages.current == Some(Stage::Lag) && self.stages.lacks_cues() {
            for attack in self.moves_at(RangeInclusive::start) {
                if attack.action == Move::HoldNext && !holds.contains(&attack) {
                    holds.push(attack);
                    self.moves.push((attack, Stage::Lag..=Stage::Crash));
                }
            }
        }
        holds
    }

    /// The victim gets the writes that it may lose, and then the reads that would miss newer ones.
    pub(super) fn aim(&self) -> Option<Aim> {
        let wanted = match self.stages.current? {
            Stage::Lag | Stage::Narrow => Wanted::Writes,
            Stage::Wake => Wanted::Reads,
            Stage::Prepare | Stage::Congest(_) | Stage::Crash | Stage::Replace => return None,
        };
        Some(Aim { node: self.victim, wanted: Some(wanted) })
    }

    fn moves_at(&self, bound: fn(&RangeInclusive<Stage>) -> &Stage) -> Vec<Attack> {
        let moves =
            self.moves.iter().filter(|(_, stages)| Some(*bound(stages)) == self.stages.current);
        moves.map(|(attack, _)| *attack).collect()
    }
}

impl Setup {
    /// The stages, the last one first.
    fn waits(&self, tactic: Tactic, random: &mut Random) -> Vec<(Stage, Wait)> {
        let units = |count| self.failover.mul_f64(count);
        let wait = |min: Duration, cues, max: Duration| Wait { min, cues, max: max.max(min) };
        let longest = self.max_wait.max(units(3.0));
        // The measured failover time is too short if nodes begin rounds for other reasons.
        let absence = match tactic {
            Tactic::Stale if random.chance(0.2) => longest,
            _ => units(skewed(random, (1.0, 2.0))),
        };
        let fixed = Wait::fixed;
        let (lag, narrow, wake) = match tactic {
            // Each peer needs time to send the reply that is held.
            Tactic::Stale => (fixed(Duration::ZERO), wait(units(0.3), 1, units(0.6)), units(0.7)),
            // The victim is isolated just as it acknowledges a write.
            _ => {
                let narrow = wait(Duration::ZERO, 1 + random.below(3) / 2, longest / 4);
                let lag = units(skewed(random, (0.1, 0.6)));
                (wait(lag, 2 + random.below(2), lag + MAX_FOLLOW_UP_WAIT), narrow, units(0.1))
            }
        };
        // The previous victim's retries would disturb the steps of the new one.
        let settled = if tactic == Tactic::Stale { 1 } else { 1 + random.below(5) };
        vec![
            (Stage::Wake, fixed(wake)),
            (Stage::Replace, wait(absence, 1 + random.below(4), longest)),
            (Stage::Crash, fixed(Move::RESTART_TIME)),
            (Stage::Narrow, narrow),
            (Stage::Lag, lag),
            (Stage::Prepare, wait(units(0.3), settled, longest)),
        ]
    }

    /// The node and the peer of each attack on a target.
    fn pairs(&self, target: Target) -> Vec<(usize, usize)> {
        let victim = self.victim;
        let (witnesses, others) = self.peers.split_at(self.peers.len().div_ceil(2));
        let to = |peers: &[usize]| peers.iter().map(|peer| (victim, *peer)).collect();
        let from = |peers: &[usize]| peers.iter().map(|peer| (*peer, victim)).collect();
        match target {
            Target::Victim => vec![(victim, victim)],
            Target::Witnesses => from(witnesses),
            Target::ToWitnesses => to(witnesses),
            Target::ToOthers => to(others),
            Target::FromPeers => from(&self.peers),
        }
    }
}
