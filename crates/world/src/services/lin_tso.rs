//! `lin-tso`: a timestamp oracle.

use std::cell::Cell;

use glomers_node::sans_io::NodeCore;
use glomers_node::services::{Ts, TsOk};
use glomers_node::{Router, RpcError};

use super::Definition;

pub(crate) const DEFINITION: Definition = Definition {
    name: "lin-tso",
    doc: "a linearizable timestamp oracle: returns 0, 1, 2, …, one per request",
    build: |options, id| {
        NodeCore::started(options, id, Vec::new(), |_| {
            Router::new(LinTso::default()).on(LinTso::ts)
        })
    },
};

#[derive(Default)]
struct LinTso {
    next: Cell<u64>,
}

impl LinTso {
    async fn ts(&self, _: Ts) -> Result<TsOk, RpcError> {
        let ts = self.next.get();
        self.next.set(ts + 1);
        Ok(TsOk { ts })
    }
}
