//! What Glomers knows about existing projects: their databases, their test runners, and the files
//! that describe them. Nothing here takes part in a run or a verdict.
//!
//! - `servers` and `runners`: the built-in ones, each in a file of data;
//! - `script`: their shell scripts as commands; `paths`: finds their programs and files;
//! - `expansion`: the keys that they add to a cluster file;
//! - `build`: runs a test's command `build`;
//! - `git`: what a project has committed, and is therefore no secret;
//! - `init`: drafts a cluster file from a project's own files;
//! - `source`: finds the lines of its own code in a stack.

pub(crate) mod build;
pub(crate) mod expansion;
pub(crate) mod git;
pub(crate) mod init;
mod paths;
mod runners;
mod script;
mod servers;
pub(crate) mod source;
