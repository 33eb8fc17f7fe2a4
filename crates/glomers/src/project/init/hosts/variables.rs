//! A server gets all variables of its service, since its scripts may read any of them.

use std::path::Path;

use glomers_plan::cluster_file::variables::split_reference;

use super::Translation;
use crate::project::paths;

/// Their values would be paths in the container.
const SEARCH_PATHS: [&str; 3] = ["PATH", "LD_LIBRARY_PATH", "LD_PRELOAD"];
/// The names in Bitnami's image, and those in the official one.
const ALIASES: [(&str, &str); 5] = [
    ("POSTGRESQL_USERNAME", "POSTGRES_USER"),
    ("POSTGRESQL_USER", "POSTGRES_USER"),
    ("POSTGRES_USERNAME", "POSTGRES_USER"),
    ("POSTGRESQL_DATABASE", "POSTGRES_DB"),
    ("POSTGRES_DATABASE", "POSTGRES_DB"),
];

impl Translation<'_> {
    pub(super) fn add_variables(&mut self) {
        let of_files = self.service.file_variables();
        for (name, value) in &self.service.variables {
            let what = format!("the variable {name}");
            if SEARCH_PATHS.contains(&name.as_str()) {
                self.omit(&what, "it has paths in the container");
            } else if *value == format!("${{{name}}}") && !of_files.contains_key(name) {
                self.omit(&what, "its value is not known");
            } else {
                self.host.variables.insert(name.clone(), value.clone());
            }
        }

        let variables = self.service.all_variables();
        for (name, value) in variables.iter().filter(|(name, _)| name.ends_with("_FILE")) {
            let target = match split_reference(value) {
                Some(("", other, "")) => of_files.get(other),
                _ => Some(value),
            };
            if let Some(target) = target.filter(|target| target.starts_with('/')) {
                self.add_file_variable(name, Path::new(target));
            }
        }

        if self.service.image.contains("bitnami") {
            for (alias, name) in ALIASES {
                if let Some(value) = variables.get(alias) {
                    self.host.variables.insert(name.to_owned(), value.clone());
                }
            }
        }
    }

    /// Replaces the path in the container with the project's file, or with its text.
    fn add_file_variable(&mut self, name: &str, target: &Path) {
        self.host.variables.remove(name);
        if let Some(text) = self.service.texts.get(target) {
            self.host.variables.insert(name.trim_end_matches("_FILE").to_owned(), text.clone());
            return;
        }

        let what = format!("the variable {name}");
        let Some(source) = self.service.source_of(target) else {
            return self.omit(&what, "its file is not one of the project");
        };
        let relative = paths::relative(self.root, &source);
        if source.is_file() {
            self.host.variables.insert(name.to_owned(), relative);
        } else {
            self.omit(&what, &format!("{relative} does not exist"));
        }
    }
}
