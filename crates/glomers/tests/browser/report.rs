//! The page of a run as one file.

use std::path::Path;

use super::*;

#[test]
#[ignore = "needs Chromium, Node.js and Python"]
fn a_run_that_is_not_valid_has_its_page_as_one_file() {
    if !has_browser() || ran_in_own_process() {
        return;
    }
    let sandbox = Sandbox::new();
    run_of(&sandbox, LOCAL, "g-set", "");
    // Copy the file alone, as a CI server would.
    let report = sandbox.path().join("report.html");
    fs::copy(sandbox.run_directory().join("report.html"), &report).expect("the run has one");
    let address = format!("file://{}", report.display());
    let then = "(async () => {
        const part = (name) => document.querySelector(`[data-part=${name}]`);
        part('text').value = 'add_ok';
        part('text').dispatchEvent(new Event('change', { bubbles: true }));
        location.hash = `m${parseInt(document.querySelector('.steps li').dataset.message)}`;
        const until = async (holds) => { for (let tries = 0; tries < 400 && !holds(); tries++) await new Promise((resolve) => setTimeout(resolve, 50)); return holds(); };
        const isFound = () => /^[1-9]\\d* messages of the [1-9]\\d* whose bodies are in this file contain the text/.test(part('status').textContent);
        const hasBody = () => part('inspector').textContent.includes('{\"type\":');
        await until(() => isFound() && hasBody());
        part('tabs').querySelector('[value=timeline]').click();
        await until(() => part('lanes').style.height);
        const canvas = part('lanes').getContext('2d').getImageData(0, 0, part('lanes').width, part('lanes').height).data;
        return {
            verdict: document.querySelector('h1').textContent.includes('invalid'),
            trail: document.querySelectorAll('.steps li').length > 1,
            diagram: canvas.some((value) => value > 0),
            body: hasBody(),
            found: isFound(),
            history: part('history').querySelectorAll('.line').length > 1,
            log: await until(() => part('log-lines').textContent.includes('n0 answers add')),
            elements: part('checker').querySelectorAll('tr').length > 1,
            loaded: performance.getEntriesByType('resource').length,
        };
    })()";
    let until = format!("{DRAWN} && !document.querySelector('[data-part=checker]').hidden");
    let mut browser = Browser::start();
    let shown = browser.visit(&address, Visit { until: &until, then, ..VISIT });
    let expected = json!({
        "verdict": true, "trail": true, "diagram": true, "body": true, "found": true,
        "history": true, "log": true,
        "elements": true, "loaded": 0,
    });
    assert_eq!(shown, expected);
    let until_end =
        "document.querySelector('.callout.final') && !document.querySelector('.playing')";
    let then = "document.querySelector('.callout.final').textContent";
    let last = browser.visit(&address, Visit { until: until_end, then, ..VISIT });
    assert!(last.as_str().is_some_and(|text| text.contains("final read")), "{last}");
    assert_accessible(&mut browser, &address, &until, &SCREENS);
}

/// The columns that a report holds, as the page's own script unpacks them.
pub(super) fn unpacked(report: &Path) -> Vec<u8> {
    let module = concat!(env!("CARGO_MANIFEST_DIR"), "/../report/assets/page/packed.js");
    let script = format!(
        "import {{ unpack }} from {module:?};
         import {{ readFileSync }} from 'node:fs';
         import {{ inflateRawSync }} from 'node:zlib';
         const [, letters] = readFileSync(process.argv[1], 'utf8').match(/data-section=\"columns\">([^<]*)</);
         const bytes = inflateRawSync(Buffer.from(letters, 'base64'));
         process.stdout.write(new Uint8Array(unpack(bytes.buffer.slice(bytes.byteOffset, bytes.byteOffset + bytes.length))));"
    );
    let output = Command::new("node")
        .args(["--input-type=module", "-e", &script])
        .arg(report)
        .output()
        .expect("node starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}
