//! The keys that a built-in server adds to its host.

use std::path::Path;

use glomers_workbench::plan::document::{Item, Mistake, advice};
use toml::Table;
use toml::de::DeTable;

use super::{Expander, items, set_search_path};
use crate::project::{paths, script, servers};

impl Expander<'_> {
    pub(super) fn server(
        &mut self,
        builtin: &Item<'_>,
        host: &DeTable<'_>,
    ) -> Result<Table, Mistake> {
        let written = self.string(builtin)?;
        let (name, version) = written.split_once(':').unwrap_or((written, ""));
        let Some((server, flavor)) = servers::named(name) else {
            let advice = advice(name, &servers::names());
            return Err(self.error(builtin, format!("`{name}` is not a built-in server. {advice}")));
        };
        let (installation, warning) = server
            .find(flavor, servers::major_version(version), self.here)
            .map_err(|problem| self.error(builtin, problem))?;
        self.warnings.extend(warning);

        let slots = [
            ("@ARGS@", script::words(&self.words(host.get("args"))?)),
            ("@INIT@", servers::INIT_SCRIPT.to_owned()),
            ("@SERVER@", installation.flavor.server.clone()),
            ("@CLIENT@", installation.flavor.client.clone()),
        ];
        let mut keys = server.keys.clone();
        keys.extend(
            server.scripts.commands(&flavor.name, &slots).map(|(key, it)| (key, it.into())),
        );
        if let Some(init) = host.get("init") {
            keys.insert("init".into(), self.init(init, server)?.into());
        }
        if !host.contains_key("ports") && self.ports.insert(server.port) {
            keys.insert("ports".into(), vec![i64::from(server.port)].into());
        }
        set_search_path(
            &mut keys,
            [vec![installation.folder.clone()], paths::search_path()].concat(),
        );
        self.folders.push(installation.folder);
        Ok(keys)
    }

    /// The files of the key `init` in their order, without wildcards and folders.
    fn init(&self, value: &Item<'_>, server: &servers::Server) -> Result<Vec<String>, Mistake> {
        if !server.scripts.mention("@INIT@") {
            return Err(self.error(value, "this server has no scripts for `init`".to_owned()));
        }
        let mut files = Vec::new();
        for item in items(value) {
            let pattern = self.string(item)?.trim_start_matches("{here}/");
            let root = if pattern.starts_with('/') { Path::new("/") } else { self.here };
            let matches = paths::glob(root, pattern);
            if matches.is_empty() {
                return Err(self.error(item, format!("{pattern} does not exist")));
            }
            for path in matches {
                files.extend(if path.is_dir() { paths::children(&path) } else { vec![path] });
            }
        }
        files.retain(|path| path.is_file());
        Ok(files.iter().map(|path| paths::relative(self.here, path)).collect())
    }
}
