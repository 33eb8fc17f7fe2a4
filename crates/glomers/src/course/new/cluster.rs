//! `glomers new --cluster`: a copy of an example that tests a real server.

use std::path::Path;

use super::{File, ProjectError, write_all};

/// An example, with the name and the text of each of its files.
#[derive(Debug)]
pub(crate) struct Example {
    pub(crate) name: &'static str,
    files: &'static [(&'static str, &'static str)],
}

macro_rules! example {
    ($name:literal: $($file:literal),+) => {
        Example {
            name: $name,
            files: &[
                ("glomers_client.py", include_str!("../../../projects/python/glomers_client.py")),
                $((
                    $file,
                    include_str!(concat!("../../../projects/clusters/", $name, "/", $file)),
                )),+
            ],
        }
    };
}

pub(crate) const EXAMPLES: [Example; 4] = [
    example!("etcd": "glomers.toml", "client.py", "etcd.toml"),
    example!("redis": "glomers.toml", "client.py", "redis.toml", "isolate-primary.txt"),
    example!("jetstream":
        "glomers.toml", "client.py", "jetstream.toml", "default-sync.toml", "power-failure.txt"),
    example!("postgresql":
        "glomers.toml", "client.py", "postgresql.toml", "power-failure.txt"),
];

impl Example {
    /// Writes its files into a new or empty directory.
    pub(crate) fn write(&self, directory: &Path) -> Result<(), ProjectError> {
        let files = self.files.iter().map(|(name, text)| File::new(*name, *text));
        write_all(directory, files.chain([File::new(".gitignore", "/store\n__pycache__\n")]))
    }

    /// What must be installed: the comment at the top of its `glomers.toml`.
    pub(crate) fn requirements(&self) -> String {
        let config = self.files.iter().filter(|(name, _)| *name == "glomers.toml");
        let lines = config.flat_map(|(_, text)| text.lines());
        lines.map_while(|line| line.strip_prefix("# ")).collect::<Vec<_>>().join(" ")
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;

    use super::*;

    #[test]
    fn every_file_of_every_example_is_included() {
        let names = |directory: &Path, is_wanted: fn(&Path) -> bool| -> BTreeSet<String> {
            let entries = fs::read_dir(directory).expect("the examples exist").flatten();
            let entries = entries.filter(|entry| is_wanted(&entry.path()));
            entries.map(|entry| entry.file_name().display().to_string()).collect()
        };
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("projects/clusters");
        assert_eq!(names(&root, Path::is_dir), EXAMPLES.map(|it| it.name.to_owned()).into());
        for example in &EXAMPLES {
            let included = example.files.iter().map(|(name, _)| (*name).to_owned()).collect();
            assert_eq!(names(&root.join(example.name), Path::is_file), included);
            assert!(example.requirements().starts_with("Needs "), "{}", example.name);
        }
    }
}
