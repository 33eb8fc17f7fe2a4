//! The choices that the adversary makes once per run.

use glomers_node::Random;
use glomers_plan::Plan;
use glomers_plan::settings::{Setting, SettingKind};

pub const TACTICS: Setting = Setting {
    name: "nemesis-adversary-tactics",
    doc: "The adversary's tactics: each run has one, and consecutive seeds use them in turn",
    default: "stale,rollback,race,interrupt,hold,restart",
    kind: SettingKind::Words(&Tactic::WORDS),
};

/// How the adversary attacks. A run has one tactic, because they spoil each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Tactic {
    /// Only attack each coordinator as the previous one returns.
    Handover,
    /// Restart the sender of a novel reply, which then may have forgotten its promise.
    Restart,
    /// Hold a novel reply until its receiver begins the same kind of round again.
    Hold,
    /// Isolate a node while its follow-up is in flight. Successive leaders thus stop at different
    /// stages of replicating their logs, as in Figure 8 of the Raft paper.
    Interrupt,
    /// Combine moves that keep an isolated node from noticing that it was replaced.
    Stale,
    /// Combine moves that make a bare majority forget what it has acknowledged.
    Rollback,
    /// Hold a node's follow-up until a peer has replied to a rival, and restart that peer. Also
    /// reorder messages at times.
    Race,
}

impl Tactic {
    /// The option value of each tactic, in declaration order.
    const WORDS: [&str; 7] =
        ["handover", "restart", "hold", "interrupt", "stale", "rollback", "race"];
    const ALL: [Self; 7] = [
        Self::Handover,
        Self::Restart,
        Self::Hold,
        Self::Interrupt,
        Self::Stale,
        Self::Rollback,
        Self::Race,
    ];

    fn of(plan: &Plan) -> Self {
        let words = plan.settings.words(&TACTICS);
        let word = words[(plan.seed % words.len() as u64) as usize];
        let tactic = Self::ALL.into_iter().find(|tactic| tactic.word() == word);
        tactic.expect("the setting has only these words")
    }

    fn word(self) -> &'static str {
        Self::WORDS[self as usize]
    }
}

/// Writes the tactic of the plan's seed into a plan with the adversary, so that every other seed
/// uses it too. Returns its name.
pub fn pin_tactic(plan: &mut Plan) -> &'static str {
    let word = Tactic::of(plan).word();
    plan.settings.set(&TACTICS, word).expect("it is one of the setting's words");
    word
}

/// The tactic, and how it is applied.
pub(super) struct Style {
    pub(super) tactic: Tactic,
    /// The probability that the tactic is applied at an opportunity.
    pub(super) eagerness: f64,
    /// This seed's factor on the interval between attacks.
    pace: f64,
    /// This seed's factor on the time after which a kind of message is novel again.
    pub(super) memory: f64,
    /// How many nodes may be under attack at once. Usually a minority.
    pub(super) max_victims: usize,
    /// For each of the next follow-ups, the last one first, whether it is interrupted.
    interruptions: Vec<bool>,
}

impl Style {
    pub(super) fn new(plan: &Plan, random: &mut Random) -> Self {
        let tactic = Tactic::of(plan);
        let eagerness = match tactic {
            Tactic::Hold => 0.7,
            Tactic::Interrupt => 0.5,
            _ if random.chance(0.5) => 0.5,
            _ => 0.2,
        };
        // These tactics need the other nodes to go on.
        let needs_majority = matches!(tactic, Tactic::Interrupt | Tactic::Race);
        let minority = (plan.nodes.len().saturating_sub(1) / 2).max(1);
        Self {
            tactic,
            eagerness,
            pace: skewed(random, (0.5, 2.0)),
            memory: skewed(random, (0.5, 2.0)),
            max_victims: minority + usize::from(random.chance(0.25) && !needs_majority),
            interruptions: Vec::new(),
        }
    }

    /// The factor on the interval until the next attack, which would spoil a reaction in progress.
    pub(super) fn pace(&self) -> f64 {
        let is_slow = self.tactic == Tactic::Race || self.awaits_follow_ups();
        if is_slow { 2.0 * self.pace } else { self.pace }
    }

    pub(super) fn awaits_follow_ups(&self) -> bool {
        self.tactic == Tactic::Interrupt && !self.interruptions.is_empty()
    }

    /// Whether all planned interruptions have happened.
    pub(super) fn has_interrupted(&self) -> bool {
        self.tactic == Tactic::Interrupt && self.interruptions.is_empty()
    }

    /// Plans what follows an attack on an established leader: its successor is interrupted at
    /// once, the next leader a few steps later, and the third can overwrite what they have left.
    pub(super) fn plan_interruptions(&mut self, random: &mut Random) {
        let steps = 1 + random.below(3) as usize;
        self.interruptions = [vec![true], vec![false; steps], vec![true]].concat();
    }

    /// Whether the follow-up that was just sent is interrupted. Only routine requests count as
    /// steps, because an election may have any number of rounds.
    pub(super) fn interrupts(&mut self, is_routine: Option<bool>, random: &mut Random) -> bool {
        match is_routine {
            Some(is_routine) => is_routine && self.interruptions.pop().unwrap_or(false),
            None => random.chance(self.eagerness),
        }
    }
}

/// A number in the range, more often a small one. Unlike a log-uniform distribution it needs no
/// `powf`, whose result differs between platforms.
pub(super) fn skewed(random: &mut Random, (min, max): (f64, f64)) -> f64 {
    let uniform = random.f64();
    min + (max - min) * uniform * uniform
}
