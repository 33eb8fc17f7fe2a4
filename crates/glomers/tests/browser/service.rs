//! The page of a service: logs, traffic and faults in one list.

use std::io::Read;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use flate2::read::DeflateDecoder;

use super::*;

/// Charges an order before it replies, so a kill in between makes the retry charge it again.
const TILL: &str = r#"
import socket, time
print("banner\n" * 12, end="", flush=True)
listener = socket.create_server(("", 7000))
while True:
    with listener.accept()[0] as peer:
        for order in peer.makefile().readline().split()[:1]:
            print("charging", order, flush=True)
            with open("charges", "a") as file: file.write("x")
            time.sleep(0.1)
            peer.sendall(b"%d\n" % len(open("charges").read()))
"#;

/// Its requests have a password, markup, escape sequences and the separator of the rows' fields.
const BUYER: &str = r#"
import socket, time
evil = "swordfish <img src=x onerror=document.title='owned'></script>\tfault\t\x1b[2J\x07\u202eback"
def buy(fruit):
    while True:
        try:
            with socket.create_connection(("till", 7000)) as peer:
                peer.sendall(f"{fruit} {evil}\n".encode())
                return int(peer.makefile().readline())
        except (OSError, ValueError): time.sleep(0.3)
fruits = "apple banana cherry date fig grape kiwi lemon lime mango melon olive pear plum".split()
charges = [buy(fruit) for fruit in fruits]
assert charges[-1] == len(fruits), "an order was charged twice"
"#;

const CLUSTER: &str = r#"
version = 2
[host.till]
run = "python3 -S {here}/till.py"
ready = { port = 7000 }
[test]
run = "python3 -S {here}/buy.py"
check = "true"
repeat = false
"#;

/// Defines the functions that the visits call.
const USER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser/service.js");

/// Whether a single-file page has the password, in its markup or in any section of its data.
fn has_password(page: &str) -> bool {
    let mut bytes = page.as_bytes().to_vec();
    for section in page.split("<script type=\"application/octet-stream\"").skip(1) {
        let letters = section.split(['>', '<']).nth(1).expect("it has content");
        let deflated = BASE64_STANDARD.decode(letters).expect("it is base64");
        DeflateDecoder::new(&deflated[..]).read_to_end(&mut bytes).expect("it is deflated");
    }
    String::from_utf8_lossy(&bytes).contains("swordfish")
}

#[test]
#[ignore = "needs Chromium, Node.js and Python"]
fn the_page_of_a_service_opens_at_the_fault_and_shows_payloads_only_as_text() {
    if !has_browser() || ran_in_own_process() {
        return;
    }
    let sandbox = Sandbox::new();
    sandbox.write("till.py", TILL);
    sandbox.write("buy.py", BUYER);
    sandbox.write("till.toml", CLUSTER);
    sandbox.write("kill.txt", "when till logs \"mango\", after 50ms for 100ms kill till");
    let line = "test --cluster till.toml --nemesis none --nemesis-script kill.txt --seed 1";
    sandbox.glomers(line).expect_code(1);
    let page = page_of_last(&sandbox, "test");
    let server = Server::start(&sandbox);
    let served = format!("http://{}{page}", server.address);
    let file = |path: PathBuf| format!("file://{}", path.display());
    let download = |name, query| {
        let (_, text) = server.get(&format!("/report/{}{query}", &page["/runs/".len()..]));
        file(sandbox.write(name, text))
    };
    let mut browser = Browser::start();
    let mut visit = |address: &str, then| {
        browser.visit(address, Visit { until: DRAWN, then, script: Some(USER), ..VISIT })
    };
    for (address, has_payloads) in [
        (served.clone(), true),
        (download("full.html", "?payloads=true"), true),
        (download("plain.html", ""), false),
        (file(sandbox.run_directory().join("report.html")), false),
    ] {
        if let Some(path) = address.strip_prefix("file://") {
            let text = fs::read_to_string(path).expect("it was written");
            assert_eq!(has_password(&text), has_payloads, "{path}");
        }
        let expected = json!({
            "password": has_payloads, "markup": has_payloads, "note": !has_payloads,
            "injected": false, "controls": false,
        });
        assert_eq!(visit(&address, "seeFirstScreen().then(findPayloads)"), expected, "{address}");
    }
    visit(&served, "useKeys().then(usePointer).then(followLinks).then(scrollFar)");
    assert_accessible(&mut browser, &served, DRAWN, &SCREENS);
}
