//! A project's `glomers.toml`, with its challenge, its program, and the options of `make test`.

use std::fs;
use std::path::Path;

use glomers_workloads::challenges::Challenge;
use glomers_world::HAS_SUPERVISOR;
use serde_json::json;

pub(super) const NAME: &str = "glomers.toml";
/// The default seed of `make test` and `glomers challenge`.
pub(super) const SEED: u64 = 1;

pub(super) fn text(challenge: &Challenge, program: &str, arguments: &[String]) -> String {
    let moving_on = challenge
        .next_in_course()
        .filter(|next| next.workload() == challenge.workload())
        .map(|next| format!("# To move on with the same node, change this to {}.\n", next.number));
    // JSON's strings and arrays are valid TOML.
    let arguments = (!arguments.is_empty()).then(|| format!("arguments = {}\n", json!(arguments)));
    format!(
        "# See `glomers doc configuration`.\n\n\
         [project]\n\
         {}challenge = \"{}\"\n\
         # What `glomers test`, `sweep` and `challenge` run unless you name a program.\n\
         bin = {}\n{}\n\
         # `glomers challenge` has the same clock and seed as `make test`.\n\
         [profile.default.challenge]\n\
         virtual = {HAS_SUPERVISOR}\n\
         seed = {SEED}\n",
        moving_on.unwrap_or_default(),
        challenge.number,
        json!(program),
        arguments.unwrap_or_default()
    )
}

/// The number of the challenge in a directory's file.
pub(super) fn challenge(directory: &Path) -> Option<String> {
    let file: toml::Table = fs::read_to_string(directory.join(NAME)).ok()?.parse().ok()?;
    let number = file.get("project")?.get("challenge")?;
    number.as_str().map(str::to_lowercase).or_else(|| Some(number.as_integer()?.to_string()))
}
