//! The self-test, against wrong data that is made without it.

use proptest::prelude::*;

use super::*;

/// The amount and the time of each of a few rows, if it exists.
type Rows = Vec<Option<(i64, i64)>>;

const ROWS: usize = 4;

fn rows() -> impl Strategy<Value = Rows> {
    let amount = prop_oneof![1..4_i64, 1_699_999_900..1_699_999_903_i64];
    let time = prop::sample::select(vec![1_699_999_900, 1_699_999_910, 1_700_003_600]);
    prop::collection::vec(prop::option::of((amount, time)), ROWS)
}

/// Each row has a table of its own, whose name is a letter.
fn lines(rows: &[Option<(i64, i64)>], shift: i64) -> Vec<String> {
    let line = |(table, row): (char, &Option<(i64, i64)>)| {
        row.map(|(amount, time)| format!(r#"{table} {{"amount":{amount},"at":{}}}"#, time + shift))
    };
    ('a'..).zip(rows).filter_map(line).collect()
}

fn text(rows: &[Option<(i64, i64)>]) -> String {
    lines(rows, 0).join("; ")
}

/// The data with one change missing, or with an amount or a row added twice. Each comes with the
/// table and the field of that change.
fn wrong_data(before: &Rows, after: &Rows) -> Vec<(String, &'static str, String)> {
    let mut all = Vec::new();
    for (index, table) in (0..ROWS).zip('a'..) {
        let with = |row| text(&[&after[..index], &[row], &after[index + 1..]].concat());
        let wrong = match (before[index], after[index]) {
            (None, None) => Vec::new(),
            (Some(_), None) => vec![("", with(before[index]))],
            (None, Some(_)) => {
                let duplicate = lines(&after[..=index], 0).pop().unwrap_or_default();
                vec![("", with(None)), ("", format!("{}; {duplicate}", text(after)))]
            }
            (Some((old, then)), Some((new, now))) => {
                let rows =
                    [("amount", old, now), ("at", new, then), ("amount", 2 * new - old, now)];
                Vec::from_iter(
                    rows.map(|(field, amount, time)| (field, with(Some((amount, time))))),
                )
            }
        };
        let wrong = wrong.into_iter().filter(|(_, data)| *data != text(after));
        all.extend(wrong.map(|(field, data)| (table.to_string(), field, data)));
    }
    all
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: proptest::test_runner::RngSeed::Fixed(0),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_fault_with_wrong_data_is_never_called_compared(
        (before, after) in (rows(), rows()),
        (reseeded, idled, at_start) in (rows(), rows(), rows()),
        (doubles, lessons) in (any::<bool>(), 0..5_usize),
    ) {
        let [before_data, after_data] = [&before, &after].map(|rows| data(&text(rows)));
        let reseeded = after.iter().zip(reseeded).map(|(own, other)| own.and(other).or(*own));
        let other = shifted(&lines(&Rows::from_iter(reseeded), 61).join("; "));
        let idled = match doubles {
            true => format!("{}; {}", text(&after), text(&idled)),
            false => text(&idled),
        };
        let mut noise = Noise::default();
        let all_lessons: [&dyn Fn(&mut Noise); 4] = [
            &|it| it.learn_from_clock(&after_data, &other),
            &|it| it.learn_from_seed(&after_data, &other),
            &|it| it.learn_from_idling(&after_data, &later(&idled)),
            &|it| it.learn_from_pending_work(Some(&data(&text(&at_start))), &before_data),
        ];
        all_lessons.iter().take(lessons).for_each(|learn| learn(&mut noise));

        let reference = Reference::new(&before_data, &after_data, &noise);
        let self_test = reference.self_test(&after_data);
        prop_assert!(lessons > 0 || self_test.unseen.is_empty());
        for (table, field, wrong) in wrong_data(&before, &after) {
            let Mismatch { differences, ignored } = reference.compare(&data(&wrong), Moment::After);
            let mut check = crate::DataCheck::default();
            check.clear(ignored, self_test.clone());

            // See `a_heartbeat_is_no_change_of_the_operation`.
            let is_varying =
                noise.times.contains(&table, field) || noise.generated.contains(&table, field);
            let is_heartbeat = is_varying && noise.idling.table(&table).is_some();
            prop_assert!(
                !differences.is_empty() || !check.gaps.is_empty() || is_heartbeat,
                "{wrong} passes for {}", text(&after)
            );
        }
    }
}
