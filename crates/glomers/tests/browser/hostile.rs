//! Hostile text in every field that a node controls: none of it becomes markup, a script, or
//! reversed text.

use super::*;

/// A node that replies incorrectly, with text that would end a script, a string or an attribute, or
/// mislead the reader.
const NODE: &str = r#"#!/usr/bin/env python3
import json, sys
evil = "</script><script>document.title='owned'</script><img src=x onerror=\"document.title='owned'\"><!--\u2028\u2029'`${document.title='owned'}\\ \u202eback \x1b[2J\x07"
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    print(evil, file=sys.stderr, flush=True)
    if body["type"] == "echo" and body["msg_id"] % 5 == 0:
        reply = {"type": "error", "code": 14, "text": evil, "in_reply_to": body["msg_id"]}
    else:
        reply = dict(body, type=body["type"] + "_ok", in_reply_to=body["msg_id"], echo=evil)
    for dest, sent in [(message["src"], reply), (evil, {"type": evil, "text": evil})]:
        print(json.dumps({"src": message["dest"], "dest": dest, "body": sent}), flush=True)
"#;

#[test]
#[ignore = "needs Chromium, Node.js and Python"]
fn nothing_of_a_node_becomes_markup_and_the_file_holds_what_the_server_sends() {
    if !has_browser() || ran_in_own_process() {
        return;
    }
    let sandbox = Sandbox::new();
    let page = run_of(&sandbox, NODE, "echo", "--rate 10");
    let run = &page["/runs/".len()..];
    let report = sandbox.run_directory().join("report.html");
    let text = fs::read_to_string(&report).expect("the run has one");
    // The page's own elements: one per data section, and the script.
    assert_eq!(text.matches("</script").count(), text.matches("<script").count(), "{text}");
    assert_eq!(text.matches("<script type=\"module\"").count(), 1);

    let server = Server::start(&sandbox);
    let (_, sent) = server.get(&format!("/data/{run}"));
    let unpacked = report::unpacked(&report);
    assert!(
        sent == unpacked,
        "{} bytes are sent, and {} are in the file",
        sent.len(),
        unpacked.len()
    );
    let (head, downloaded) = server.get(&format!("/report/{run}"));
    assert!(head.contains("attachment") && !head.contains("script-src"), "{head}");
    assert_eq!(String::from_utf8_lossy(&downloaded), text);

    let (_, found) = server.get(&format!("/detail/{run}?text=onerror"));
    let found: Value = serde_json::from_slice(&found).expect("it is JSON");
    let message = format!("#m{}", found["messages"][0]);
    let mut browser = Browser::start();
    let served = format!("http://{}", server.address);
    // Look for unescaped characters that control a terminal or reverse the text direction.
    let then = "(async () => {
        await new Promise((resolve) => setTimeout(resolve, 200));
        const text = document.documentElement.textContent;
        return [document.title.includes('owned'), document.querySelectorAll('img[src=x]').length, /[\\u0007\\u001b\\u202e]/.test(text), text.includes('<img src=x')];
    })()";
    let logs = format!("/text/{run}/node-logs/n0.log");
    for (address, until, is_quoted) in [
        (format!("{served}{page}{message}"), DRAWN, true),
        (format!("file://{}{message}", report.display()), DRAWN, true),
        (format!("{served}{logs}"), "true", true),
        (format!("{served}/"), "true", false),
        (format!("{served}/compare?a={run}&b={run}"), "true", true),
    ] {
        let shown = browser.visit(&address, Visit { until, then, ..VISIT });
        assert_eq!(
            shown.as_array().map(|found| &found[..3]),
            Some(&[json!(false), json!(0), json!(false)][..]),
            "{address}"
        );
        assert!(!is_quoted || shown[3] == true, "{address} does not show the node's text");
    }
}
