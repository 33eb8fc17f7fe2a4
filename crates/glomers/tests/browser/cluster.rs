//! The cluster view, in a frame as the playground shows it.

use glomers_world::journal::JournalReader;

use super::*;

/// Sends each element to every peer twice in one write, and shows a state with markup.
const NODE: &str = r#"#!/usr/bin/env python3
import json, os, sys
reports = open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], "a")
elements = set()
def line(dest, body):
    return json.dumps({"src": name, "dest": dest, "body": body}) + "\n"
for message in map(json.loads, sys.stdin):
    body, out, reply = message["body"], "", {}
    if body["type"] == "init":
        name, peers = body["node_id"], [peer for peer in body["node_ids"] if peer != body["node_id"]]
    elif body["type"] == "read":
        reply = {"value": sorted(elements)}
    else:
        elements.add(body["element"])
        state = {"count": len(elements), "note": "<img src=x>"}
        print(json.dumps({"glomers_state": state}), file=reports, flush=True)
    if body["type"] == "add":
        for peer in peers:
            out += line(peer, {"type": "first", "element": body["element"]})
            out += line(peer, {"type": "second", "element": body["element"]})
    if "msg_id" in body:
        out += line(message["src"], dict(reply, type=body["type"] + "_ok", in_reply_to=body["msg_id"]))
    print(out, end="", flush=True)
"#;

/// Plays a user in the frame, and returns what the page showed and sent.
const USER: &str = "(async () => {
    const frame = frames[0], page = frame.document;
    const part = (name) => page.querySelector(`[data-part=${name}]`);
    const until = async (holds) => { while (!holds()) await new Promise((resolve) => setTimeout(resolve, 20)); return holds(); };
    const press = (key) => part('ring').dispatchEvent(new frame.KeyboardEvent('keydown', { key, bubbles: true }));
    const buttons = () => [...part('chosen-actions').children];
    const sent = (kind) => until(() => received.find((message) => message.kind === kind));
    const found = { nodes: (await sent('ready')).nodes };
    frame.postMessage({ kind: 'host', faults: true, files: true }, '*');
    frame.postMessage({ kind: 'open', time: 1.7e9 }, '*');
    await until(() => part('clock').textContent === '1.700 s');
    found.caption = part('caption').textContent;
    found.labels = [...page.querySelectorAll('.node')].map((node) => node.ariaLabel);
    found.state = page.querySelector('.card').lastChild.textContent;
    page.querySelector('.node').click();
    await until(() => buttons().length === 3);
    found.offered = buttons().map((button) => button.textContent);
    frame.postMessage({ kind: 'open', time: 0, play: true }, '*');
    await until(() => part('play').classList.contains('playing'));
    press(' ');
    found.isPaused = !part('play').classList.contains('playing');
    while (!(part('chosen-title').textContent.startsWith('second') && buttons().length === 2)) {
        press('.');
        await new Promise((resolve) => frame.requestAnimationFrame(resolve));
    }
    buttons()[0].click();
    page.querySelector('a[data-file$=\"n0.log\"]').click();
    found.file = (await sent('file')).name;
    return [found, await sent('fault')];
})()";

#[test]
#[ignore = "needs Chromium, Node.js and Python"]
fn a_message_that_is_chosen_by_keyboard_is_the_only_one_that_its_fault_loses() {
    if !has_browser() || ran_in_own_process() {
        return;
    }
    let sandbox = Sandbox::new();
    sandbox.write_program("node.py", NODE);
    let run = |faults: &str| {
        fs::write(sandbox.path().join("faults.txt"), faults).expect("writable");
        let options = "--virtual --node-count 3 --time-limit 2 --rate 20 --seed 5 --report";
        sandbox.glomers(format!(
            "test -w g-set --bin ./node.py {options} --nemesis-script faults.txt"
        ));
        sandbox.run_directory()
    };
    let directory = run("at 1500ms cut n1 from others; at 1600ms pause n2");
    let report = fs::read_to_string(directory.join("report.html")).expect("the run has one");
    let parent = sandbox.path().join("parent.html");
    let text = format!(
        "<script>const received = []; onmessage = ({{ data }}) => received.push(data)</script>\
         <iframe width=600 height=500 srcdoc=\"{}\"></iframe>",
        report.replace('&', "&amp;").replace('"', "&quot;")
    );
    fs::write(&parent, text).expect("writable");
    let address = format!("file://{}", parent.display());
    let shown = Browser::start().visit(&address, Visit { then: USER, ..VISIT });
    let expected = json!({
        "nodes": ["n0", "n1", "n2"],
        "caption": "n1 is cut off from n0 and n2",
        "labels": ["n0", "n1", "n2, paused"],
        "state": "note <img src=x>",
        "offered": ["Cut off", "Kill", "Pause"],
        "isPaused": true,
        "file": "node-logs/n0.log",
    });
    assert_eq!(shown[0], expected);

    let fault = &shown[1];
    let journal = fs::read(run(fault["line"].as_str().expect("a line")).join("run.journal"));
    let journal = journal.expect("the run has one");
    let records = JournalReader::new(&journal[..]).flatten();
    let lost = glomers_trace::read(records).filter_map(|event| {
        let (message, _) = event.loss().filter(|(message, _)| message.is_between_nodes())?;
        Some(json!([message.kind(), message.src.as_str(), message.sent.time.as_ns()]))
    });
    let chosen = json!(["second", fault["message"]["from"], fault["message"]["sent"]]);
    assert_eq!(lost.collect::<Vec<_>>(), [chosen], "{fault}");
}
