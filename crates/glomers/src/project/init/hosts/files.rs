//! Turns the mounts of a service into the items of the key `init`.

use std::fs;
use std::path::{Path, PathBuf};

use super::Translation;
use crate::project::paths;
use crate::project::servers::INIT_FOLDER;

/// The images of the SQL servers read their settings from here.
const SETTINGS_FOLDER: &str = "/etc";
/// Containers often get the time zone of the real machine, which differs between developers.
const ZONE_FILES: [&str; 2] = ["/etc/localtime", "/etc/timezone"];

impl Translation<'_> {
    pub(super) fn add_files(&mut self) {
        if !self.host.server.runs_scripts() {
            return;
        }
        let (service, folder) = (self.service, Path::new(INIT_FOLDER));
        for (target, source) in &service.mounts {
            if target.starts_with(folder) && !source.exists() {
                let relative = paths::relative(self.root, source);
                self.omit(&format!("the script {relative}"), "it does not exist");
            }
        }
        for target in service.texts.keys().filter(|target| target.starts_with(folder)) {
            let what = format!("the script {}", target.display());
            self.omit(&what, "it is not a file. Save it as one, and add that to `init`");
        }

        let entries = self.entries();
        self.add_scripts(&entries);

        // Another mount may be a large folder of data, so it is copied only if a script names it.
        let scripts = entries.iter().filter_map(|entry| service.source_of(entry));
        let text = String::from_iter(scripts.filter_map(|path| fs::read_to_string(path).ok()));
        for (target, source) in &service.mounts {
            let name = target.to_string_lossy();
            if target.starts_with(folder) {
                continue;
            } else if text.contains(&*name) && source.exists() && !has_own_data(source) {
                self.add_item(source, target);
            } else if target.starts_with(SETTINGS_FOLDER) && !ZONE_FILES.contains(&&*name) {
                self.omit(&format!("the mount {name}"), "the built-in server reads only `args`");
            }
        }
    }

    /// The paths in the container's folder of scripts, in the order in which the image runs them.
    fn entries(&self) -> Vec<PathBuf> {
        let (service, folder) = (self.service, Path::new(INIT_FOLDER));
        let children = service.source_of(folder).map(|it| paths::children(&it)).unwrap_or_default();
        let mut entries =
            Vec::from_iter(children.iter().filter_map(|it| Some(folder.join(it.file_name()?))));
        let mounted = service.mounts.iter().filter(|(target, source)| {
            target.starts_with(folder) && *target != folder && source.exists()
        });
        entries.extend(mounted.map(|(target, _)| target.clone()));

        self.host.server.script_order(&service.image).sort(&mut entries);
        entries.dedup();
        entries
    }

    /// Names a whole folder if that has the same effect, so that later scripts are included.
    fn add_scripts(&mut self, entries: &[PathBuf]) {
        let (service, folder) = (self.service, Path::new(INIT_FOLDER));
        let mut default_order = entries.to_vec();
        self.host.server.script_order("").sort(&mut default_order);
        let mounts = service.mounts.keys().filter(|target| target.starts_with(folder));
        if mounts.eq([folder]) && service.mounts[folder].is_dir() && default_order == entries {
            return self.host.init.push(paths::relative(self.root, &service.mounts[folder]));
        }

        for target in entries {
            if let Some(source) = service.source_of(target).filter(|source| source.exists()) {
                self.add_item(&source, target.strip_prefix(folder).unwrap_or(target));
            }
        }
    }

    fn add_item(&mut self, source: &Path, target: &Path) {
        let mut item = paths::relative(self.root, source);
        if source.is_dir() || source.file_name() != Some(target.as_os_str()) {
            item += &format!(":{}", target.display());
        }
        self.host.init.push(item);
    }
}

/// Whether a container has left the files of its database in this folder.
fn has_own_data(folder: &Path) -> bool {
    ["PG_VERSION", "ibdata1"].iter().any(|name| folder.join(name).exists())
}
