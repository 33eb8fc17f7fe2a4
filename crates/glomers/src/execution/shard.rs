//! Determines which part of a sweep this process runs, from the command line or from the engine
//! that started it.

use std::fs;
use std::str::FromStr;

use glomers_store::sweep_file::shard::Shard;

/// `--shard`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ShardArgument {
    /// `3/16`.
    Explicit(Shard),
    /// `auto`, or `auto/16` if the engine does not report the number of processes.
    Auto { count: Option<u64> },
}

/// A program that starts many processes and numbers them.
struct Engine {
    name: &'static str,
    /// The variable with the number.
    index: &'static str,
    /// The number of the first process.
    first: First,
    /// The variable with the number of processes, if there is one.
    count: Option<&'static str>,
}

enum First {
    Number(u64),
    /// Read from this variable.
    Variable(&'static str),
}

const ENGINES: [Engine; 7] = [
    Engine {
        name: "Bazel",
        index: "TEST_SHARD_INDEX",
        first: First::Number(0),
        count: Some("TEST_TOTAL_SHARDS"),
    },
    Engine {
        name: "Buildkite",
        index: "BUILDKITE_PARALLEL_JOB",
        first: First::Number(0),
        count: Some("BUILDKITE_PARALLEL_JOB_COUNT"),
    },
    Engine {
        name: "GitLab",
        index: "CI_NODE_INDEX",
        first: First::Number(1),
        count: Some("CI_NODE_TOTAL"),
    },
    Engine { name: "GNU parallel", index: "PARALLEL_SEQ", first: First::Number(1), count: None },
    Engine { name: "HyperQueue", index: "HQ_TASK_ID", first: First::Number(1), count: None },
    Engine {
        name: "Kubernetes",
        index: "JOB_COMPLETION_INDEX",
        first: First::Number(0),
        count: None,
    },
    Engine {
        name: "Slurm",
        index: "SLURM_ARRAY_TASK_ID",
        first: First::Variable("SLURM_ARRAY_TASK_MIN"),
        count: Some("SLURM_ARRAY_TASK_COUNT"),
    },
];

impl ShardArgument {
    /// The shard of this process.
    ///
    /// # Errors
    /// If the environment does not determine the shard.
    pub(crate) fn find(self) -> Result<Shard, String> {
        let variable = |name: &str| std::env::var(name).ok();
        match self {
            Self::Explicit(shard) => Ok(shard),
            Self::Auto { count } => {
                let shard = find_in(&variable, count)?;
                // This file tells Bazel that the test supports sharding.
                if let Some(file) = variable("TEST_SHARD_STATUS_FILE") {
                    fs::write(&file, "").map_err(|error| {
                        format!("{file}, Bazel's shard status file, can't be written: {error}")
                    })?;
                }
                Ok(shard)
            }
        }
    }
}

/// The shard according to the environment. Exactly one engine must have set its variables.
fn find_in(variable: &dyn Fn(&str) -> Option<String>, given: Option<u64>) -> Result<Shard, String> {
    let number = |name: &str| -> Result<u64, String> {
        let text = variable(name).ok_or_else(|| format!("{name} is not set"))?;
        text.parse().map_err(|_| format!("{name} is {text:?}, which is not a number"))
    };
    let found: Vec<&Engine> =
        ENGINES.iter().filter(|engine| variable(engine.index).is_some()).collect();
    let engine = match found[..] {
        [engine] => engine,
        [] => {
            let names: Vec<&str> = ENGINES.iter().map(|engine| engine.index).collect();
            return Err(format!(
                "none of these variables is set: {}. Pass the shard explicitly, such as --shard \
                 1/4",
                names.join(", ")
            ));
        }
        [one, other, ..] => {
            return Err(format!(
                "both {} ({}) and {} ({}) set a shard number. Choose one, such as \
                 --shard ${}/16",
                one.name, one.index, other.name, other.index, other.index
            ));
        }
    };
    let started = engine.count.map(number).transpose()?;
    let count = match (started, given) {
        (Some(started), Some(given)) if started != given => {
            return Err(format!("{} has started {started} processes, not {given}", engine.name));
        }
        (Some(count), _) | (None, Some(count)) => count,
        (None, None) => {
            return Err(format!(
                "{} does not report the number of processes. Pass it, such as --shard auto/16",
                engine.name
            ));
        }
    };
    let first = match engine.first {
        First::Number(first) => first,
        First::Variable(name) => number(name)?,
    };
    let index = number(engine.index)?;
    index.checked_sub(first).and_then(|index| Shard::new(index + 1, count).ok()).ok_or_else(|| {
        let last = (first + count).saturating_sub(1);
        format!("{} is {index}; for {count} shards it must be from {first} to {last}", engine.index)
    })
}

impl FromStr for ShardArgument {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = |text: &str| text.parse::<u64>().ok().filter(|number| *number > 0);
        let (number, count) = match text.split_once('/') {
            None if text == "auto" => return Ok(Self::Auto { count: None }),
            Some(("auto", count)) if number(count).is_some() => {
                return Ok(Self::Auto { count: number(count) });
            }
            Some((part, count)) => (part.parse().ok(), number(count)),
            None => (None, None),
        };
        match (number, count) {
            (Some(number), Some(count)) => Shard::new(number, count).map(Self::Explicit),
            _ => Err("expected a shard such as 3/16, auto or auto/16".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find(variables: &str, count: Option<u64>) -> Result<(u64, u64), String> {
        let variable = |name: &str| {
            let mut pairs = variables.split_whitespace().filter_map(|pair| pair.split_once('='));
            pairs.find(|(found, _)| *found == name).map(|(_, value)| value.to_owned())
        };
        find_in(&variable, count).map(|shard| (shard.number, shard.count))
    }

    #[test]
    fn every_engine_has_its_own_numbering() {
        for (first, last, count) in [
            (
                "TEST_SHARD_INDEX=0 TEST_TOTAL_SHARDS=4",
                "TEST_SHARD_INDEX=3 TEST_TOTAL_SHARDS=4",
                None,
            ),
            (
                "BUILDKITE_PARALLEL_JOB=0 BUILDKITE_PARALLEL_JOB_COUNT=4",
                "BUILDKITE_PARALLEL_JOB=3 BUILDKITE_PARALLEL_JOB_COUNT=4",
                None,
            ),
            ("CI_NODE_INDEX=1 CI_NODE_TOTAL=4", "CI_NODE_INDEX=4 CI_NODE_TOTAL=4", None),
            ("PARALLEL_SEQ=1", "PARALLEL_SEQ=4", Some(4)),
            ("HQ_TASK_ID=1", "HQ_TASK_ID=4", Some(4)),
            ("JOB_COMPLETION_INDEX=0", "JOB_COMPLETION_INDEX=3", Some(4)),
            (
                "SLURM_ARRAY_TASK_ID=7 SLURM_ARRAY_TASK_MIN=7 SLURM_ARRAY_TASK_COUNT=4",
                "SLURM_ARRAY_TASK_ID=10 SLURM_ARRAY_TASK_MIN=7 SLURM_ARRAY_TASK_COUNT=4",
                None,
            ),
        ] {
            assert_eq!(find(first, count), Ok((1, 4)), "{first}");
            assert_eq!(find(last, count), Ok((4, 4)), "{last}");
        }
    }

    #[test]
    fn an_incomplete_environment_is_an_error() {
        for (variables, count, expected) in [
            ("", None, "none of these variables is set"),
            // Without parallel jobs GitLab sets their number to one.
            ("CI_NODE_TOTAL=1", None, "none of these variables is set"),
            ("PARALLEL_SEQ=1", None, "--shard auto/16"),
            ("PARALLEL_SEQ=5", Some(4), "PARALLEL_SEQ is 5; for 4 shards it must be from 1 to 4"),
            ("HQ_TASK_ID=0", Some(4), "HQ_TASK_ID is 0; for 4 shards it must be from 1 to 4"),
            ("CI_NODE_INDEX=1 CI_NODE_TOTAL=4", Some(5), "GitLab has started 4 processes, not 5"),
            ("CI_NODE_INDEX=1 CI_NODE_TOTAL=four", None, "CI_NODE_TOTAL is \"four\""),
            (
                "SLURM_ARRAY_TASK_ID=7 SLURM_ARRAY_TASK_COUNT=4",
                None,
                "SLURM_ARRAY_TASK_MIN is not set",
            ),
            (
                "PARALLEL_SEQ=1 SLURM_ARRAY_TASK_ID=1",
                Some(4),
                "both GNU parallel (PARALLEL_SEQ) and Slurm",
            ),
        ] {
            let error = find(variables, count).expect_err(variables);
            assert!(error.contains(expected), "{variables}: {error}");
        }
    }

    #[test]
    fn a_shard_is_parsed_from_its_number_and_count() {
        assert_eq!("3/16".parse(), Ok(ShardArgument::Explicit(Shard { number: 3, count: 16 })));
        assert_eq!("auto".parse(), Ok(ShardArgument::Auto { count: None }));
        assert_eq!("auto/16".parse(), Ok(ShardArgument::Auto { count: Some(16) }));
        for wrong in ["", "3", "0/4", "5/4", "1/0", "auto/0", "auto/x", "x/4", "-1/4"] {
            assert!(wrong.parse::<ShardArgument>().is_err(), "{wrong:?} was accepted");
        }
    }
}
