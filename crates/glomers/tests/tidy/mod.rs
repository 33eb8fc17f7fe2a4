//! Rules for the whole repository that can be checked from its files.

mod builds;
mod journal;
mod modules;
mod parsers;
mod rulings;
mod style;
mod wording;

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, slice};

use modules::Modules;

/// The crates that may depend on fewer of ours than their order in ARCHITECTURE.md allows.
const EDGES: &[(&str, &[&str])] = &[
    ("crates/protocol", &[]),
    ("crates/node", &["glomers-protocol"]),
    ("crates/check", &[]),
    ("crates/canvas", &["glomers-check", "glomers-protocol"]),
    ("crates/lockstep", &[]),
    ("crates/world", &["glomers-lockstep", "glomers-node", "glomers-protocol"]),
    ("crates/text", &["glomers-protocol"]),
    ("crates/wire", &["glomers-node", "glomers-protocol", "glomers-text", "glomers-world"]),
    ("crates/data", &["glomers-protocol"]),
    ("crates/launcher", &["glomers-protocol", "glomers-text", "glomers-world"]),
    ("nodes/echo", &["glomers-node"]),
    ("nodes/crdt", &["glomers-node"]),
    ("nodes/first-steps", &["glomers-node"]),
    ("nodes/g-counter", &["glomers-node"]),
    ("nodes/g-set", &["glomers-node"]),
    ("nodes/kafka", &["glomers-node"]),
    ("nodes/pn-counter", &["glomers-node"]),
    ("nodes/txn-rw-register", &["glomers-node"]),
    ("nodes/unique-ids", &["glomers-node"]),
];

fn root() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
}

/// The names under `[dependencies]`, without those for tests.
fn dependencies(manifest: &str) -> Vec<&str> {
    let section = manifest.split("[dependencies]").nth(1).unwrap_or_default();
    let section = section.split("\n[").next().unwrap_or_default();
    section
        .lines()
        .filter_map(|line| line.split(['.', ' ', '=']).next())
        .filter(|name| !name.is_empty())
        .collect()
}

#[test]
fn every_crate_keeps_to_its_edges() {
    for (directory, allowed) in EDGES {
        let manifest = fs::read_to_string(root().join(directory).join("Cargo.toml"))
            .expect("a crate has a manifest");
        let dependencies = dependencies(&manifest);
        assert!(
            !dependencies.is_empty(),
            "{directory}: no dependency was found, so nothing was checked"
        );
        for name in dependencies {
            let is_ours = name == "glomers" || name.starts_with("glomers-");
            assert!(!is_ours || allowed.contains(&name), "{directory} must not depend on {name}");
        }
    }
}

#[test]
fn every_crate_uses_only_those_above_it_in_the_table() {
    let page = fs::read_to_string(root().join("ARCHITECTURE.md")).expect("the page is there");
    let rows = page.lines().filter_map(|line| line.strip_prefix("| `crates/")?.split('`').next());
    let listed = Vec::from_iter(rows);
    assert_eq!(listed.len(), entries(&root().join("crates")).len(), "a crate is not in the table");
    for (index, name) in listed.iter().enumerate() {
        let manifest = fs::read_to_string(root().join("crates").join(name).join("Cargo.toml"))
            .expect("a crate has a manifest");
        for used in dependencies(&manifest).iter().filter_map(|it| it.strip_prefix("glomers-")) {
            assert!(listed[..index].contains(&used), "{name} must not depend on {used}");
        }
    }
}

/// The folders of all crates in `crates/` and `nodes/`.
fn crates() -> Vec<PathBuf> {
    let folders = ["crates", "nodes"].into_iter().flat_map(|folder| entries(&root().join(folder)));
    folders.filter(|folder| folder.join("Cargo.toml").exists()).collect()
}

/// Which modules use which, in every folder: the text that `--nocapture` prints.
#[test]
fn module_graph_has_no_cycles() {
    let mut graph = String::new();
    let mut cycles = Vec::new();
    for directory in crates() {
        let name = directory.strip_prefix(root()).expect("a crate is in the repository");
        let name = name.display().to_string();
        let modules = Modules::of_crate(&directory.join("src"));
        for (folder, edges) in modules.edges() {
            let _ = writeln!(
                graph,
                "{}",
                [slice::from_ref(&name), folder.as_slice()].concat().join("::")
            );
            for (module, used) in edges {
                let used: Vec<String> = used.into_iter().collect();
                let _ = writeln!(graph, "    {module} -> {}", used.join(", "));
            }
        }
        for (folder, cycle) in modules.cycles() {
            cycles.push(format!(
                "{}: {}",
                [slice::from_ref(&name), folder.as_slice()].concat().join("::"),
                cycle.join(" -> ")
            ));
        }
    }
    println!("{graph}");
    assert!(
        graph.lines().count() > 100,
        "hardly any module was found, so nothing was checked:\n{graph}"
    );
    assert!(graph.contains("nodes/kafka\n"), "the nodes were not checked:\n{graph}");
    assert!(cycles.is_empty(), "modules form cycles:\n{}", cycles.join("\n"));
}

/// The entries of a directory, sorted.
fn entries(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).expect("a directory is readable");
    let mut paths: Vec<PathBuf> =
        entries.map(|entry| entry.expect("a directory is readable").path()).collect();
    paths.sort();
    paths
}

/// The Rust files below a directory, without build output.
fn sources(directory: &Path) -> Vec<PathBuf> {
    entries(directory)
        .into_iter()
        .filter(|path| !path.ends_with("target"))
        .flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] })
        .filter(|path| path.extension().is_some_and(|extension| extension == "rs"))
        .collect()
}

/// The Rust files of these crates' libraries.
fn sources_of(crates: &[&str]) -> Vec<PathBuf> {
    crates.iter().flat_map(|name| sources(&root().join("crates").join(name).join("src"))).collect()
}

/// The crates from plans to the command line.
const UPPER_CRATES: &[&str] = &[
    "plan",
    "workloads",
    "run",
    "trace",
    "diagnosis",
    "verdict",
    "search",
    "workbench",
    "store",
    "report",
    "glomers",
];

/// A journal may be damaged, so only `Journal`, which reports the damage, may read one. The
/// exception is the history, which follows a journal that is still growing.
#[test]
fn no_damage_of_a_journal_is_swallowed() {
    let sources = sources_of(&["store", "report", "glomers"]);
    assert!(sources.len() > 50, "only {} files were found", sources.len());
    let readers = ["run_directory/journal.rs", "execution/history/follower.rs"];
    for path in sources {
        let text = fs::read_to_string(&path).expect("a source is readable");
        let is_reader = readers.iter().any(|reader| path.ends_with(reader));
        let name = path.display();
        assert!(is_reader || !text.contains("JournalReader"), "{name} reads a journal by itself");
        assert!(!text.contains("map_while(Result::ok)"), "{name} swallows an error");
    }
}

/// Dependencies that need a newer Rust would break the promise of `rust-version` without any line
/// of ours changing.
#[test]
fn every_dependency_is_content_with_our_oldest_rust() {
    let metadata = |options: &[&str]| {
        let mut cargo = Command::new(env!("CARGO"));
        cargo
            .args(["metadata", "--format-version", "1", "--locked"])
            .args(options)
            .current_dir(root());
        cargo.output().expect("cargo runs")
    };
    // The crates of other platforms are fetched for it. Without a network those of this one have to
    // do.
    let mut output = metadata(&[]);
    if !output.status.success() {
        let version = Command::new("rustc").arg("-vV").output().expect("rustc runs");
        let version = String::from_utf8_lossy(&version.stdout).into_owned();
        let host = version
            .lines()
            .find_map(|line| line.strip_prefix("host: "))
            .expect("rustc names its host");
        output = metadata(&["--offline", "--filter-platform", host]);
    }
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: serde_json::Value =
        serde_json::from_slice(&output.stdout).expect("cargo prints JSON");
    let packages = metadata["packages"].as_array().expect("there are packages");
    let version = |text: &str| -> Vec<u64> {
        text.split('.').map(|part| part.parse().expect("a version is made of numbers")).collect()
    };
    let ours =
        packages.iter().find(|package| package["name"] == "glomers").expect("it is a package");
    let oldest = version(ours["rust_version"].as_str().expect("it names its oldest Rust"));
    let too_new = packages.iter().filter(|package| {
        package["rust_version"].as_str().is_some_and(|needed| version(needed) > oldest)
    });
    let too_new: Vec<String> = too_new
        .map(|package| {
            format!(
                "{} {} needs Rust {}",
                package["name"], package["version"], package["rust_version"]
            )
        })
        .collect();
    assert!(packages.len() > 50, "only {} packages were looked at", packages.len());
    assert!(too_new.is_empty(), "{}", too_new.join("\n"));
}

#[test]
fn nodes_are_built_without_an_asynchronous_runtime() {
    for (directory, _) in EDGES {
        let manifest = fs::read_to_string(root().join(directory).join("Cargo.toml"))
            .expect("a crate has a manifest");
        assert!(!dependencies(&manifest).contains(&"tokio"), "{directory} depends on tokio");
    }
}

/// The tables of ARCHITECTURE.md: a type, the file that defines it, a sentence.
#[test]
fn the_map_of_the_code_is_true() {
    let map = fs::read_to_string(root().join("ARCHITECTURE.md")).expect("the page is there");
    let mut entries = 0;
    for line in map.lines().filter(|line| line.starts_with("| `")) {
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        let code = |cell: &str| cell.strip_prefix('`')?.strip_suffix('`').map(str::to_owned);
        let (Some(name), Some(file)) = (code(cells[1]), code(cells[2])) else { continue };
        if !file.ends_with(".rs") {
            continue;
        }
        entries += 1;
        let text = fs::read_to_string(root().join(&file));
        let text = text.unwrap_or_else(|error| panic!("ARCHITECTURE.md names {file}: {error}"));
        let is_defined = ["struct", "enum", "trait", "type"].iter().any(|kind| {
            text.lines().any(|line| {
                let definition = line.split_once(&format!("{kind} {name}")).map(|(_, rest)| rest);
                definition.is_some_and(|rest| {
                    !rest.starts_with(|next: char| next.is_alphanumeric() || next == '_')
                })
            })
        });
        assert!(is_defined, "ARCHITECTURE.md says that {file} defines {name}, which it does not");
    }
    assert!(entries >= 15, "only {entries} entries of the map were found");
}

/// The walks through the code in ARCHITECTURE.md: `Type::function` in `file`.
#[test]
fn the_walks_through_the_code_are_true() {
    let page = fs::read_to_string(root().join("ARCHITECTURE.md")).expect("the page is there");
    let mut functions = 0;
    for (index, by) in page.match_indices("` in `") {
        let name = page[..index].rsplit(['`', ':']).next().expect("a split text has a last part");
        let file =
            page[index + by.len()..].split('`').next().expect("a split text has a first part");
        if !file.ends_with(".rs") {
            continue;
        }
        let text = fs::read_to_string(root().join(file));
        let text = text.unwrap_or_else(|error| panic!("ARCHITECTURE.md names {file}: {error}"));
        let is_defined = ["(", "<"].iter().any(|next| text.contains(&format!("fn {name}{next}")));
        assert!(
            is_defined,
            "ARCHITECTURE.md says that {file} has the function {name}, which it does not"
        );
        functions += 1;
    }
    assert!(functions >= 10, "only {functions} functions were found");
}

/// `make` with these arguments: what it printed.
fn make(arguments: &[&str]) -> String {
    let mut make = Command::new("make");
    make.args(arguments)
        .arg(format!("GLOMERS={}", env!("CARGO_BIN_EXE_glomers")))
        .current_dir(root());
    // The tests may themselves be run by make.
    for variable in ["MAKEFLAGS", "MAKELEVEL", "MAELSTROM", "CARGO_TARGET_DIR"] {
        make.env_remove(variable);
    }
    let output = make.output().expect("make starts");
    format!(
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    )
}

#[test]
fn make_runs_the_official_command_of_every_challenge() {
    for challenge in glomers_workloads::challenges::ALL {
        let workload = challenge.runs[0]
            .options
            .split_whitespace()
            .nth(1)
            .expect("options begin with -w NAME");
        let is_only_one = challenge.number.ends_with(|last: char| last.is_ascii_digit());
        let name = if is_only_one {
            workload.to_owned()
        } else {
            format!("{workload}-{}", challenge.number)
        };
        let by_name = make(&[
            "-n",
            "run",
            &format!("MODULE={}", challenge.node),
            &format!("WORKLOAD={name}"),
        ]);
        for arguments in
            [format!("WORKLOAD={}", challenge.number), format!("MODULE={}", challenge.number)]
        {
            assert_eq!(make(&["-n", "run", &arguments]), by_name, "{arguments}");
        }
        let command =
            by_name.lines().find(|line| line.contains(" test ")).expect("make prints its commands");
        let sorted = |options: &str| {
            let mut words: Vec<String> = options.split_whitespace().map(str::to_owned).collect();
            words.sort();
            words
        };
        let (_, tail) = command.split_once(" test ").unwrap_or_else(|| panic!("{name}: {command}"));
        let options: Vec<&str> = tail
            .split_whitespace()
            .take_while(|word| !["--expect", "--checks=challenge", "--"].contains(word))
            .collect();
        let options: Vec<&str> = match options.iter().position(|word| *word == "--bin") {
            Some(index) => [&options[..index], &options[index + 2..]].concat(),
            None => panic!("{name}: {command}"),
        };
        let options = sorted(&options.join(" "));
        assert!(
            challenge.runs.iter().any(|run| sorted(run.options) == options),
            "{name}: {command}"
        );
        for argument in challenge.node_arguments {
            assert!(command.contains(argument), "{name}: {command}");
        }
        assert!(
            challenge
                .runs
                .iter()
                .all(|run| run.targets.iter().all(|target| command.contains(target))),
            "{name}"
        );
    }
}

#[test]
fn make_says_which_nodes_there_are() {
    assert!(
        make(&["-n", "run", "MODULE=unique_ids"]).contains(" --bin target/release/unique-ids ")
    );
    let text = make(&["-n", "run", "MODULE=brodcast"]);
    assert!(
        text.contains("no node \"brodcast\"") && text.contains("broadcast echo g-counter"),
        "{text}"
    );
}
