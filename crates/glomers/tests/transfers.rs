//! A test with several requests in flight, and one that crashes after an honest error.

use crate::support::{Ended, Sandbox, compile, has_virtual_time};

const CLUSTER: &str = r#"
version = 4

[host.store]
run = "{here}/transfers store"
ready.port = 7000
state = "sh -c 'grep . lines || true'"
faults = ["reset"]

[host.api]
run = "{here}/transfers api"
ready.port = 7000
faults = ["reset"]

[test]
run = "{here}/transfers test"
"#;

/// Sweeps the first seeds of `transfers.c` with these traits.
fn sweep(traits: &str, seeds: u64) -> Option<Ended> {
    let sandbox = has_virtual_time().then(Sandbox::new)?;
    let source = include_str!("nodes/transfers.c");
    sandbox.write("shop.h", include_str!("nodes/shop.h"));
    sandbox.write("transfers.c", format!("#define TRAITS {traits:?}\n{source}"));
    compile(sandbox.path(), "cc -w -o transfers transfers.c");
    sandbox.write("cluster.toml", CLUSTER);
    Some(sandbox.glomers(format!("sweep --concurrency 1 --strategy points --seeds 0..{seeds}")))
}

#[test]
fn each_concurrent_request_takes_effect_once_or_not_at_all() {
    let Some(correct) = sweep("", 3) else { return };
    correct.expect_code(0).expect_said(&["data compared after 3 of 3"]);

    let Some(broken) = sweep("two-writes", 1) else { return };
    broken.expect_code(2).expect_said(&["is half done", "no record in `credit`, not 1"]);
}

#[test]
fn concurrent_requests_whose_order_matters_are_not_called_compared() {
    let Some(ended) = sweep("numbered", 1) else { return };
    ended.expect_code(0).expect_said(&["their order matters", "0 of 1, in part after 1"]);
}

#[test]
fn a_crash_after_a_fault_is_a_finding_unless_it_also_happens_without_one() {
    for (traits, code) in [("segfaults", 2), ("aborts in-child", 2), ("death-test", 0)] {
        let Some(ended) = sweep(traits, 1) else { return };
        ended.expect_code(code).expect_said(&[if code == 0 { "1 interrupted" } else { "crashed" }]);
    }
}
