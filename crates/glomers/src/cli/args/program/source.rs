//! Advice for files that are not executable by themselves: how to build or run them.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use glomers_platform::shell;
use glomers_platform::system::{self, HAS_PROCESSES};

use crate::course::new::has_build_step;

/// What turns a source file into a running program.
enum Tool {
    /// This compiler, which takes `-o PROGRAM FILE`.
    Compiler(&'static str),
    /// This program, which takes the file as its first argument.
    Interpreter(&'static str),
}

use Tool::{Compiler, Interpreter};

const LANGUAGES: [(&str, Tool); 21] = [
    ("c", Compiler("cc")),
    ("cc", Compiler("c++")),
    ("clj", Interpreter("clojure")),
    ("cpp", Compiler("c++")),
    ("dart", Interpreter("dart")),
    ("erl", Interpreter("escript")),
    ("ex", Interpreter("elixir")),
    ("exs", Interpreter("elixir")),
    ("go", Compiler("go build")),
    ("hs", Compiler("ghc")),
    ("java", Interpreter("java")),
    ("jl", Interpreter("julia")),
    ("js", Interpreter("node")),
    ("lua", Interpreter("lua")),
    ("ml", Compiler("ocamlfind ocamlopt")),
    ("mjs", Interpreter("node")),
    ("php", Interpreter("php")),
    ("py", Interpreter("python3")),
    ("rb", Interpreter("ruby")),
    ("rs", Compiler("rustc")),
    ("ts", Interpreter("node")),
];

/// A kind of project that has a build tool.
struct Project {
    manifest: &'static str,
    /// The extension of its source files.
    extension: &'static str,
    build: &'static str,
    /// The program that `build` writes, relative to the manifest.
    product: &'static str,
}

const PROJECTS: [Project; 2] = [
    Project { manifest: "go.mod", extension: "go", build: "go build -o node .", product: "node" },
    Project {
        manifest: "Cargo.toml",
        extension: "rs",
        build: "cargo build",
        product: "target/debug/NAME",
    },
];

impl Project {
    /// How to build the project in `directory`, which is absolute. `None` if there is no such
    /// project.
    fn advice(&self, directory: &Path) -> Option<String> {
        let Self { manifest, build, product, .. } = self;
        let command = match shell::path(directory).as_str() {
            "''" | "." => (*build).to_owned(),
            directory => format!("(cd {directory} && {build})"),
        };
        let product = shell::path(&directory.join(product));
        let prefix = if product.contains('/') { "" } else { "./" };
        let advice = format!("Build it first:\n  {command}\nThen pass {prefix}{product} instead.");
        directory.join(manifest).is_file().then_some(advice)
    }
}

/// Advice for a directory that was passed as the program.
pub(super) fn directory_advice(path: &Path) -> String {
    let directory = system::canonical(path).unwrap_or_else(|_| path.to_owned());
    let project = PROJECTS.iter().find_map(|project| project.advice(&directory));
    project.unwrap_or_else(|| "Pass the path of the executable or script in it.".to_owned())
}

/// Advice for a source file without a `#!` line.
pub(super) fn advice(path: &Path) -> Option<String> {
    let extension = path.extension()?.to_str()?;
    let (_, tool) = LANGUAGES.iter().find(|(known, _)| *known == extension)?;
    let mut start = [0; 16];
    let length = File::open(path).and_then(|mut file| file.read(&mut start)).unwrap_or_default();
    // `#!` names the interpreter, and so does a first line that a shell and the language both
    // understand.
    if start.starts_with(b"#!") || start[..length].windows(5).any(|part| part == b"/bin/") {
        return None;
    }
    let file = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let project =
        PROJECTS.iter().find(|project| project.extension == extension).and_then(|project| {
            file.ancestors().skip(1).take(3).find_map(|directory| project.advice(directory))
        });
    if project.is_some() {
        return project;
    }
    Some(match tool {
        Compiler(compiler) => {
            let program = shell::path(&file.with_extension(""));
            format!(
                "Build it first:\n  {compiler} -o {program} {}\nThen pass {program} instead.",
                shell::path(&file)
            )
        }
        Interpreter(interpreter) => run_by(interpreter, "", &file),
    })
}

/// How to run a `.jar` or `.class` file. `None` for any other file.
pub(super) fn built_advice(path: &Path) -> Option<String> {
    let file = std::path::absolute(path).ok()?;
    match path.extension()?.to_str()? {
        "jar" => Some(run_by("java", "-jar ", &file)),
        "class" => {
            let directory = shell::quoted(&file.parent()?.display().to_string());
            let class = file.file_stem()?.to_string_lossy().into_owned();
            Some(run_by("java", &format!("-cp {directory} "), Path::new(&class)))
        }
        _ => None,
    }
}

/// Advice for when no file exists at `path`. `arguments` follow it on the command line, as in
/// `python3 node.py`.
pub(crate) fn missing_advice(path: &str, arguments: &[String]) -> String {
    let mut words = path.split_whitespace().chain(arguments.iter().map(String::as_str));
    let on_path = |name: &str| HAS_PROCESSES.then(|| which::which(name).ok()).flatten();
    match words.clone().take(2).collect::<Vec<_>>()[..] {
        ["go", "run"] => {
            return "Build the node, and pass ./node:\n  go build -o node .".to_owned();
        }
        ["cargo", "run"] => {
            return "Build the node, and pass its path in target/debug:\n  cargo build".to_owned();
        }
        _ => {}
    }
    // A web page has no PATH.
    if HAS_PROCESSES
        && let (Some(interpreter), Some(file)) = (words.next(), words.next())
        && let Ok(file) = std::path::absolute(file)
        && file.is_file()
        && on_path(interpreter).is_some()
    {
        return run_by(interpreter, "", &file);
    }
    if HAS_PROCESSES
        && !path.contains('/')
        && let Some(file) = on_path(path)
    {
        let file = shell::quoted(&file.display().to_string());
        return format!("PATH is not searched, so pass the full path:\n  --bin {file}");
    }
    let absolute = std::path::absolute(path).unwrap_or_default();
    if let Some(project) = absolute.ancestors().find(|directory| has_build_step(directory)) {
        return match shell::path(project).as_str() {
            "''" | "." => "Build the project first:\n  make build".to_owned(),
            directory => format!("Build the project first:\n  make -C {directory} build"),
        };
    }
    "The path is relative to the current directory; PATH is not searched. Has the node been built?"
        .to_owned()
}

/// Suggests the options that run `file` with `program`, whose own `options` come before the file.
/// The file's path must be absolute, because nodes run in their own directories.
fn run_by(program: &str, options: &str, file: &Path) -> String {
    format!(
        "Pass the interpreter as the program, and the file as its argument:\n  \
         --bin \"$(command -v {program})\" -- {options}{}",
        shell::quoted(&file.display().to_string())
    )
}
