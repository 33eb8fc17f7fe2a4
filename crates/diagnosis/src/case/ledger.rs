//! The adds that a counter's read should have reflected.

use glomers_check::OperationKind;
use glomers_protocol::NodeId;

use crate::recording::{Recording, Transfer};

/// A read of a counter that differs from the sum of the acknowledged adds.
pub(crate) struct Ledger<'a> {
    pub(crate) read: &'a Transfer,
    /// The sequence number of the read's reply.
    pub(crate) end: u64,
    pub(crate) returned: i128,
    /// The adds that were acknowledged before the read began.
    pub(crate) adds: Vec<Add<'a>>,
    /// How many other adds may have taken effect.
    pub(crate) uncertain: u64,
    pub(crate) has_subtraction: bool,
}

/// An acknowledged add.
pub(crate) struct Add<'a> {
    pub(crate) request: &'a Transfer,
    pub(crate) amount: i128,
}

impl<'a> Ledger<'a> {
    pub(super) fn new(run: &'a Recording, read: &'a Transfer) -> Option<Self> {
        let reply = run.acknowledgment(read).filter(|_| read.kind() == Some("read"))?;
        let (end, returned) = (reply.sequence(), reply.field("value")?.as_i64()?.into());
        let mut ledger =
            Self { read, end, returned, adds: Vec::new(), uncertain: 0, has_subtraction: false };
        for request in run.client_requests().take_while(|request| request.sequence() < end) {
            let Some(amount) = request.field("delta").and_then(|delta| delta.as_i64()) else {
                continue;
            };
            let call = run.call_of(request)?;
            ledger.has_subtraction |= amount < 0;
            match call.outcome() {
                Some(OperationKind::Ok) if call.ends_before(read.sequence()) => {
                    ledger.adds.push(Add { request, amount: amount.into() });
                }
                Some(OperationKind::Fail) => {}
                _ => ledger.uncertain += 1,
            }
        }
        (!ledger.adds.is_empty() && returned != ledger.sum(None)).then_some(ledger)
    }

    pub(crate) fn reader(&self) -> &'a NodeId {
        &self.read.dest
    }

    /// The sum of the adds that one node acknowledged, or all nodes.
    pub(crate) fn sum(&self, node: Option<&NodeId>) -> i128 {
        let adds = self.adds.iter().filter(|add| node.is_none_or(|node| add.request.dest == *node));
        adds.map(|add| add.amount).sum()
    }

    /// By how much the read is too high. `None` if uncertain adds make that unknown.
    pub(crate) fn excess(&self) -> Option<i128> {
        (self.uncertain == 0).then(|| self.returned - self.sum(None))
    }

    /// Whether missing adds could explain the read.
    pub(crate) fn may_lack_adds(&self) -> bool {
        self.has_subtraction || self.returned < self.sum(None)
    }
}
