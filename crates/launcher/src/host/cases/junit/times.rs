//! Bounds the time of each case in JUnit XML, which usually has only durations.

use std::ops::Range;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use roxmltree::Node;

/// jest-junit appends a case with such a name for a failed hook, whenever that ran.
const JEST_HOOK: &str = "Test execution failure:";

/// A program that is known to list its cases in the order of their execution. Others don't: the
/// order of JUnit's console launcher is that of a hash map.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Writer {
    Pytest,
    Jest,
}

impl Writer {
    /// Recognizes a writer by the default names of its suites.
    pub(super) fn of(root: Node<'_, '_>) -> Option<Self> {
        let suites = [root].into_iter().chain(root.children());
        suites.filter_map(|suite| suite.attribute("name")).find_map(|name| match name {
            "pytest" | "pytest tests" => Some(Self::Pytest),
            "jest tests" => Some(Self::Jest),
            _ => None,
        })
    }

    /// How far a duration can be from the true one. pytest rounds it to milliseconds, and Jest
    /// subtracts two rounded times.
    fn error_us(self) -> u64 {
        match self {
            Self::Pytest => 500,
            Self::Jest => 1_000,
        }
    }

    fn shortest_us(self, case: Node<'_, '_>) -> u64 {
        duration_us(case).unwrap_or(0).saturating_sub(self.error_us())
    }

    /// The least time that the cases in an element take, one after the other.
    fn shortest_sum_us(self, parent: Node<'_, '_>) -> u64 {
        cases(parent).map(|case| self.shortest_us(case)).fold(0, u64::saturating_add)
    }

    fn fits_sequential_execution(self, root: Node<'_, '_>, available_us: u64) -> bool {
        let fits = |suite| {
            let sum_us = self.shortest_sum_us(suite).saturating_sub(self.error_us());
            duration_us(suite).is_none_or(|suite_us| sum_us <= suite_us)
        };
        self.shortest_sum_us(root) <= available_us && suites(root).all(fits)
    }
}

/// When an execution ran.
#[derive(Clone, Copy)]
pub(in crate::host::cases) struct Period {
    /// The time of day at its start. `None` if the clock has jumped since.
    pub(in crate::host::cases) start: Option<Timestamp>,
    pub(in crate::host::cases) elapsed_us: u64,
}

impl Period {
    /// Each case with its span. In a sequence, a case began after the earlier ones, and left time
    /// for the later ones.
    pub(super) fn spans<'a, 'input>(
        self,
        root: Node<'a, 'input>,
        writer: Option<Writer>,
    ) -> Vec<(Node<'a, 'input>, Range<u64>)> {
        // Some other writers stamp a suite with its end.
        let all = match Vec::from_iter(suites(root))[..] {
            [suite] if writer == Some(Writer::Pytest) => self.span(suite),
            _ => 0..self.elapsed_us,
        };
        let writer = writer.filter(|it| it.fits_sequential_execution(root, all.end - all.start));
        let mut before_us = 0;
        let mut after_us = writer.map_or(0, |writer| writer.shortest_sum_us(root));
        let with_span = |case: Node<'a, 'input>| {
            let own_us = writer.map_or(0, |writer| writer.shortest_us(case));
            after_us -= own_us;
            let span = all.start + before_us..all.end - after_us;
            before_us += own_us;
            let is_hook = case.attribute("name").is_some_and(|name| name.contains(JEST_HOOK));
            (case, self.stamped_span(case).unwrap_or(if is_hook { all.clone() } else { span }))
        };
        cases(root).map(with_span).collect()
    }

    /// The span of an element that has no known position in a sequence.
    pub(super) fn span(self, element: Node<'_, '_>) -> Range<u64> {
        self.stamped_span(element).unwrap_or(0..self.elapsed_us)
    }

    /// The span from an element's `timestamp`, if that is within the execution.
    fn stamped_span(self, element: Node<'_, '_>) -> Option<Range<u64>> {
        let stamp = element.attribute("timestamp")?;
        let in_utc = || Offset::UTC.to_timestamp(stamp.parse::<DateTime>().ok()?).ok();
        let at: Timestamp = stamp.parse().ok().or_else(in_utc)?;
        let offset_us = at.as_microsecond() - self.start?.as_microsecond();
        let latest_start_us = resolution_us(stamp).checked_add_signed(offset_us)?;
        let start_us = u64::try_from(offset_us).unwrap_or(0);
        let error_us = element.attribute("time").map_or(0, resolution_us);
        let longest_us = duration_us(element).unwrap_or(u64::MAX).saturating_add(error_us);
        let shortest_us = duration_us(element).unwrap_or(0).saturating_sub(error_us);
        let end_us = latest_start_us.saturating_add(longest_us).min(self.elapsed_us);
        (start_us.saturating_add(shortest_us) <= self.elapsed_us).then_some(start_us..end_us)
    }
}

fn cases<'a, 'input>(parent: Node<'a, 'input>) -> impl Iterator<Item = Node<'a, 'input>> {
    parent.descendants().filter(|node| node.has_tag_name("testcase"))
}

fn suites<'a, 'input>(root: Node<'a, 'input>) -> impl Iterator<Item = Node<'a, 'input>> {
    root.descendants().filter(|node| node.has_tag_name("testsuite"))
}

/// The attribute `time`, which some writers format for their locale.
fn duration_us(element: Node<'_, '_>) -> Option<u64> {
    let time = element.attribute("time")?.trim();
    let seconds: f64 = time.replace(',', if time.contains('.') { "" } else { "." }).parse().ok()?;
    Some((seconds * 1e6).round() as u64)
}

/// The unit of the last digit in a number of seconds, or in a timestamp.
fn resolution_us(time: &str) -> u64 {
    let fraction = time.rsplit_once(['.', ',']).map_or("", |(_, fraction)| fraction);
    let digits = fraction.bytes().take_while(u8::is_ascii_digit).take(6);
    digits.fold(1_000_000, |unit_us, _| unit_us / 10)
}
