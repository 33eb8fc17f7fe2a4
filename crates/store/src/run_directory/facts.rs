//! `facts.json`: what the verdict on a run was decided from.

use std::io;
use std::path::Path;

use glomers_check::{Finding, FindingKind, Validity, Value};
use glomers_verdict::facts::{Check, Facts, Part};
use serde::{Deserialize, Serialize};

use super::manifest::RunFile;
use super::{RunDirectory, StoreError, files, reading};

const FORMAT: u32 = 1;

#[derive(Serialize, Deserialize)]
struct FactsFile<F> {
    format: u32,
    facts: F,
}

pub fn write(directory: &RunDirectory, facts: &Facts) -> Result<(), StoreError> {
    directory.write(files::FACTS, to_text(facts) + "\n")
}

pub fn to_text(facts: &Facts) -> String {
    serde_json::to_string(&FactsFile { format: FORMAT, facts }).expect("facts serialize to JSON")
}

/// The facts of a stored run. If they can't be read, that is the only fact.
pub fn read(directory: &Path, run: &RunFile) -> Facts {
    match reading::read_text(&directory.join(files::FACTS), reading::MAX_RESULTS) {
        Ok(text) => parse(&text),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let findings: Vec<&Finding> = run.all_findings().collect();
            of_results(&reading::results(directory).unwrap_or_default(), &findings)
        }
        Err(error) => unreadable(&error.to_string()),
    }
}

pub fn parse(text: &str) -> Facts {
    match serde_json::from_str(text) {
        Ok(FactsFile { format: ..=FORMAT, facts }) => facts,
        Ok(_) => unreadable("a newer version of Glomers wrote it"),
        Err(error) => unreadable(&error.to_string()),
    }
}

/// The facts of a run from before they were stored: its verdicts on the nodes themselves.
pub fn of_results(results: &Value, findings: &[&Finding]) -> Facts {
    let parts = [
        (Part::Nodes, None),
        (Part::VirtualTime, None),
        (Part::Assertions, Some(FindingKind::Assertion)),
        (Part::Recovery, Some(FindingKind::Recovery)),
    ];
    let check = |(part, kind): (Part, Option<FindingKind>)| {
        let stored = results.get(part.key())?;
        let validity = Validity::from_value(stored.get("valid?")?)?;
        let errors = stored.get("errors").and_then(Value::as_elements).unwrap_or_default();
        let errors = errors.iter().chain(stored.get("error")).filter_map(Value::as_str);
        let own = findings.iter().filter(|it| kind.is_some_and(|kind| it.is(kind)));
        let findings = errors.map(|it| Finding::new(it, [])).chain(own.copied().cloned());
        Some(Check::new(part, validity, findings.collect()))
    };
    parts.into_iter().filter_map(check).collect()
}

fn unreadable(reason: &str) -> Facts {
    let finding = Finding::new(format!("The run's {} can't be read: {reason}.", files::FACTS), []);
    Facts::from_iter([Check::new(Part::Input, Validity::Unknown, vec![finding])])
}
