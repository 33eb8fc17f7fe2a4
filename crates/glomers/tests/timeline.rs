//! One timeline explains the failure of a service, and a sweep tells its failures apart.

use std::fs;
use std::io::Cursor;
use std::process::Command;

use serde_json::Value;

use crate::support::requirements::is_installed;
use crate::support::server::Server;
use crate::support::{Ended, Sandbox, compile, has_virtual_time};

const CLUSTER: &str = "version = 2
[host.till]
run = './till till'
ready = { port = 7000, after = '3s' }
[host.stock]
run = './till stock'
ready.port = 7000
[test]
run = './till run'
check = 'true'
repeat = false
";

/// Only the traffic has this text.
const SECRET: &str = "pin-4711";

fn till() -> Option<Sandbox> {
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    sandbox.write("shop.h", include_str!("nodes/shop.h"));
    sandbox.write("till.c", include_str!("nodes/till.c"));
    compile(sandbox.path(), "cc -w -o till till.c");
    sandbox.write("till.toml", CLUSTER);
    Some(sandbox)
}

/// A run in which the till is killed between charging an order and its reply.
fn failed() -> Option<(Sandbox, Ended)> {
    let sandbox = till()?;
    sandbox.write("kill.txt", "when till logs \"order-3\", after 50ms for 100ms kill till");
    let ended = sandbox.glomers("test till.toml --nemesis-script kill.txt --seed 1");
    ended.expect_code(1);
    Some((sandbox, ended))
}

/// The lines of `glomers logs`, without their times and their padding.
fn logs(sandbox: &Sandbox, options: &str) -> Vec<String> {
    let ended = sandbox.glomers(format!("logs {options}"));
    let is_text = |word: &&str| !word.contains('.') || word.parse::<f64>().is_err();
    let line = |line: &str| Vec::from_iter(line.split_whitespace().filter(is_text)).join(" ");
    ended.expect_code(0).stdout.lines().map(line).collect()
}

#[track_caller]
fn assert_in_order(lines: &[String], expected: &[&str]) {
    let mut rest = lines.iter();
    for text in expected {
        assert!(rest.any(|line| line == text), "{text} is not in order in {lines:#?}");
    }
}

#[test]
fn logs_traffic_and_faults_have_one_order() {
    let Some((sandbox, _)) = failed() else { return };
    let expected = [
        "! test | the test starts",
        "test | [run] buying item-3",
        "test → till | order-3 pin-4711 [2J",
        "till | charging order-3",
        "! till | is killed",
        "! till | restarts",
        "+ test → till | order-3 pin-4711 [2J",
        "+ till | charging order-3",
        "! test | the test exited with status 1: 4 charges for 3 orders",
    ];
    assert_in_order(&logs(&sandbox, "--traffic --compare"), &expected);
    assert_eq!(logs(&sandbox, "stock store/latest --since 0.1")[0], "! till | is killed");
    assert_eq!(logs(&sandbox, "till -n 1 --no-log-prefix"), ["charging order-3"]);
    sandbox.glomers("logs db").expect_code(254).expect_noted(&["test, till and stock"]);
}

#[test]
fn the_report_quotes_the_repeated_line_at_the_time_that_its_log_has() {
    let Some((sandbox, ended)) = failed() else { return };
    ended.expect_said(&["till is killed", "till logs again: charging order-3"]);
    let log = sandbox.read("node-logs/till.log");
    assert!(log.starts_with("[-"), "{log}");
    let line = log.lines().rfind(|line| line.ends_with("order-3")).expect("it was logged");
    sandbox.glomers("why").expect_said(&[&format!("{} s  till logs again", &line[1..9])]);
}

#[test]
fn shared_files_have_payloads_only_on_request() {
    let Some((sandbox, _)) = failed() else { return };
    let server = Server::start(&sandbox);
    for (query, expected) in [("", 0), ("?payloads=true", 2)] {
        let (_, bytes) =
            server.send(&format!("GET /zip/latest.zip{query} HTTP/1.0\r\nHost: localhost\r\n\r\n"));
        let mut archive = zip::ZipArchive::new(Cursor::new(bytes)).expect("it is an archive");
        let with_secret = (0..archive.len()).filter(|index| {
            let mut bytes = Vec::new();
            let mut file = archive.by_index(*index).expect("it has the file");
            std::io::copy(&mut file, &mut bytes).expect("it is intact");
            String::from_utf8_lossy(&bytes).contains(SECRET)
        });
        assert_eq!(with_secret.count(), expected);
    }
}

#[test]
fn a_cut_or_missing_capture_is_reported_and_leaves_the_sizes() {
    let Some((sandbox, _)) = failed() else { return };
    let path = sandbox.run_directory().join("run.payloads");
    fs::write(&path, &fs::read(&path).expect("it exists")[..30]).expect("it is writable");
    let said = ["order-1 pin-4711", "| 22 bytes"];
    sandbox.glomers("logs --traffic").expect_said(&said).expect_noted(&["capture was cut"]);
    sandbox.glomers("export --to pcap --out cut").expect_noted(&["capture was cut"]);
    fs::remove_file(path).expect("it exists");
    sandbox.glomers("logs --traffic").expect_said(&said[1..]).expect_noted(&["only the sizes"]);
    sandbox.glomers("export --to pcap --out none").expect_code(254);
}

#[test]
#[ignore = "needs tshark"]
fn wireshark_reassembles_an_export_without_complaints() {
    if !is_installed("tshark", "--version") {
        return;
    }
    let Some((sandbox, _)) = failed() else { return };
    sandbox.glomers("export --to pcap --out run.pcapng").expect_code(0);
    let tshark = |arguments: &str| {
        let mut command = Command::new("tshark");
        command.current_dir(sandbox.path()).args(["-n", "-r", "run.pcapng"]);
        let output = command.args(arguments.split(' ')).output().expect("it starts");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    assert!(tshark("-q -z follow,tcp,ascii,0").contains("order-1 pin-4711"));
    let complaints =
        "-o tcp.check_checksum:TRUE -Y _ws.malformed||tcp.analysis.flags||tcp.checksum.status==0";
    assert_eq!(tshark(complaints), "");
}

#[test]
#[ignore = "full: takes long"]
fn a_sweep_shows_each_failure_with_its_seeds_and_their_commands() {
    let Some(sandbox) = till() else { return };
    let ended = sandbox.glomers("sweep till.toml -j 2 --seeds 0..24 --format json");
    let results: Value = ended.expect_code(1).stdout.parse().expect("it is JSON");
    let (page, failures) = (sandbox.read("sweep.html"), results["failures"].as_array());
    assert_eq!(failures.map(Vec::len), Some(2), "{results}");
    assert!(page.contains("lost reply</th>") && page.contains("<td class=\"invalid\">"), "{page}");
    for message in ["charges for", "is lost"] {
        ended.expect_noted(&[message]);
        let failure = failures.into_iter().flatten().find(|it| it.to_string().contains(message));
        let seeds = failure.and_then(|it| it["seeds"].as_array()).expect("it is a group");
        assert!(
            seeds.len() > 1 && seeds.iter().all(|it| page.contains(&format!("--seeds {it}..")))
        );
        let seed = &seeds[1];
        sandbox.glomers(format!("test till.toml --seed {seed}")).expect_noted(&["sweep --"]);
        sandbox
            .glomers(format!("sweep till.toml -x --seed {seed}"))
            .expect_said(&[message, "1 bug"]);
        sandbox.glomers("shrink").expect_code(1).expect_said(&[message]);
    }
}

#[test]
fn the_last_failure_is_replayed_after_a_run_that_passes() {
    let Some((sandbox, _)) = failed() else { return };
    sandbox.glomers("test till.toml --nemesis none").expect_code(0);
    sandbox.glomers("replay --last-failed").expect_code(1).expect_said(&["4 charges"]);
    let fixed = include_str!("nodes/till.c").replace("ftell(charges)", "atol(order + 6)");
    sandbox.write("till.c", fixed);
    compile(sandbox.path(), "cc -w -o till till.c");
    sandbox.glomers("replay --last-failed").expect_code(0);
}

#[test]
fn a_mistake_in_the_setup_gets_its_own_hint() {
    let Some(sandbox) = has_virtual_time().then(Sandbox::new) else { return };
    for (server, test, hint) in [
        ("sleep 999", "true", "must flush"),
        ("echo No module named redis; false", "true", "missing module"),
    ] {
        let file = format!(
            "version = 2\n[host.a]\nrun = \"sh -c '{server}'\"\nready.log = 'up'\n\
             [test]\nrun = \"sh -c '{test}'\""
        );
        sandbox.write("a.toml", file);
        sandbox.glomers("test a.toml").expect_code(2).expect_said(&[hint]);
    }
}
