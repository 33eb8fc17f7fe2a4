//! Which marked calls are operations of the test.

use std::collections::BTreeSet;

use glomers_plan::cluster_file::TEST;
use glomers_protocol::NodeId;
use glomers_wire::mark::{CallEnd, Mark};

use super::{Entry, Exchange, MIN_WAIT};

impl Entry {
    /// Whether it is the mark of a call from test code into the project.
    pub fn is_call(&self) -> bool {
        self.content.mark == Some(Mark::Call)
    }
}

/// Removes the marks of the calls that are no operations. Their requests stay.
pub(super) fn keep_operations(entries: &mut Vec<Entry>, exchanges: &mut Vec<Exchange>) {
    let callers = exchanges.iter().map(|it| &it.request.src).filter(|it| it.as_str() != TEST);
    let callers = BTreeSet::from_iter(callers.map(NodeId::as_str));
    let calls = (0..exchanges.len()).filter(|&index| exchanges[index].request.is_call());
    let others = calls.filter(|&index| !is_operation(exchanges, index, &callers));
    let others = BTreeSet::from_iter(others.map(|index| exchanges[index].request.exchange_key()));

    let is_kept = |entry: &Entry| !(entry.is_call() && others.contains(&entry.exchange_key()));
    entries.retain(is_kept);
    exchanges.retain(|exchange| is_kept(&exchange.request));
}

/// `callers` are the other hosts that send requests.
fn is_operation(all: &[Exchange], index: usize, callers: &BTreeSet<&str>) -> bool {
    let Exchange { request: call, reply: Some(reply), call_end, .. } = &all[index] else {
        return false;
    };
    let during = all[index + 1..].iter().map(|it| &it.request);
    let during = during.take_while(|it| it.at < reply.sent_at).filter(|it| it.src == call.src);

    // The test has gone on meanwhile, as it does after it has started a worker's loop.
    let is_background = during.clone().any(|it| it.is_call() && it.at >= call.at + MIN_WAIT);
    // The requests of a client of the application are operations themselves.
    let mut requests = during.filter(|it| it.dest != call.src).peekable();
    let is_client =
        requests.peek().is_some() && requests.all(|it| callers.contains(it.dest.as_str()));
    // A handler in test code has made the call, while the test waits for its own port.
    let previous =
        all[..index].iter().rfind(|it| it.request.dest == call.src && !it.request.is_call());
    let is_nested = previous.is_some_and(|it| {
        it.request.src == call.src && it.reply.is_some_and(|outer| reply.sent_at <= outer.sent_at)
    });
    !(is_background || is_client || is_nested || *call_end == Some(CallEnd::Detached))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::requests::samples::{call, request};

    fn to(dest: &str, name: &str, second: u64) -> Exchange {
        let mut exchange = request(name, second);
        exchange.request.dest = dest.into();
        exchange
    }

    fn operations(mut all: Vec<Exchange>) -> Vec<String> {
        keep_operations(&mut Vec::new(), &mut all);
        all.into_iter().filter(|it| it.request.is_call()).map(|it| it.request.name).collect()
    }

    #[test]
    fn a_call_that_the_test_does_not_wait_for_is_no_operation() {
        let detached = Exchange { call_end: Some(CallEnd::Detached), ..call("start()", 3..4) };
        let endless = Exchange { reply: None, ..call("serve()", 8..9) };
        let all = vec![call("run()", 0..7), call("pay()", 1..2), detached, endless];
        assert_eq!(operations(all), ["pay()"]);
    }

    #[test]
    fn a_call_that_only_asks_the_application_is_no_operation() {
        let mut query = request("SELECT", 2);
        query.request.src = "api".into();
        let all = vec![
            call("order()", 0..3),
            to("api", "POST", 1),
            query,
            call("pay()", 4..7),
            to("api", "POST", 5),
            request("INCR", 6),
        ];
        assert_eq!(operations(all), ["pay()"]);
    }

    #[test]
    fn a_call_of_a_handler_is_no_operation() {
        let mut outer = call("POST", 0..3);
        outer.request.content.mark = None;
        assert_eq!(operations(vec![outer, call("pay()", 1..2), call("get()", 4..5)]), ["get()"]);
    }
}
