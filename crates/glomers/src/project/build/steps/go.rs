//! Compiles the tests of Go with `go test -c`. Go runs no code of a project meanwhile, so the
//! compilation keeps the network, from which it downloads modules.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io, slice};

use glomers_launcher::pattern;

use super::suites::{self, Suite, output_of};
use crate::project::runners::split_case;

/// The flags of `go help build` and `go help testflag`. `=` marks one with a value.
const BUILD_FLAGS: &str = "a asan asmflags= buildmode= buildvcs compiler= cover covermode= \
    coverpkg= gccgoflags= gcflags= installsuffix= ldflags= linkshared mod= modcacherw modfile= \
    msan overlay= p= pgo= pkgdir= race tags= toolexec= trimpath work x";
const TEST_FLAGS: &str = "artifacts bench= benchmem benchtime= blockprofile= blockprofilerate= \
    count= cpu= cpuprofile= failfast fullpath fuzz= fuzzminimizetime= fuzztime= list= memprofile= \
    memprofilerate= mutexprofile= mutexprofilefraction= outputdir= parallel= run= short shuffle= \
    skip= timeout= trace= v";
/// These are about the way in which `go test` itself runs a test program.
const IGNORED_FLAGS: &str = "c coverprofile= exec= json o= vet=";

const DEFAULT_ARGUMENTS: [&str; 3] = ["-test.paniconexit0", "-test.parallel=1", "-test.v"];
/// Makes `go list` print a line for each package that has tests.
const LIST_FORMAT: &str =
    "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}\t{{.Name}}\t{{.Dir}}{{end}}";
/// The import path of a package that is given as a list of files.
const PACKAGE_OF_FILES: &str = "command-line-arguments";

/// `words` are those of the keys `tests` and `args`.
pub(super) fn build(words: &[String]) -> io::Result<()> {
    let Words { items, build_flags, test_flags } = Words::parse(words);
    let mut arguments = Vec::from(DEFAULT_ARGUMENTS.map(str::to_owned));
    arguments.extend(default_test_flags()?);
    arguments.extend(test_flags);

    let (named, whole): (Vec<_>, Vec<_>) =
        items.iter().map(|item| split_case(item)).partition(|(_, case)| case.is_some());
    let whole = Vec::from_iter(whole.into_iter().map(|(pattern, _)| pattern));
    let mut packages = BTreeMap::<Package, Selected>::new();
    if !whole.is_empty() || named.is_empty() {
        for package in list(&whole, &build_flags)? {
            packages.entry(package).or_default().is_whole = true;
        }
    }
    for (pattern, case) in named {
        let listed = list(&[pattern], &build_flags)?;
        if listed.is_empty() {
            return Err(io::Error::other(format!("the package {pattern} has no tests")));
        }
        for package in listed {
            // Go replaces the spaces in the name of a subtest.
            let case = case.map(|name| name.replace(' ', "_"));
            packages.entry(package).or_default().cases.extend(case);
        }
    }

    let scratch = tempfile::tempdir_in(suites::folder()?)?;
    let marks = overlay_of_marks(scratch.path(), &build_flags)?;
    let mut suites = Vec::new();
    for (package, selected) in packages {
        let mut suite = Suite {
            name: package.suite_name()?,
            directory: package.directory.clone(),
            arguments: arguments.clone(),
            selection: selected.arguments(),
            cases: selected.cases,
            ..Suite::default()
        };
        suite.program = suites::folder()?.join(suite.file_stem()).with_extension("test");
        // The marks know no types, so an unusual function may not compile with them.
        let marked = marks.as_ref().map(|flag| [&build_flags[..], slice::from_ref(flag)].concat());
        if marked.is_none_or(|flags| package.compile(&flags, &suite.program).is_err()) {
            package.compile(&build_flags, &suite.program)?;
        }
        suites.push(suite);
    }
    suites::write(&suites)
}

/// The arguments of `go test`, by their recipients.
#[derive(Debug, Default, PartialEq)]
struct Words {
    /// Packages, each of which may have the name of a case.
    items: Vec<String>,
    build_flags: Vec<String>,
    /// The arguments of the test program.
    test_flags: Vec<String>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Package {
    directory: PathBuf,
    /// The arguments that name it: its import path, or its files.
    sources: Vec<String>,
    /// The name that `go test -c` would give its program.
    program_name: String,
}

/// What the key `tests` selects in a package.
#[derive(Default)]
struct Selected {
    is_whole: bool,
    cases: Vec<String>,
}

impl Words {
    fn parse(words: &[String]) -> Self {
        let mut parsed = Self::default();
        let mut has_own_flag = false;
        let mut words = words.iter().cloned();
        while let Some(word) = words.next() {
            let flag = word.trim_start_matches('-').trim_start_matches("test.").to_owned();
            if !word.starts_with('-') {
                // A flag that the package defines may have a value, and no package can follow it.
                let list = if has_own_flag { &mut parsed.test_flags } else { &mut parsed.items };
                list.push(word);
            } else if word == "--" {
                parsed.test_flags.push(word);
                parsed.test_flags.extend(&mut words);
            } else if flag == "args" {
                parsed.test_flags.extend(&mut words);
            } else if let Some(flag) = with_value(BUILD_FLAGS, &flag, &mut words) {
                parsed.build_flags.push(format!("-{flag}"));
            } else if let Some(flag) = with_value(TEST_FLAGS, &flag, &mut words) {
                parsed.test_flags.push(format!("-test.{flag}"));
            } else if with_value(IGNORED_FLAGS, &flag, &mut words).is_none() {
                has_own_flag = true;
                parsed.test_flags.push(word);
            }
        }
        parsed
    }
}

/// The flag as one word, if it is among the `known` ones. Takes its value from `rest` if necessary.
fn with_value(known: &str, flag: &str, rest: &mut impl Iterator<Item = String>) -> Option<String> {
    let name = flag.split('=').next()?;
    let entry = known.split(' ').find(|entry| entry.trim_end_matches('=') == name)?;
    if entry.ends_with('=') && name == flag {
        return Some(format!("{flag}={}", rest.next().unwrap_or_default()));
    }
    Some(flag.to_owned())
}

/// Writes the project's files with marks to a folder, and returns the flag that selects them. Go
/// takes only one overlay, so there is none if the user has one.
fn overlay_of_marks(folder: &Path, build_flags: &[String]) -> io::Result<Option<String>> {
    let has_overlay = build_flags.iter().any(|flag| flag.starts_with("-overlay"));
    if has_overlay || env::var_os("GLOMERS_TEST_CODE").is_none() {
        return Ok(None);
    }
    let data = PathBuf::from(env::var_os("GLOMERS_DATA_DIR").unwrap_or_default());
    let folder = folder.canonicalize()?;
    // `go run` would start it through the user's `-exec`.
    let (source, program) = (data.join("glomers_overlay.go"), folder.join("glomers_overlay"));
    output_of(Command::new("go").args(["build", "-o"]).arg(&program).arg(source))?;
    output_of(Command::new(program).arg(&folder))?;
    Ok(Some(format!("-overlay={}", folder.join("overlay.json").display())))
}

/// The test flags in `GOFLAGS`. Go applies the build flags there by itself.
fn default_test_flags() -> io::Result<Vec<String>> {
    let flags = output_of(Command::new("go").args(["env", "GOFLAGS"]))?;
    let mut flags = Words::parse(&shlex::split(&flags).unwrap_or_default()).test_flags;
    flags.retain(|flag| flag.starts_with("-test."));
    Ok(flags)
}

/// The packages with tests that match these patterns.
fn list(patterns: &[&str], build_flags: &[String]) -> io::Result<Vec<Package>> {
    let mut command = Command::new("go");
    let lines =
        output_of(command.args(["list", "-f", LIST_FORMAT]).args(build_flags).args(patterns))?;

    let mut packages = Vec::new();
    for line in lines.lines() {
        let [path, name, directory] = Vec::from_iter(line.splitn(3, '\t'))[..] else { continue };
        let (sources, program_name) = if path == PACKAGE_OF_FILES {
            (patterns, name)
        } else {
            (&[path][..], last_element(path))
        };
        packages.push(Package {
            directory: Path::new(directory).canonicalize()?,
            sources: sources.iter().map(|&source| source.to_owned()).collect(),
            program_name: program_name.to_owned(),
        });
    }
    Ok(packages)
}

/// The last element of an import path, not counting a major version such as `v2`.
fn last_element(path: &str) -> &str {
    let is_version = |element: &str| {
        element.strip_prefix('v').and_then(|it| it.parse::<u32>().ok()).is_some_and(|it| it >= 2)
    };
    path.rsplit('/').find(|element| !is_version(element)).unwrap_or(path)
}

impl Package {
    /// A suite is named after its folder, unless that is the test's directory.
    fn suite_name(&self) -> io::Result<String> {
        let folder = self.directory.strip_prefix(env::current_dir()?).unwrap_or(&self.directory);
        let folder = folder.to_string_lossy();
        Ok(if folder.is_empty() { self.program_name.clone() } else { folder.into_owned() })
    }

    /// Replaces the program atomically, and only if it has changed: another command may be using
    /// it.
    fn compile(&self, build_flags: &[String], program: &Path) -> io::Result<()> {
        let scratch = tempfile::tempdir_in(suites::folder()?)?;
        let compiled = scratch.path().join("program");
        let mut command = Command::new("go");
        command.args(["test", "-c", "-vet=off", "-o"]).arg(&compiled);
        output_of(command.args(build_flags).args(&self.sources))?;
        if fs::read(program).ok() != Some(fs::read(&compiled)?) {
            fs::rename(compiled, program)?;
        }
        Ok(())
    }
}

impl Selected {
    fn arguments(&self) -> Vec<String> {
        if self.is_whole {
            return Vec::new();
        }
        let patterns = Vec::from_iter(self.cases.iter().map(|case| pattern::for_go(case)));
        vec![format!("-test.run={}", patterns.join("|"))]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_word_reaches_its_recipient() {
        let words = |line: &str| Vec::from_iter(line.split(' ').map(str::to_owned));
        let line = "./a ./b::TestB -tags e2e --race -exec sudo -short -timeout 1m -test.count=2 \
                    -dsn db -mod=vendor -args -v";
        let expected = Words {
            items: words("./a ./b::TestB"),
            build_flags: words("-tags=e2e -race -mod=vendor"),
            test_flags: words("-test.short -test.timeout=1m -test.count=2 -dsn db -v"),
        };
        assert_eq!(Words::parse(&words(line)), expected);
    }
}
