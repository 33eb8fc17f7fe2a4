//! Runs a few operations on a real service in sequence, and searches for an order that explains the
//! answers.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;

use glomers_node::sans_io::{CoreOptions, NodeCore};
use glomers_node::services::{Cas, Read, Ts, Write};
use glomers_node::{Router, Time};
use glomers_protocol::{ErrorCode, RawValue};
use glomers_world::{ClockKind, HostRole, Journal, TurnOutcome, World, WorldOptions};
use serde_json::value::to_raw_value;

/// A node's request to a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Call {
    Read(&'static str),
    Write(&'static str, u64),
    Cas(&'static str, u64, u64),
    Timestamp,
}

/// The service's answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Answer {
    Done,
    Value(u64),
    Refused(ErrorCode),
}

/// A completed operation.
#[derive(Debug, Clone, Copy)]
pub(super) struct Step {
    pub(super) node: &'static str,
    pub(super) call: Call,
    pub(super) answer: Answer,
}

/// Executes the calls on a service, one at a time.
pub(super) fn play(service: &'static str, seed: u64, script: &[(&'static str, Call)]) -> Vec<Step> {
    let mut world = World::new(WorldOptions::new(ClockKind::Virtual, seed), Journal::hash_only());
    world.add_services();
    script
        .iter()
        .map(|&(node, call)| Step { node, call, answer: request(&mut world, node, service, call) })
        .collect()
}

fn request(world: &mut World, name: &'static str, service: &'static str, call: Call) -> Answer {
    let host = world.find(&name.into()).unwrap_or_else(|| {
        let options = CoreOptions::new(world.random(name));
        let core = NodeCore::started(options, name.into(), Vec::new(), |_| Router::new(()));
        world.add_local(name.into(), HostRole::Node, core)
    });
    let node = world.node(host).expect("the node was added as a core").clone();
    let answer = Rc::new(Cell::new(None));
    let sink = Rc::clone(&answer);
    world.spawn(host, async move {
        let result = match call {
            Call::Read(key) => node.rpc(service, Read { key: raw(key) }).await.map(|reply| {
                Answer::Value(reply.value.get().parse().expect("the scripts write integers"))
            }),
            Call::Write(key, value) => {
                let request = Write { key: raw(key), value: raw(value) };
                node.rpc(service, request).await.map(|_| Answer::Done)
            }
            Call::Cas(key, from, to) => {
                let (key, from, to) = (raw(key), raw(from), raw(to));
                let request = Cas { key, from, to, create_if_not_exists: false };
                node.rpc(service, request).await.map(|_| Answer::Done)
            }
            Call::Timestamp => node.rpc(service, Ts {}).await.map(|reply| Answer::Value(reply.ts)),
        };
        sink.set(Some(result.unwrap_or_else(|error| Answer::Refused(error.code))));
    });
    loop {
        if let Some(answer) = answer.take() {
            return answer;
        }
        let turn = world.turn(Time::MAX).expect("a journal that is not kept can always be written");
        assert_ne!(turn.outcome, TurnOutcome::Reached, "{service} does not answer {call}");
    }
}

fn raw(value: impl serde::Serialize) -> Box<RawValue> {
    to_raw_value(&value).expect("strings and integers are JSON")
}

/// A model of a service: its registers, and the number of timestamps issued.
#[derive(Debug, Clone, Default)]
struct Registers {
    values: BTreeMap<&'static str, u64>,
    timestamps: u64,
}

impl Registers {
    /// What a linearizable store would answer now.
    fn apply(&mut self, call: Call) -> Answer {
        match call {
            Call::Read(key) => match self.values.get(key) {
                Some(value) => Answer::Value(*value),
                None => Answer::Refused(ErrorCode::KEY_DOES_NOT_EXIST),
            },
            Call::Write(key, value) => {
                self.values.insert(key, value);
                Answer::Done
            }
            Call::Cas(key, from, to) => match self.values.get(key) {
                Some(value) if *value == from => self.apply(Call::Write(key, to)),
                Some(_) => Answer::Refused(ErrorCode::PRECONDITION_FAILED),
                None => Answer::Refused(ErrorCode::KEY_DOES_NOT_EXIST),
            },
            Call::Timestamp => {
                self.timestamps += 1;
                Answer::Value(self.timestamps - 1)
            }
        }
    }
}

/// What a linearizable service would have answered to each call.
pub(super) fn linearizable_answers(steps: &[Step]) -> Vec<Answer> {
    let mut registers = Registers::default();
    steps.iter().map(|step| registers.apply(step.call)).collect()
}

/// A serial order that explains all replies and preserves the order of each node's own steps.
pub(super) fn explaining_order(steps: &[Step]) -> Option<Vec<usize>> {
    let mut order = Vec::new();
    extend_order(steps, &Registers::default(), &mut order).then_some(order)
}

fn extend_order(steps: &[Step], registers: &Registers, order: &mut Vec<usize>) -> bool {
    if order.len() == steps.len() {
        return true;
    }
    let mut waiting: Vec<&str> = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        // Only a node's earliest remaining step can come next.
        if order.contains(&index) || waiting.contains(&step.node) {
            continue;
        }
        waiting.push(step.node);
        let mut next = registers.clone();
        if next.apply(step.call) == step.answer {
            order.push(index);
            if extend_order(steps, &next, order) {
                return true;
            }
            order.pop();
        }
    }
    false
}

impl fmt::Display for Call {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read(key) => write!(formatter, "reads {key}"),
            Self::Write(key, value) => write!(formatter, "writes {key} = {value}"),
            Self::Cas(key, from, to) => {
                write!(formatter, "compares and sets {key} from {from} to {to}")
            }
            Self::Timestamp => formatter.write_str("requests a timestamp"),
        }
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Done => formatter.write_str("ok"),
            Self::Value(value) => write!(formatter, "{value}"),
            Self::Refused(code) => formatter.write_str(code.name().unwrap_or("error")),
        }
    }
}
