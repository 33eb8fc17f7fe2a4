//! A cluster file: the real servers that run on each node, and the client that talks to them.
//!
//! `docs/src/cluster-file.md` describes the format. [`crate::run::servers`] runs it.
//!
//! - `template`: texts with placeholders;
//! - `words`: splits a command into words, and finds shell syntax in it;
//! - `definition`: what a file says about each node;
//! - `parse`: reads a file, and reports mistakes with line and column;
//! - `image`: the files that the `prepare` commands have created.

pub(crate) mod definition;
pub(crate) mod image;
mod parse;
pub(crate) mod template;
mod words;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use serde::{Deserialize, Serialize};

use self::definition::Definition;
use self::image::Image;
use super::date::Date;
use super::document::Mistake;

/// A cluster file as text. [`servers::check`](crate::run::servers::check) validates it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ClusterFile {
    /// Where the file is. The path is absolute, except in a regression test, where it is relative
    /// to the test's own file.
    pub path: PathBuf,
    /// Its text. A regression test has none, because it tests the file's current version.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// Arguments that are appended to the client's command.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub arguments: Vec<String>,
    /// The result of [`servers::prepare`](crate::run::servers::prepare). It follows from the text,
    /// and all copies of a plan share it.
    #[serde(skip)]
    pub(crate) image: Option<Arc<Image>>,
}

impl ClusterFile {
    /// A file that has not been checked yet.
    pub fn new(path: impl Into<PathBuf>, text: impl Into<String>, arguments: Vec<String>) -> Self {
        Self { path: path.into(), text: text.into(), arguments, image: None }
    }

    /// Looks for shell syntax that the commands would pass on as arguments, and returns a warning
    /// for each command that has some. Don't lint the text of a stored run, which must replay as it
    /// is.
    ///
    /// # Errors
    /// The first mistake in the file, or else the first `#` comment in a command.
    pub fn lint(&self) -> Result<Vec<Mistake>, Mistake> {
        let definition = self.parse()?;
        let commands = definition.commands();
        match commands.iter().find_map(|command| command.comment.clone()) {
            Some(comment) => Err(comment),
            None => Ok(commands.iter().filter_map(|command| command.warning.clone()).collect()),
        }
    }

    /// The date that the file sets, if it is valid and sets one. `now` resolves `today`.
    pub fn date(&self, now: SystemTime) -> Option<Date> {
        Date::resolve(&self.parse().ok()?.date?, now).ok()
    }

    /// The value of `{here}`.
    pub(crate) fn directory(&self) -> &Path {
        self.path.parent().unwrap_or(&self.path)
    }

    pub(crate) fn parse(&self) -> Result<Definition, Mistake> {
        parse::definition(&self.text)
    }
}

impl PartialEq for ClusterFile {
    fn eq(&self, other: &Self) -> bool {
        (&self.path, &self.text, &self.arguments) == (&other.path, &other.text, &other.arguments)
    }
}

#[cfg(test)]
mod tests;
