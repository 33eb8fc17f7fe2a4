//! Tests the hints of a model.

use super::monitor::Timed;
use super::{Effect, Model};

/// The longest action sequence tried on a monitor, and the most sequences tried.
const SEQUENCE: usize = 3;
const SEQUENCES: usize = 20_000;

/// Checks that a model's hints hold for these actions, in these states and in those that the
/// actions reach from the initial state. Call it in the tests of your own [`Model`]: a false hint
/// causes wrong verdicts.
///
/// ```
/// use glomers_check::linear::{assert_hints, models::{Register, RegisterAction}};
/// use glomers_check::{Mode, Value};
/// let values = [Value::Nil, Value::from(1), Value::from(2)];
/// let actions: Vec<_> = values.iter().cloned().map(RegisterAction::Write).collect();
/// assert_hints(&Register::new(Value::Nil, Mode::Strict), &values, &actions);
/// ```
///
/// # Panics
/// A hint is false. The message names it, and shows a state and an action that refute it.
pub fn assert_hints<M: Model>(model: &M, states: &[M::State], actions: &[M::Action]) {
    let components: Vec<Option<u64>> =
        actions.iter().map(|action| model.component(action)).collect();
    if model.decomposes() {
        let whole = actions.iter().zip(&components).find(|(_, component)| component.is_none());
        assert!(
            whole.is_none(),
            "{model:?} decomposes, but {:?} concerns no component",
            whole.map(|(action, _)| action)
        );
        let mut distinct = components.clone();
        distinct.sort_unstable();
        distinct.dedup();
        for component in distinct {
            let of_one: Vec<M::Action> = actions
                .iter()
                .zip(&components)
                .filter(|(_, other)| **other == component)
                .map(|(action, _)| action.clone())
                .collect();
            assert_effects(model, &reachable(model, &[], &of_one), &of_one);
            assert_monitor(model, &of_one);
        }
    } else {
        assert_effects(model, &reachable(model, states, actions), actions);
        assert_monitor(model, actions);
    }
    assert_components(model, &reachable(model, states, actions), actions, &components);
}

/// These states, the initial state, and those reachable from it in up to two actions.
fn reachable<M: Model>(model: &M, states: &[M::State], actions: &[M::Action]) -> Vec<M::State> {
    let mut all = vec![model.initial()];
    let mut from = 0;
    for _ in 0..2 {
        let known = all.len();
        for index in from..known {
            for action in actions {
                let after = model.step(&all[index], action);
                all.extend(after.filter(|after| !all.contains(after)));
            }
        }
        from = known;
    }
    all.extend(states.iter().cloned());
    all
}

fn assert_effects<M: Model>(model: &M, states: &[M::State], actions: &[M::Action]) {
    for action in actions {
        let effect = model.effect(action);
        let mut only: Option<M::State> = None;
        for state in states {
            let after = model.step(state, action);
            let refuted = match effect {
                Effect::Changes => false,
                Effect::Reads => after.as_ref().is_some_and(|after| after != state),
                Effect::Overwrites | Effect::Sets => {
                    let differs = after
                        .as_ref()
                        .zip(only.as_ref())
                        .is_some_and(|(after, only)| after != only);
                    differs || (effect == Effect::Overwrites && after.is_none())
                }
            };
            assert!(
                !refuted,
                "{action:?} is declared as {effect:?}, but leads from {state:?} to {after:?}, and \
                 elsewhere to {only:?}"
            );
            assert!(
                after.is_some() || model.is_refutable(action),
                "{action:?} is declared always possible, but is impossible in {state:?}"
            );
            only = only.or(after);
        }
    }
}

/// Actions on different components neither enable nor prevent each other, and may come in either
/// order.
fn assert_components<M: Model>(
    model: &M,
    states: &[M::State],
    actions: &[M::Action],
    components: &[Option<u64>],
) {
    for (first, first_component) in actions.iter().zip(components) {
        for (second, second_component) in actions.iter().zip(components) {
            if first_component.is_none()
                || second_component.is_none()
                || first_component == second_component
            {
                continue;
            }
            for state in states {
                let Some(after) = model.step(state, first) else { continue };
                let in_order = model.step(&after, second);
                let alone = model.step(state, second);
                let swapped = alone.as_ref().and_then(|alone| model.step(alone, first));
                assert!(
                    alone.is_some() == in_order.is_some()
                        && (alone.is_none() || swapped == in_order),
                    "{first:?} and {second:?} are declared to concern different components, but \
                     after {state:?} their order matters"
                );
            }
        }
    }
}

/// On sequential histories, the monitor must agree with the model's steps.
fn assert_monitor<M: Model>(model: &M, actions: &[M::Action]) {
    let mut sequences: Vec<Vec<&M::Action>> = vec![Vec::new()];
    let mut from = 0;
    for _ in 0..SEQUENCE {
        let known = sequences.len();
        for index in from..known {
            for action in actions {
                if sequences.len() < SEQUENCES {
                    let longer = sequences[index].iter().copied().chain([action]).collect();
                    sequences.push(longer);
                }
            }
        }
        from = known;
    }
    for sequence in sequences {
        let Some(mut monitor) = model.monitor() else { return };
        if !sequence.iter().all(|action| monitor.admits(action)) {
            continue;
        }
        let calls: Vec<Timed<'_, M::Action>> = (0..)
            .zip(&sequence)
            .map(|(number, &action)| Timed { action, begin: 2 * number, end: Some(2 * number + 1) })
            .collect();
        let last =
            sequence.iter().try_fold(model.initial(), |state, action| model.step(&state, action));
        if let Some(verdict) = monitor.is_linearizable(&calls) {
            assert!(
                verdict == last.is_some(),
                "the monitor returns {verdict} for the sequence {sequence:?}, but the model's \
                 steps disagree"
            );
        }
    }
}
