//! Replaces `watched` on platforms without threads, such as WebAssembly. The check has no bar and
//! no time limit, and can't be interrupted.

use std::path::Path;
use std::time::Duration;

use glomers_check::formats::LayoutOptions;
use glomers_check::formats::otlp::Mapping;
use glomers_report::check;
use glomers_report::check::{Answer, Question, Watch};

use crate::cli::error::CliError;

pub(crate) struct Ended {
    pub(crate) answer: Answer,
    pub(crate) signal: Option<u8>,
}

pub(crate) fn check(
    path: &Path,
    trace: Option<&Mapping>,
    layout: &LayoutOptions,
    question: &Question,
    _time_limit: Option<Duration>,
) -> Result<Ended, CliError> {
    let watch = Watch::default();
    let checked = check::check_at(path, trace, layout, question, &watch)?;
    let first = checked.answer.clone();
    let answer = checked.with_weaker_model(question, &watch).unwrap_or(first);
    Ok(Ended { answer, signal: None })
}
