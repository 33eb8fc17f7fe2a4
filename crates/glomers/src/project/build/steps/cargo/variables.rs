//! The [variables](https://doc.rust-lang.org/cargo/reference/environment-variables.html) that
//! `cargo test` adds to the environment of a test program.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

use toml::{Table, Value};

use super::messages::{Artifact, Compilation, Metadata, Package};
use super::words::Words;
use crate::project::build::steps::suites::{Variable, output_of};

/// The fields of a package that become variables without a change.
const TEXT_FIELDS: [&str; 7] =
    ["description", "homepage", "license", "license_file", "readme", "repository", "rust_version"];

pub(super) struct Environment<'a> {
    metadata: &'a Metadata,
    compilation: &'a Compilation,
    configuration: Configuration,
    /// The folder of the standard library, which the tests of a macro load.
    standard_library: PathBuf,
}

/// The table `[env]` of Cargo's configuration.
#[derive(Default)]
struct Configuration(BTreeMap<String, Entry>);

#[derive(Default)]
struct Entry {
    value: String,
    /// What a relative value is relative to.
    root: PathBuf,
    is_relative: bool,
    is_forced: bool,
}

impl<'a> Environment<'a> {
    pub(super) fn new(
        words: &Words,
        metadata: &'a Metadata,
        compilation: &'a Compilation,
    ) -> io::Result<Self> {
        let compiler = env::var_os("RUSTC").unwrap_or_else(|| "rustc".into());
        let folder = output_of(Command::new(compiler).arg("--print=target-libdir"))?;
        let configuration = Configuration::read(&env::current_dir()?, words.configurations());
        Ok(Self {
            metadata,
            compilation,
            configuration,
            standard_library: folder.trim_end().into(),
        })
    }

    /// A later variable replaces an earlier one.
    pub(super) fn of(&self, test: &Artifact, program: &Path) -> Vec<Variable> {
        let text = |path: &Path| path.to_string_lossy().into_owned();
        let mut own = vec![
            ("CARGO".to_owned(), text(&which::which("cargo").unwrap_or_default())),
            ("CARGO_MANIFEST_DIR".to_owned(), text(test.directory())),
            ("CARGO_MANIFEST_PATH".to_owned(), text(&test.manifest_path)),
            ("LD_LIBRARY_PATH".to_owned(), self.library_path(program)),
        ];
        own.extend(self.metadata.package(test).into_iter().flat_map(package_variables));
        for script in &self.compilation.build_scripts {
            if script.package_id == test.package_id {
                own.push(("OUT_DIR".to_owned(), script.out_dir.clone()));
                own.extend(script.env.iter().cloned());
            }
        }
        for artifact in &self.compilation.artifacts {
            if let Some(path) = &artifact.executable
                && artifact.package_id == test.package_id
                && !artifact.profile.test
            {
                own.push((format!("CARGO_BIN_EXE_{}", artifact.target.name), text(path)));
            }
        }

        let own = own.into_iter().map(|(name, value)| Variable { name, value, is_forced: true });
        self.configuration.variables().chain(own).collect()
    }

    fn library_path(&self, program: &Path) -> String {
        // The program is in a folder such as `target/debug/deps`.
        let dependencies = program.parent().unwrap_or(program);
        let output = dependencies.parent().unwrap_or(dependencies);
        let linked = self.compilation.build_scripts.iter().flat_map(|script| &script.linked_paths);
        let linked = linked.map(|it| PathBuf::from(it.split_once('=').map_or(&**it, |it| it.1)));

        let mut folders = Vec::from_iter(linked.filter(|folder| folder.starts_with(output)));
        folders.extend([dependencies, output, &self.standard_library].map(Path::to_owned));
        folders.extend(env::var_os("LD_LIBRARY_PATH").iter().flat_map(env::split_paths));
        Vec::from_iter(folders.iter().map(|folder| folder.to_string_lossy())).join(":")
    }
}

fn package_variables(package: &Package) -> Vec<(String, String)> {
    let version = package.version.split('+').next().unwrap_or_default();
    let (numbers, pre_release) = version.split_once('-').unwrap_or((version, ""));
    let authors = package.authors.join(":");

    let mut fields = vec![
        ("name", &*package.name),
        ("authors", &authors),
        ("version", &package.version),
        ("version_pre", pre_release),
    ];
    fields.extend(
        ["version_major", "version_minor", "version_patch"].into_iter().zip(numbers.split('.')),
    );
    fields
        .extend(TEXT_FIELDS.map(|name| (name, package.other_fields[name].as_str().unwrap_or(""))));
    let variable = |(name, value): (&str, &str)| {
        (format!("CARGO_PKG_{}", name.to_uppercase()), value.to_owned())
    };
    fields.into_iter().map(variable).collect()
}

impl Configuration {
    /// Cargo has already accepted these files. `arguments` are the values of `--config`.
    fn read<'a>(directory: &Path, arguments: impl Iterator<Item = &'a str>) -> Self {
        let home = env::var_os("CARGO_HOME").map(PathBuf::from);
        let mut folders = Vec::from_iter(directory.ancestors().map(|it| it.join(".cargo")));
        folders.extend(home.or_else(|| Some(env::home_dir()?.join(".cargo"))));

        // The most important source comes last.
        let mut configuration = Self::default();
        for folder in folders.iter().rev() {
            let paths = ["config", "config.toml"].map(|name| folder.join(name));
            if let Some(path) = paths.iter().find(|path| path.is_file()) {
                configuration.add_file(path);
            }
        }
        for argument in arguments {
            match argument.parse() {
                Ok(table) => configuration.add_table(&table, directory),
                Err(_) => configuration.add_file(&directory.join(argument)),
            }
        }
        configuration
    }

    fn add_file(&mut self, path: &Path) {
        let Ok(table) = fs::read_to_string(path).unwrap_or_default().parse::<Table>() else {
            return;
        };
        let folder = path.parent().unwrap_or(path);
        for included in table.get("include").and_then(Value::as_array).into_iter().flatten() {
            if let Some(name) = included.get("path").unwrap_or(included).as_str() {
                self.add_file(&folder.join(name));
            }
        }
        self.add_table(&table, folder.parent().unwrap_or(folder));
    }

    fn add_table(&mut self, table: &Table, root: &Path) {
        for (name, fields) in table.get("env").and_then(Value::as_table).into_iter().flatten() {
            let entry = self.0.entry(name.clone()).or_default();
            if let Some(value) = fields.get("value").unwrap_or(fields).as_str() {
                entry.value = value.to_owned();
                entry.root = root.to_owned();
            }
            let flag = |key: &str| fields.get(key).and_then(Value::as_bool);
            entry.is_relative = flag("relative").unwrap_or(entry.is_relative);
            entry.is_forced = flag("force").unwrap_or(entry.is_forced);
        }
    }

    fn variables(&self) -> impl Iterator<Item = Variable> {
        self.0.iter().map(|(name, Entry { value, root, is_relative, is_forced })| Variable {
            name: name.clone(),
            value: if *is_relative {
                root.join(value).to_string_lossy().into_owned()
            } else {
                value.clone()
            },
            is_forced: *is_forced,
        })
    }
}
