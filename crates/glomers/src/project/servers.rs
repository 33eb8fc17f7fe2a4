//! The built-in servers. To add one, add a file to `servers` and a line to [`DEFINITIONS`].

mod order;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use serde::Deserialize;

pub(super) use self::order::{ScriptOrder, sort_by_version};
use super::paths;
use super::script::Scripts;

const DEFINITIONS: [&str; 3] = [
    include_str!("servers/postgres.toml"),
    include_str!("servers/redis.toml"),
    include_str!("servers/mysql.toml"),
];
/// Runs the files of the key `init`.
pub(super) const INIT_SCRIPT: &str = include_str!("servers/init.sh");
/// Finds out when a server is ready.
pub(super) const PROBE_SCRIPT: &str = include_str!("servers/probe.sh");
/// Where the official images look for scripts.
pub(super) const INIT_FOLDER: &str = "/docker-entrypoint-initdb.d";
const PIXI: &str = ".pixi/envs/default/bin";

pub(super) static ALL: LazyLock<Vec<Server>> = LazyLock::new(|| {
    DEFINITIONS.iter().map(|text| toml::from_str(text).expect("a test reads it")).collect()
});

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Server {
    pub(super) port: u16,
    /// Each can stand in for the others.
    pub(super) flavors: Vec<Flavor>,
    /// The plain keys of its host.
    pub(super) keys: toml::Table,
    /// Its commands. `expansion/server.rs` describes their slots, such as `@INIT@`.
    pub(super) scripts: Scripts,
    /// Whether its official image has the locale `en_US`, which decides the order of its scripts.
    sorts_in_english: bool,
    /// In place of an option's `--`, this turns the error about an unknown option into a warning.
    pub(super) lenient_prefix: Option<String>,

    /// Parts of the names of its drivers, as they appear in a project's manifest.
    pub(super) drivers: Vec<String>,
    /// The variables of the official image that it reads, also as `NAME_FILE`.
    pub(super) variables: Vec<String>,
    /// The options with which a project trades its data for faster tests.
    pub(super) durability_options: Vec<String>,
    /// Its error for a table that does not exist, with `*` for the name.
    pub(super) missing_table: Option<String>,
    /// The same for a user or a database, with the variable that creates it.
    pub(super) missing_names: BTreeMap<String, String>,
    /// Parts of the errors of a client without an address or a user, and the variables that it
    /// needs.
    pub(super) unconfigured_client: Vec<String>,
    pub(super) client_variables: BTreeMap<String, String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Flavor {
    /// The value of the key `builtin`.
    pub(super) name: String,
    /// The last parts of the names of its images.
    images: Vec<String>,
    pub(super) server: String,
    pub(super) client: String,
    /// Where distributions install it outside the `PATH`.
    folders: Vec<String>,
    apt: String,
    conda: String,
    /// Its own closest value for each value of an option that only another flavor knows.
    pub(super) equivalents: BTreeMap<String, String>,
}

/// A server on this machine.
pub(super) struct Installation {
    pub(super) flavor: &'static Flavor,
    pub(super) folder: PathBuf,
}

/// The server with this name, or with that of one of its images.
pub(super) fn named(name: &str) -> Option<(&'static Server, &'static Flavor)> {
    let mut flavors =
        ALL.iter().flat_map(|server| server.flavors.iter().map(move |it| (server, it)));
    flavors.find(|(_, flavor)| flavor.images.iter().any(|image| image.eq_ignore_ascii_case(name)))
}

pub(super) fn names() -> Vec<&'static str> {
    ALL.iter().flat_map(|server| &server.flavors).map(|flavor| flavor.name.as_str()).collect()
}

/// The number with which a version such as `17.2-alpine` begins.
pub(super) fn major_version(version: &str) -> Option<u32> {
    version.split(|it: char| !it.is_ascii_digit()).next()?.parse().ok()
}

/// Splits a server's arguments into options, each with the values that follow it.
pub(super) fn options(words: &[String]) -> impl Iterator<Item = &[String]> {
    words.chunk_by(|_, next| !next.starts_with('-'))
}

impl Server {
    pub(super) fn runs_scripts(&self) -> bool {
        self.scripts.mention("@INIT@")
    }

    /// The order in which its official image with this name or tag runs a folder of scripts.
    pub(super) fn script_order(&self, image: &str) -> ScriptOrder {
        // The C library of Alpine compares bytes in every locale.
        if self.sorts_in_english && !image.contains("alpine") {
            ScriptOrder::English
        } else {
            ScriptOrder::Bytes
        }
    }

    /// The installation that is closest to the wanted one, and a warning if it is not that one.
    ///
    /// # Errors
    /// The commands that install it, if there is none.
    pub(super) fn find(
        &'static self,
        wanted: &Flavor,
        version: Option<u32>,
        project: &Path,
    ) -> Result<(Installation, Option<String>), String> {
        let mut found =
            Vec::from_iter(self.flavors.iter().flat_map(|it| self.installed(it, project)));
        found.sort_by_key(|it| it.flavor.name != wanted.name);
        let is_wanted = |it: &Installation| {
            it.flavor.name == wanted.name && version.is_none_or(|_| it.version() == version)
        };
        if let Some(index) = found.iter().position(is_wanted) {
            return Ok((found.swap_remove(index), None));
        }

        let Flavor { name, apt, conda, .. } = wanted;
        let Some(closest) = found.into_iter().next() else {
            return Err(format!(
                "{name} is not installed. Install it with one of these commands. The second needs \
                 no root.\n  sudo apt-get install {apt}\n  pixi init && pixi add {conda}"
            ));
        };
        let titled = |name: &str, version: Option<u32>| match version {
            Some(version) => format!("{name} {version}"),
            None => name.to_owned(),
        };
        let warning = format!(
            "{} is not installed, so {} is used",
            titled(name, version),
            titled(&closest.flavor.name, closest.version())
        );
        Ok((closest, Some(warning)))
    }

    fn installed(&self, flavor: &'static Flavor, project: &Path) -> Vec<Installation> {
        let mut folders = paths::in_ancestors(project, project, PIXI);
        folders.extend(paths::search_path());
        for pattern in &flavor.folders {
            folders.extend(paths::glob(Path::new("/"), pattern).into_iter().rev());
        }

        // MariaDB and Valkey also install links with the names of the servers that they replace.
        let is_other_flavor = |program: PathBuf| {
            let mut others = self.flavors.iter().filter(|other| other.name != flavor.name);
            program.canonicalize().is_ok_and(|real| others.any(|it| real.ends_with(&it.server)))
        };
        folders.retain(|folder| {
            paths::has_program(folder, &flavor.server)
                && !is_other_flavor(folder.join(&flavor.server))
        });
        folders.into_iter().map(|folder| Installation { flavor, folder }).collect()
    }
}

impl Installation {
    fn version(&self) -> Option<u32> {
        let mut command = Command::new(self.folder.join(&self.flavor.server));
        let output = command.arg("--version").stdin(Stdio::null()).output().ok()?;
        let text = String::from_utf8_lossy(&output.stdout);
        text.split_whitespace().find_map(|word| major_version(word.trim_start_matches("v=")))
    }
}
