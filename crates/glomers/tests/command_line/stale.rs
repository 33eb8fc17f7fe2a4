//! A program that is older than its source code gets a warning, and no other program does.

use std::fs::File;
use std::time::Duration;

use crate::support::requirements::is_installed;
use crate::support::{Sandbox, compile};

/// Makes each file newer than everything else in turn, and returns those that cause a warning.
/// `program` is what follows `--bin`.
fn sources_of(sandbox: &Sandbox, program: &str, files: &[&'static str]) -> Vec<&'static str> {
    let warning = || {
        // The run is refused after the program has been checked, so it takes no time.
        let ended = sandbox.glomers(format!("test -w echo -n 0 --bin {program}"));
        ended.expect_code(254).expect_noted(&["1000"]);
        ended.stderr.lines().find(|line| line.starts_with("warning:")).map(str::to_owned)
    };
    assert_eq!(warning(), None, "it was just built");
    let is_source = |name: &&str| {
        let file = File::open(sandbox.path().join(name)).expect("it exists");
        let modified = file.metadata().and_then(|it| it.modified()).expect("it has a time");
        file.set_modified(modified + Duration::from_secs(3600)).expect("it is ours");
        let warning = warning();
        file.set_modified(modified).expect("it is ours");
        warning.inspect(|warning| assert!(warning.contains(name), "{warning}")).is_some()
    };
    files.iter().copied().filter(is_source).collect()
}

#[test]
fn c_sources_are_those_in_the_symbol_table() {
    let sandbox = Sandbox::new();
    let files = ["src/main.c", "other.c", "bare.c", "script.c"];
    for name in files {
        sandbox.write(name, "int main(void) { return 0; }\n");
    }
    sandbox.write("build/.keep", "");
    sandbox.write_program("script", "#!/bin/sh\n");
    for line in ["cc -o build/node src/main.c", "cc -s -o bare bare.c"] {
        compile(sandbox.path(), line);
    }
    assert_eq!(sources_of(&sandbox, "build/node", &files), ["src/main.c"]);
    assert_eq!(sources_of(&sandbox, "bare", &files), ["bare.c"]);
    assert_eq!(sources_of(&sandbox, "script", &files), [""; 0]);
}

#[test]
fn rust_sources_are_those_in_cargos_dependency_file() {
    let sandbox = Sandbox::new();
    let files = ["src/main.rs", "src/two words.rs", "src/bin/other.rs"];
    let paths = files.map(|name| sandbox.write(name, "").display().to_string().replace(' ', "\\ "));
    sandbox.write("target/debug/node.d", format!("node: {} {}\n", paths[0], paths[1]));
    sandbox.write_program("target/debug/node", "\x7fELF");
    assert_eq!(sources_of(&sandbox, "target/debug/node", &files), files[..2]);
}

#[test]
#[ignore = "needs Go"]
fn go_sources_are_those_in_the_binary() {
    if !is_installed("go", "version") {
        return;
    }
    let sandbox = Sandbox::new();
    let files = ["one/main.go", "other/main.go", "one/main_test.go"];
    sandbox.write("go.mod", "module example.org/nodes\n");
    for (name, text) in files.iter().zip(["func main() {}", "func main() {}", ""]) {
        sandbox.write(name, format!("package main\n{text}\n"));
    }
    compile(sandbox.path(), "go build -o bin/node ./one");
    assert_eq!(sources_of(&sandbox, "bin/node", &files), ["one/main.go"]);
}

#[test]
fn java_sources_are_those_with_a_class_on_the_class_path() {
    let sandbox = Sandbox::new();
    sandbox.write_program("node.sh", "#!/bin/sh\nexec java -cp \"$(dirname \"$0\")/build\" Echo\n");
    sandbox.write_program("jdk/java", "\x7fELF");
    let files = ["Echo.java", "Other.java"];
    for name in files.into_iter().chain(["build/Echo.class"]) {
        sandbox.write(name, "");
    }
    sandbox.write("node.jar", "PK Echo.class PK");
    for program in ["node.sh", "jdk/java -- -cp build Echo", "jdk/java -- -jar node.jar"] {
        assert_eq!(sources_of(&sandbox, program, &files), ["Echo.java"], "{program}");
    }
}
