//! Checks a file under every layout that fits it.

use std::fmt;

use super::{Layout, LayoutOptions, Order};
use crate::Validity;

/// The most layouts under which one file is checked.
const READING_LIMIT: usize = 32;

/// The result of checking a file under one layout.
#[derive(Debug)]
#[non_exhaustive]
pub struct Reading<T> {
    /// The caller's result.
    pub result: T,
    /// The verdict.
    pub validity: Validity,
    /// The layout after the last record was read. `None` if the format has no fields.
    pub layout: Option<Layout>,
}

impl<T> Reading<T> {
    /// Creates a reading from its fields.
    pub fn new(result: T, validity: Validity, layout: Option<Layout>) -> Self {
        Self { result, validity, layout }
    }
}

/// Several layouts fit a file, and the verdict depends on the choice.
#[derive(Debug)]
pub struct Ambiguity {
    first: (LayoutOptions, Validity),
    /// It has no verdict if there were too many layouts to check.
    second: (LayoutOptions, Option<Validity>),
}

impl fmt::Display for Ambiguity {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { first: (first, validity), second: (second, other) } = self;
        match other {
            Some(other) => write!(
                formatter,
                "Two layouts fit the file: it is {validity} with `{first}`, and {other} with \
                 `{second}`. Add the options that match your file."
            ),
            None => write!(
                formatter,
                "More than {READING_LIMIT} layouts fit the file, such as `{first}` and `{second}`. \
                 Add the options that match your file."
            ),
        }
    }
}

impl std::error::Error for Ambiguity {}

/// Checks a file under every layout that fits, and returns the reading of the most likely one.
///
/// `check` reads the file with a [`Reader`](crate::formats::Reader) that has the options it is
/// given. Most files fit one layout, and are read once.
///
/// # Errors
/// Two layouts give different verdicts.
pub fn settle<T>(
    options: &LayoutOptions,
    mut check: impl FnMut(&LayoutOptions) -> Reading<T>,
) -> Result<Reading<T>, Box<Ambiguity>> {
    let mut read = |choices: &LayoutOptions| ordered(&options.and(choices), &mut check);
    let likely = read(&LayoutOptions::default())?;
    let mut pending = Vec::new();
    let taken = branch(&likely, LayoutOptions::default(), &mut pending);
    let mut count = 1;
    while let Some(choices) = pending.pop() {
        count += 1;
        let other = (count <= READING_LIMIT).then(|| read(&choices)).transpose()?;
        match other {
            Some(other) if other.validity == likely.validity => {
                branch(&other, choices, &mut pending);
            }
            other => {
                let second = (choices, other.map(|other| other.validity));
                return Err(Box::new(Ambiguity { first: (taken, likely.validity), second }));
            }
        }
    }
    Ok(likely)
}

/// Adds the alternatives of a reading's ambiguities to `pending`. Returns the choices that the
/// reading made.
fn branch<T>(
    reading: &Reading<T>,
    mut taken: LayoutOptions,
    pending: &mut Vec<LayoutOptions>,
) -> LayoutOptions {
    for choices in reading.layout.iter().flat_map(|layout| &layout.questions) {
        pending.extend(choices[1..].iter().map(|choice| taken.and(choice)));
        taken = taken.and(&choices[0]);
    }
    taken
}

/// Checks a file in the order of its lines and, if its times disagree, in the order of time.
fn ordered<T>(
    options: &LayoutOptions,
    check: &mut impl FnMut(&LayoutOptions) -> Reading<T>,
) -> Result<Reading<T>, Box<Ambiguity>> {
    let by_lines = check(options);
    let Some(layout) = by_lines.layout.as_ref().filter(|_| options.order.is_none()) else {
        return Ok(by_lines);
    };
    let is_contradicted = layout.chronology.is_contradicted();
    // Jepsen writes its entries in the order of the events.
    let is_doubtful = layout.chronology.is_doubtful() && !layout.is_jepsens;
    if !is_contradicted && !is_doubtful {
        return Ok(by_lines);
    }
    let choice = |order| LayoutOptions { order: Some(order), ..LayoutOptions::default() };
    let by_time = check(&options.and(&choice(Order::Time)));
    if by_time.layout.as_ref().is_none_or(|layout| layout.recorded_indices.is_empty()) {
        Ok(by_lines)
    } else if is_contradicted || by_lines.validity == Validity::Unknown {
        Ok(by_time)
    } else if by_lines.validity == by_time.validity {
        Ok(by_lines)
    } else {
        let first = (choice(Order::Lines), by_lines.validity);
        Err(Box::new(Ambiguity { first, second: (choice(Order::Time), Some(by_time.validity)) }))
    }
}
