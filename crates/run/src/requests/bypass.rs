//! Tells the requests of a test's fixtures from those of a library under test.

use std::collections::BTreeSet;

use glomers_plan::PlannedHost;
use glomers_plan::cluster_file::TEST;
use glomers_plan::hosts::role;
use glomers_protocol::NodeId;

use super::{Entry, Exchange};

/// The stores of an *application*: a host that calls another role in order to answer the test. The
/// test's own requests to them only prepare and inspect the data. Empty without an application.
pub fn bypassed_stores(hosts: &[PlannedHost], exchanges: &[Exchange]) -> BTreeSet<NodeId> {
    let roles = |Entry { src, dest, .. }: &Entry| (role(hosts, src), role(hosts, dest));
    let is_call = |request: &&Entry| {
        let (caller, called) = roles(request);
        request.src.as_str() != TEST && caller != called
    };
    let requests = |start: usize| exchanges[start..].iter().map(|exchange| &exchange.request);
    let needs_call = |(index, Exchange { request, arrived_at, reply, .. }): (usize, &Exchange)| {
        let Some((start, reply)) = arrived_at.zip(*reply) else { return false };
        let mut calls = requests(index).take_while(|call| call.at < reply.sent_at).filter(is_call);
        request.src.as_str() == TEST
            && calls.any(|call| call.src == request.dest && call.at >= start)
    };
    if !exchanges.iter().enumerate().any(needs_call) {
        return BTreeSet::new();
    }
    let (callers, called): (BTreeSet<_>, BTreeSet<_>) =
        requests(0).filter(is_call).map(roles).unzip();
    let stores = &called - &callers;
    hosts.iter().filter(|host| stores.contains(&*host.role)).map(|host| host.name.clone()).collect()
}
