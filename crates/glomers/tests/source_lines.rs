//! A finding names the lines that sent its requests, in every view and only as text.

use std::fs;

use crate::support::{Ended, Sandbox, compile, has_virtual_time};

/// Each `!` marks a line that a test looks for.
const SERVICE: &str = r#"#include "shop.h"
static long pay(char *request) {
    if (ask("store", "add debit") == FAILED) return FAILED; // debit!
    return ask("store", "note credit"); // credit! <img src=x> ESCAPE[2J
}
int main(int count, char **words) {
    if (is(words[1], "store")) serve(store);
    if (is(words[1], "api")) serve(pay);
    ask("api", "pay");
}
"#;

const CLUSTER: &str = "version = 4
[host.store]
run = './pay store'
ready.port = 7000
state = \"sh -c 'grep -s . lines; true'\"
[host.api]
run = './pay api'
ready.port = 7000
[test]
run = './pay test'
";

fn position(marker: &str) -> String {
    let index = SERVICE.lines().position(|line| line.contains(marker)).expect("it has the marker");
    format!("pay.c:{}", index + 1)
}

/// A sweep in CI, in which the reply to the first of two writes is lost.
fn half_done(compiler_options: &str) -> Option<(Sandbox, Ended)> {
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    let store = include_str!("nodes/shop.h").replace("request[0] == 'a'", "1");
    sandbox.write("shop.h", store);
    sandbox.write("pay.c", SERVICE.replace("ESCAPE", "\x1b"));
    sandbox.write("cluster.toml", CLUSTER);
    compile(sandbox.path(), &format!("cc -w {compiler_options} -o pay pay.c"));

    let mut command = sandbox.command("sweep --strategy points --seeds 0..2");
    let ended = sandbox.run(command.env("GITHUB_ACTIONS", "true"));
    ended.expect_code(2).expect_said(&["half done", "api → store, not sent: note", "hint: "]);
    Some((sandbox, ended))
}

#[test]
fn every_view_has_the_lines_of_the_faulted_request_and_of_the_missing_one() {
    let Some((sandbox, ended)) = half_done("-g") else { return };
    // The report must show the code that has run.
    fs::remove_file(sandbox.path().join("pay.c")).expect("it exists");
    let why = sandbox.glomers("why").stdout;
    let pages = ["sweep.html", "report.html"].map(|page| sandbox.read(page));

    for view in [&ended.stdout, &why, &pages[0], &pages[1]] {
        for marker in ["debit!", "credit!"] {
            let caller = format!("{}, in pay", position(marker));
            assert!(view.contains(&caller), "{caller} is not in\n{view}");
        }
        assert!(view.contains("write(fd, line, strlen(line))"), "{view}");
        assert!(view.contains("img src=x") && !view.contains('\x1b'), "{view}");
    }
    assert!(pages.iter().all(|page| !page.contains("<img src=x>")));
    let annotation = format!("::warning file={},", position("credit!").replace(':', ",line="));
    ended.expect_noted(&[&annotation]);
}

#[test]
fn a_program_without_debug_information_gets_no_line() {
    let Some((_, ended)) = half_done("-s") else { return };
    assert!(!ended.stdout.contains("pay.c") && !ended.stderr.contains("file="), "{}", ended.stdout);
}
