//! The workloads: what clients ask nodes to do, and how the answers are checked.
//!
//! A workload of your own fits in one file. This one asks nodes for tickets, and checks that they
//! are unique:
//!
//! ```
//! use glomers_workbench::{Simulation, workloads::prelude::*};
//!
//! pub static TICKETS: Definition = Definition {
//!     name: "tickets",
//!     doc: "Every request gets a ticket, and no two tickets are equal.",
//!     rpcs: &[&TAKE],
//!     build: |_| Workload::new(repeat(|_| ("generate".into(), Value::Nil)), Visitor),
//!     settings: &[],
//!     checker: registry::named("unique-ids"),
//!     keys: Keys::None,
//! };
//!
//! const TAKE: Rpc = Rpc {
//!     name: "take",
//!     doc: "Asks for a ticket.",
//!     request: &[],
//!     reply_name: "take_ok",
//!     reply: &[Field { name: "ticket", shape: Shape::Integer }],
//! };
//!
//! struct Visitor;
//!
//! impl Client for Visitor {
//!     fn invoke(&self, connection: Connection, operation: Operation) -> Completion {
//!         Box::pin(async move {
//!             let reply = connection.call(&TAKE, &fields([]), DEFAULT_TIMEOUT).await;
//!             complete(
//!                 operation,
//!                 reply.map(|mut body| body.remove("ticket").unwrap_or_default()),
//!                 false,
//!             )
//!         })
//!     }
//! }
//!
//! # use glomers_node::{Node, Router, RpcError, messages};
//! # messages! { "take" struct Take {} => "take_ok" struct Taken { ticket: u64 }; }
//! # struct Booth { node: Node, taken: std::cell::Cell<u64> }
//! # impl Booth {
//! #     fn router(node: Node) -> Router<Self> {
//! #         Router::new(Self { node, taken: 0.into() }).on(Self::take)
//! #     }
//! #     async fn take(&self, _: Take) -> Result<Taken, RpcError> {
//! #         self.taken.set(self.taken.get() + 1);
//! #         Ok(Taken { ticket: self.taken.get() })
//! #     }
//! # }
//! // Each node counts by itself, so two of them return the same ticket.
//! Simulation::of(&TICKETS).node_count(1).run(Booth::router).assert_valid();
//! Simulation::of(&TICKETS)
//!     .node_count(2)
//!     .run(Booth::router)
//!     .assert_invalid("duplicated");
//! ```

pub use glomers_workloads::*;
