//! A simulated test in every order in which its messages can arrive.

use glomers_node::{Node, Router};
use glomers_search::executor::Executor;
use glomers_search::exhaustive::{self, Bounds, Orders};

use super::{Simulation, in_process, or_panic};

impl Simulation {
    /// Runs the test in every order in which its messages can arrive; see [`exhaustive`]. The seed
    /// generates the operations, but they all begin at once. Use a few operations on a few nodes:
    /// the number of orders grows faster than exponentially with both.
    ///
    /// ```
    /// use std::time::Duration;
    /// use glomers_workbench::{Simulation, search::exhaustive::Bounds};
    /// # use glomers_node::{Node, RawValue, Router, RpcError, messages};
    /// # messages! {
    /// #     "echo" struct Echo { echo: Box<RawValue> }
    /// #         => "echo_ok" struct EchoOk { echo: Box<RawValue> };
    /// # }
    /// # struct EchoServer;
    /// # impl EchoServer {
    /// #     fn router(_: Node) -> Router<Self> { Router::new(Self).on(Self::echo) }
    /// #     async fn echo(&self, request: Echo) -> Result<EchoOk, RpcError> {
    /// #         Ok(EchoOk { echo: request.echo })
    /// #     }
    /// # }
    ///
    /// let simulation = Simulation::new("echo")
    ///     .node_count(1)
    ///     .concurrency(2)
    ///     .rate_hz(20.0)
    ///     .time_limit(Duration::from_millis(100));
    /// let orders = simulation.all_orders(Bounds::default(), EchoServer::router);
    /// assert!(orders.are_all && orders.failures.is_empty(), "{orders}");
    /// ```
    ///
    /// # Panics
    /// If the test is misconfigured, as with [`Simulation::run`].
    #[track_caller]
    pub fn all_orders<S: 'static>(
        &self,
        bounds: Bounds,
        start: impl Fn(Node) -> Router<S> + Clone + 'static,
    ) -> Orders {
        let (plan, nodes) = (self.checked_plan(), in_process(start));
        let executor = Executor::new(&nodes, self.mode);
        or_panic(exhaustive::explore(&executor, &plan, bounds, &mut |_| {}))
    }
}
