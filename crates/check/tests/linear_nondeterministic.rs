//! Random nondeterministic objects, checked against the definition of linearizability on their
//! transition tables.

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};
use glomers_check::Validity;
use glomers_check::linear::{Calls, PossibleStates, Specification};

const STATES: u8 = 3;
const INPUTS: u8 = 3;
const OUTPUTS: u8 = 2;

/// For each input, output and state before: the states after.
#[derive(Clone, Debug)]
struct Table(Vec<Vec<u8>>);

impl Table {
    fn random(random: &mut impl FnMut(u64) -> u64) -> Self {
        let row =
            |random: &mut dyn FnMut(u64) -> u64| (0..STATES).filter(|_| random(3) == 0).collect();
        Self((0..INPUTS * OUTPUTS * STATES).map(|_| row(random)).collect())
    }

    /// The possible next states. Without an output, those of every output.
    fn after(&self, state: u8, input: u8, output: Option<u8>) -> impl Iterator<Item = u8> {
        let outputs = output.map_or(0..OUTPUTS, |output| output..output + 1);
        outputs.flat_map(move |output| {
            self.0[usize::from((input * OUTPUTS + output) * STATES + state)].iter().copied()
        })
    }
}

impl Specification for Table {
    type State = PossibleStates<u8>;
    type Input = u8;
    type Output = u8;

    fn initial(&self) -> Self::State {
        [0, 1].into()
    }

    fn step(&self, states: &Self::State, input: &u8, output: Option<&u8>) -> Option<Self::State> {
        states.step(|&state| self.after(state, *input, output.copied()))
    }
}

#[derive(Clone, Copy, Debug)]
struct Call {
    input: u8,
    /// None if it crashed.
    output: Option<u8>,
}

/// Whether some order of the calls is valid, given that they begin and end in the order of these
/// events.
fn fits(table: &Table, calls: &[Call], events: &[(usize, bool)]) -> bool {
    let index =
        |event| events.iter().position(|other| *other == event).expect("each call has both") as u64;
    let interval = |(number, call): (usize, &Call)| {
        (index((number, false)), call.output.map(|_| index((number, true))))
    };
    let intervals: Vec<crate::support::orders::Interval> =
        calls.iter().enumerate().map(interval).collect();
    let step = |state: &u8, number: usize| {
        let Call { input, output } = calls[number];
        table.after(*state, input, output)
    };
    [0, 1].iter().any(|state| crate::support::orders::some_order_fits(state, &intervals, &step))
}

#[test]
fn random_tables_have_the_verdicts_of_the_definition() {
    let mut counts = [0, 0];
    for case in crate::support::cases::numbers(4_000) {
        let mut source = ChaCha8Rng::seed_from_u64(case);
        let mut random = |limit: u64| source.next_u64() % limit;
        let table = Table::random(&mut random);
        let mut events: Vec<(usize, bool)> = Vec::new();
        let calls: Vec<Call> = (0..2 + random(5) as usize)
            .map(|number| {
                let begin = random(events.len() as u64 + 1) as usize;
                events.insert(begin, (number, false));
                let end = begin + 1 + random((events.len() - begin) as u64) as usize;
                events.insert(end, (number, true));
                let output = (random(5) > 0).then(|| random(OUTPUTS.into()) as u8);
                Call { input: random(INPUTS.into()) as u8, output }
            })
            .collect();
        let mut recorded = Calls::new(table.clone());
        for &(number, is_end) in &events {
            let (client, Call { input, output }) = (number as u64, calls[number]);
            let result = match output {
                _ if !is_end => recorded.begin(client, input),
                Some(output) => recorded.ok(client, output),
                None => recorded.info(client),
            };
            result.expect("each client has one call");
        }
        let expected = fits(&table, &calls, &events);
        counts[usize::from(expected)] += 1;
        let found = recorded.decide().validity();
        assert!(
            found == Validity::from(expected),
            "it is {expected}, and not {found}: GLOMERS_FIRST_CASE={case} GLOMERS_CASES=1: \
             {calls:?} {events:?} {table:?}"
        );
    }
    let all = counts[0] + counts[1];
    assert!(all < 1_000 || counts.iter().all(|count| count * 8 > all), "{counts:?}");
}
