//! How each tactic reacts to the signals in the traffic.

use glomers_node::Time;

use super::attack::{Attack, Move};
use super::combination::Cue;
use super::tactic::Tactic;
use super::traffic::{Kind, Signal};
use super::{ATTACK_LENGTH, Adversary, FaultContext, MAX_HOLD, Phase, SILENCE_LENGTH, Step, TICK};

impl Adversary {
    pub(super) fn react(&mut self, now: Time, signal: Signal, context: &FaultContext<'_>) {
        if let Some(combination) = &mut self.combination {
            if signal == (Signal::FollowUp { node: combination.victim }) {
                combination.observe(now, Cue::FollowUp);
                self.phase_due = combination.due();
                for hold in combination.repeat_holds() {
                    self.plan(now + TICK, Step::Begin(hold));
                }
            }
            return;
        }
        match (signal, self.phase) {
            (Signal::Round { node, .. }, Phase::Measuring { since, coordinator })
                if node != coordinator =>
            {
                self.set_failover(now.since(since));
                if self.traffic.borrow().has_only_sockets() {
                    self.phase = Phase::Confirming { since };
                } else {
                    (self.phase, self.last_success) = (Phase::Attacking, now);
                    self.postpone_attack(now);
                }
            }
            (Signal::Round { node, kind }, _) => {
                self.end_all(now + TICK, |it| it.action == Move::Hold(kind) && it.peer == node);
            }
            (Signal::FollowUp { node }, Phase::Attacking) if self.style.tactic == Tactic::Race => {
                self.suspend(now + TICK, node);
            }
            (Signal::Rivals { node, first }, _) if self.suspended() == Some(first) => {
                self.resume(now + TICK, first, node, context);
            }
            (Signal::Reply { src, dest, request }, Phase::Attacking) => {
                if self.random.chance(self.style.eagerness) {
                    self.apply_tactic(now + TICK, src, dest, request, context);
                }
            }
            (Signal::FollowUp { node }, Phase::Attacking)
                if self.style.tactic == Tactic::Interrupt && !self.is_victim(node) =>
            {
                let is_routine = self.traffic.borrow().is_routine(node);
                if self.style.interrupts(is_routine, &mut self.random) {
                    self.interrupt(now + TICK, node, context);
                }
            }
            (Signal::Reply { .. } | Signal::FollowUp { .. } | Signal::Rivals { .. }, _) => {}
        }
    }

    /// Isolates a node between two steps, and holds the messages of the second.
    fn suspend(&mut self, at: Time, node: usize) {
        let is_allowed = self.arsenal.allows(Move::Isolate) && self.arsenal.allows(Move::HoldNext);
        if !is_allowed || self.is_victim(node) || self.suspended().is_some() {
            return;
        }
        let lasts = self.random_units(ATTACK_LENGTH);
        for peer in 0..self.nodes.len() {
            let action = if peer == node { Move::Isolate } else { Move::HoldNext };
            self.plan(at, Step::Begin(Attack { action, node, peer, lasts }));
        }
    }

    fn suspended(&self) -> Option<usize> {
        let holds = self.active.iter().filter(|(_, attack)| attack.action == Move::HoldNext);
        holds.map(|(_, attack)| attack.node).find(|node| self.is_victim(*node))
    }

    /// Lets a suspended node continue at a peer that has just replied to its rival. The peer may
    /// restart first.
    fn resume(&mut self, mut at: Time, node: usize, peer: usize, context: &FaultContext<'_>) {
        if self.random.chance(0.75) && self.arsenal.may_kill(peer, context) {
            let (action, lasts) = (Move::Restart, Move::RESTART_TIME);
            self.plan(at, Step::Begin(Attack { action, node: peer, peer, lasts }));
            at += lasts.mul_f64(1.1);
        }
        self.end_all(at, |it| it.node == node && (it.peer == peer || it.has_victim()));
    }

    /// Isolates a node, normally until the next attack hands over.
    fn interrupt(&mut self, at: Time, node: usize, context: &FaultContext<'_>) {
        let lasts = self.units(ATTACK_LENGTH.1);
        if let Some(action) = self.arsenal.isolation(self.arsenal.may_kill(node, context), lasts) {
            self.plan(at, Step::Begin(Attack { action, node, peer: node, lasts }));
        }
    }

    /// Reacts to a novel reply from `src` to `dest`.
    fn apply_tactic(
        &mut self,
        at: Time,
        src: usize,
        dest: usize,
        request: Kind,
        context: &FaultContext<'_>,
    ) {
        match self.style.tactic {
            Tactic::Restart if self.arsenal.may_kill(src, context) => {
                let (action, lasts) = (Move::Restart, Move::RESTART_TIME);
                self.plan(at, Step::Begin(Attack { action, node: src, peer: dest, lasts }));
                // If the receiver then stays silent, a rival can get the same promise.
                if self.random.chance(0.5) && self.arsenal.allows(Move::Mute) {
                    let (action, lasts) = (Move::Mute, self.random_units(SILENCE_LENGTH));
                    self.plan(at, Step::Begin(Attack { action, node: dest, peer: src, lasts }));
                }
            }
            Tactic::Hold if self.arsenal.allows(Move::Hold(request)) => {
                let (action, lasts) = (Move::Hold(request), self.units(MAX_HOLD));
                self.plan(at, Step::Begin(Attack { action, node: src, peer: dest, lasts }));
            }
            _ => {}
        }
    }
}
