//! `glomers explain`.

use std::ffi::OsStr;

use clap::builder::{PossibleValue, TypedValueParser};
use clap::{Arg, Args, Command};
use glomers_workloads::challenges;

use super::challenge;
use crate::cli::args::{Sources, values, words};
use crate::cli::error::CliError;
use crate::cli::exit::ExitStatus;
use crate::cli::terminal::output;
use crate::course::explain;
use crate::course::explain::{consistency, terms};

/// The options of `glomers explain`.
#[derive(Debug, Args)]
pub(crate) struct ExplainArguments {
    /// A term of a report (interrupted), a built-in service, fault, workload, challenge (3c),
    /// anomaly (G1b) or consistency model. Omit it to list the built-in services and the faults.
    #[arg(value_name = "TOPIC", value_parser = Topic(values::Name::new(topics())))]
    topic: Option<String>,
}

/// Accepts the listed topics, and also terms, anomalies and consistency models, which are too many
/// to list.
#[derive(Clone)]
struct Topic(values::Name);

impl TypedValueParser for Topic {
    type Value = String;

    fn parse_ref(
        &self,
        command: &Command,
        argument: Option<&Arg>,
        value: &OsStr,
    ) -> Result<String, clap::Error> {
        self.0.parse_ref(command, argument, value).or_else(|error| {
            let topic = value.to_str().filter(|topic| !pages(topic).is_empty());
            topic.map(str::to_owned).ok_or(error)
        })
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        self.0.possible_values()
    }
}

/// A page for each meaning of a topic. For example, `lin-kv` is a built-in service and a workload.
fn pages(topic: &str) -> Vec<String> {
    let definition = consistency::page(topic).or_else(|| terms::page(topic));
    [explain::page(topic), explain::workload(topic), definition].into_iter().flatten().collect()
}

/// The listed topics.
fn topics() -> Vec<PossibleValue> {
    let mut names: Vec<&str> = explain::topics().map(|(name, _)| name).collect();
    for workload in glomers_workloads::names() {
        if !names.contains(&workload) {
            names.push(workload);
        }
    }
    // `3` is accepted so that the error can list 3a to 3e.
    let numbers = challenges::course().flat_map(|it| [it.number, &it.number[..1]]);
    let hidden = numbers.map(|number| PossibleValue::new(number).hide(true));
    names.into_iter().map(PossibleValue::new).chain(hidden).collect()
}

impl ExplainArguments {
    pub(crate) fn run(self, sources: &Sources) -> Result<ExitStatus, CliError> {
        let page = match self.topic.as_deref() {
            None => explain::contents(),
            Some(topic) => match pages(topic).as_slice() {
                [] => challenge::explanation(words::challenge(topic)?, &sources.project_store),
                pages => pages.join("\n"),
            },
        };
        output::print(&format!("{page}\n"))?;
        Ok(ExitStatus::Valid)
    }
}
