//! unique-ids on one node with four threads. BUG=atomic uses `load` and `store` instead of
//! `fetch_add`. That is safe Rust, and no data race.
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;

static NEXT: AtomicU64 = AtomicU64::new(0);

fn field<'a>(line: &'a str, key: &str) -> &'a str {
    let rest = line.split_once(&format!("\"{key}\"")).unwrap().1;
    rest.trim_start_matches([':', ' ', '"']).split(['"', ',', '}']).next().unwrap()
}

fn serve(has_bug: bool) {
    let mut line = String::new();
    while std::io::stdin().read_line(&mut line).unwrap() > 0 {
        let [src, dest, kind, request] =
            ["src", "dest", "type", "msg_id"].map(|it| field(&line, it));
        let id = if has_bug {
            let id = NEXT.load(SeqCst);
            NEXT.store(id + 1, SeqCst);
            id
        } else {
            NEXT.fetch_add(1, SeqCst)
        };
        let extra = if kind == "generate" { format!(r#","id":{id}"#) } else { String::new() };
        println!(
            r#"{{"src":"{dest}","dest":"{src}","body":{{"type":"{kind}_ok","in_reply_to":{request}{extra}}}}}"#
        );
        line.clear();
    }
}

fn main() {
    let has_bug = std::env::var("BUG").is_ok_and(|it| it == "atomic");
    for _ in 0..3 {
        std::thread::spawn(move || serve(has_bug));
    }
    serve(has_bug);
}
