//! The manual lists every finding that fails a history which Maelstrom would not fail.

use std::collections::BTreeSet;

use glomers_check::registry::{self, CheckOptions, Keys};
use glomers_check::{Mode, Validity, check};

use crate::support::lines::sequential;

const MANUAL: &str = include_str!("../../../docs/src/coming-from-maelstrom.md");

/// Each workload with its checker and some operations, right and wrong, to build histories from.
#[rustfmt::skip]
const WORKLOADS: &[(&str, &str, &[&str])] = &[
    ("echo", "echo", &["0 ok echo {:echo 1}", "0 fail echo 1"]),
    ("unique-ids", "unique-ids", &["0 ok generate 1", "0 ok generate 2", "0 fail generate nil"]),
    ("broadcast", "broadcast", &[
        "0 ok broadcast 1", "0 fail broadcast 2", "1 ok read nil", "1 ok read [1 1]",
        "1 ok final [1 2]", "2 ok final []", "3 ok final [1]", "4 timeout final nil",
    ]),
    ("g-set", "set-full", &[
        "0 ok add 1", "1 ok read nil", "1 ok read [1 1]", "1 ok read [1 2]", "3 ok read [1]",
        "4 timeout read nil",
    ]),
    ("pn-counter", "pn-counter", &[
        "0 ok add 1", "1 info add 2", "2 ok read 9", "2 ok final 1", "3 ok final 3",
        "4 timeout final nil",
    ]),
    ("lin-kv", "register", &["0 ok write 1", "0 ok cas [1 2]", "1 ok read nil", "1 ok read 1"]),
    ("kafka", "kafka", &[
        "0 ok send [[:send :x [0 1]]]", "0 ok send [[:send :x [1 2]]]", "0 ok assign [:y]",
        "1 ok poll [[:poll {:x [[0 1] [1 2]]}]]", "1 ok poll [[:poll {:x nil}]]",
        "1 ok poll [[:poll {:x [[1 2]]}]]", "2 timeout final-poll [[:poll]]",
    ]),
];

/// Every sequence of up to `length` different lines.
fn sequences<'a>(lines: &[&'a str], length: usize) -> Vec<Vec<&'a str>> {
    let mut all: Vec<Vec<&str>> = vec![Vec::new()];
    let mut next = 0;
    while let Some(prefix) = all.get(next).filter(|prefix| prefix.len() < length).cloned() {
        let unused = lines.iter().filter(|line| !prefix.contains(line));
        all.extend(unused.map(|line| [&prefix[..], &[*line]].concat()));
        next += 1;
    }
    all
}

/// The kinds of findings that the manual's table lists for a workload.
fn listed(workload: &str) -> BTreeSet<String> {
    let rows = MANUAL.lines().filter_map(|line| {
        let mut cells = line.strip_prefix('|')?.split('|');
        cells.next()?.contains(&format!("`{workload}`")).then(|| cells.next())?
    });
    rows.flat_map(|kinds| kinds.split('`').skip(1).step_by(2)).map(str::to_owned).collect()
}

#[test]
fn the_manual_lists_exactly_the_findings_that_maelstrom_lacks() {
    for (workload, checker, lines) in WORKLOADS {
        let mut histories = sequences(lines, 4);
        if *workload == "kafka" {
            let empty = "1 ok poll [[:poll {:x []}]]";
            let (third, seen) =
                ("0 ok send [[:send :x [2 3]]]", "3 ok poll [[:poll {:x [[1 2]]}]]");
            let polls =
                ["1 ok poll [[:poll {:x [[0 1]]}]]", empty, "1 ok poll [[:poll {:x [[2 3]]}]]"];
            histories.push([&lines[..2], &[third, seen], &polls].concat());
            histories.push(vec![lines[0], lines[1], lines[3], empty, lines[5]]);
        }
        let (listed, mut found) = (listed(workload), BTreeSet::new());
        for lines in histories {
            let history = sequential(&lines);
            let [strict, compat] = [Mode::Strict, Mode::Compat].map(|mode| {
                let options = CheckOptions::of_workload(Keys::None, Vec::new(), mode);
                check(&history, registry::find(checker).unwrap().build(&options))
            });
            if strict.validity == Validity::Invalid && compat.validity != Validity::Invalid {
                let kinds = strict.findings.iter().filter_map(|finding| finding.kind.as_deref());
                let reasons: Vec<_> = kinds.filter_map(|kind| listed.get(kind)).cloned().collect();
                assert!(!reasons.is_empty(), "{workload}: {lines:?}: {:?}", strict.findings);
                found.extend(reasons);
            }
        }
        assert_eq!(found, listed, "{workload}");
    }
}
