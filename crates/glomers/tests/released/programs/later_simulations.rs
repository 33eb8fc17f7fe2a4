//! Simulations and workloads over the documented API of 4ed5946.

mod simulations {
    use std::cell::RefCell;
    use std::time::Duration;

    use glomers_node::{Node, Router, RpcError, messages};
    use glomers_workbench::exhaustive::Bounds;
    use glomers_workbench::plan::{KillStorage, Schedule};
    use glomers_workbench::{
        AvailabilityGoal, LatencyDistribution, LinkOrder, Mode, Outcome, Simulation, Validity,
        nemeses, seeds,
    };

    messages! {
        "echo" struct Echo { echo: String } => "echo_ok" struct EchoOk { echo: String };
        "add" struct Add { element: u64 } => "add_ok" struct AddOk {};
        "read" struct Read {} => "read_ok" struct ReadOk { value: Vec<u64> };
        "tell" struct Tell { elements: Vec<u64> };
    }

    /// Echoes, and keeps a set that is told to the others now and then. It forgets all when it is
    /// killed, unless it has a disk.
    struct Server {
        node: Node,
        elements: std::rc::Rc<RefCell<Vec<u64>>>,
        has_disk: bool,
    }

    impl Server {
        fn new(node: Node, has_disk: bool) -> Router<Self> {
            let kept =
                if has_disk { node.storage().read_lines("elements").unwrap() } else { Vec::new() };
            let elements = std::rc::Rc::new(RefCell::new(kept));
            let (own, teller) = (elements.clone(), node.clone());
            node.spawn(async move {
                loop {
                    teller.sleep(Duration::from_millis(100)).await;
                    for peer in teller.peers() {
                        teller.send(peer, &Tell { elements: own.borrow().clone() });
                    }
                }
            });
            Router::new(Self { node, elements, has_disk })
                .on(Self::echo)
                .on(Self::add)
                .on(Self::read)
                .on_notice(Self::tell)
        }

        fn forgetful(node: Node) -> Router<Self> {
            Self::new(node, false)
        }

        fn lasting(node: Node) -> Router<Self> {
            Self::new(node, true)
        }

        async fn echo(&self, request: Echo) -> Result<EchoOk, RpcError> {
            Ok(EchoOk { echo: request.echo })
        }

        fn learn(&self, elements: &[u64]) {
            let new: Vec<u64> = elements
                .iter()
                .copied()
                .filter(|element| !self.elements.borrow().contains(element))
                .collect();
            if self.has_disk && !new.is_empty() {
                self.node.storage().append_lines("elements", &new).unwrap();
                self.node.storage().sync().unwrap();
            }
            self.elements.borrow_mut().extend(new);
        }

        async fn add(&self, request: Add) -> Result<AddOk, RpcError> {
            self.learn(&[request.element]);
            Ok(AddOk {})
        }

        async fn read(&self, _: Read) -> Result<ReadOk, RpcError> {
            Ok(ReadOk { value: self.elements.borrow().clone() })
        }

        async fn tell(&self, _: glomers_node::NodeId, tell: Tell) {
            self.learn(&tell.elements);
        }
    }

    fn set() -> Simulation {
        Simulation::new("g-set")
            .node_count(3)
            .concurrency(3)
            .rate_hz(10.0)
            .time_limit(Duration::from_secs(5))
            .recovery_time(Duration::from_secs(1))
    }

    #[test]
    fn a_node_has_these_tests() {
        let echo = Simulation::new("echo")
            .node_count(3)
            .concurrency(6)
            .rate_hz(20.0)
            .time_limit(Duration::from_secs(3))
            .latency(10.0, LatencyDistribution::Exponential)
            .nemesis(&["partition", "loss"], Duration::from_secs(1))
            .setting("nemesis-loss-probability", "0.1")
            .nemesis_delay(Duration::from_millis(100))
            .availability(AvailabilityGoal::Total)
            .expect("net.servers.msgs-per-op<1000")
            .fail_fast()
            .mode(Mode::Strict)
            .seed(7);
        let outcome: Outcome = echo.assert_deterministic(Server::forgetful);
        outcome.assert_valid();
        assert!(outcome.figure("net.all.msgs-per-op").is_some_and(|figure| figure > 2.0));
        assert!(
            outcome.history_edn().starts_with("{:index 0")
                && outcome.faults.contains("cut")
                && outcome.trail().is_none()
        );
        assert_eq!((outcome.validity, outcome.seed), (Validity::Valid, 7));

        assert!(
            nemeses::names().any(|name| name == "membership") && nemeses::all().contains(&"kill")
        );
        let mild = ["partition", "duplication", "reordering", "slow"];
        for outcome in set()
            .nemesis(&mild, Duration::from_secs(1))
            .links(LinkOrder::Ordered)
            .schedule(Schedule::Random)
            .sweep(seeds(3), Server::lasting)
        {
            outcome.assert_valid();
        }
        let kills = set()
            .rate_hz(30.0)
            .time_limit(Duration::from_secs(20))
            .nemesis(&["kill"], Duration::from_secs(3));
        kills.kill_storage(KillStorage::Torn).run(Server::lasting).assert_valid();

        // What forgets is found, repeated from its text, made smaller and explained.
        let script = "at 1s for 500ms kill all\nwhen n1 sends tell 3 times, after 10ms for 100ms \
            cut n1 from n2";
        let lost = set().nemesis_script(script).run(Server::forgetful);
        lost.assert_invalid("is lost");
        let again = Simulation::replay(&lost.replay.to_string()).run(Server::forgetful);
        assert_eq!(
            (again.validity, again.failure.clone()),
            (Validity::Invalid, lost.failure.clone())
        );
        let shrunk = set().nemesis_script(script).shrink(Server::forgetful).expect("it is invalid");
        assert!(shrunk.after.operations <= 2 && shrunk.is_minimal, "{:?}", shrunk.after);
        let moment = Simulation::replay(&shrunk.replay.to_string())
            .when_inevitable(Server::forgetful)
            .expect("it is invalid");
        assert!(moment.turning_point().is_some() && !moment.points().is_empty());

        let report =
            set().nemesis(&["partition"], Duration::from_secs(1)).swarm(0..4, Server::lasting);
        report.assert_none_invalid();
        assert_eq!(report.results().len(), 4);
        Simulation::under_stress("echo", &["partition"])
            .time_limit(Duration::from_secs(2))
            .run(Server::forgetful)
            .assert_valid();

        let few = Simulation::new("echo")
            .node_count(1)
            .concurrency(2)
            .rate_hz(20.0)
            .time_limit(Duration::from_millis(100));
        let orders = few.all_orders(Bounds::default(), Server::forgetful);
        assert!(orders.are_all && orders.failures.is_empty(), "{orders}");
    }
}

mod own_workload {
    use glomers_node::{Node, Router, RpcError, messages};
    use glomers_workbench::Simulation;
    use glomers_workbench::workloads::prelude::*;

    static TICKETS: Definition = Definition {
        name: "tickets",
        doc: "Whoever asks for a ticket gets one, and no two tickets are equal.",
        rpcs: &[&TAKE],
        build: |plan| {
            assert!(plan.settings.count(&WINDOWS) > 0);
            Workload::new(repeat(|_| ("generate".into(), Value::Nil)), Visitor)
        },
        settings: &[&WINDOWS],
        checker: registry::named("unique-ids"),
        keys: Keys::None,
    };

    const WINDOWS: Setting = Setting {
        name: "windows",
        doc: "How many windows are open",
        default: "2",
        kind: SettingKind::Count,
    };

    const TAKE: Rpc = Rpc {
        name: "take",
        doc: "Asks for a ticket.",
        request: &[],
        reply_name: "take_ok",
        reply: &[Field { name: "ticket", shape: Shape::Integer }],
    };

    struct Visitor;

    impl Client for Visitor {
        fn invoke(&self, connection: Connection, operation: Operation) -> Completion {
            Box::pin(async move {
                let reply = connection.call(&TAKE, &fields([]), DEFAULT_TIMEOUT).await;
                complete(
                    operation,
                    reply.map(|mut body| body.remove("ticket").unwrap_or_default()),
                    false,
                )
            })
        }
    }

    const FILE: &str = r#"
    name = "numbers"
    checker = "unique-ids"
    [operations.generate]
    request = { type = "take" }
    ok = { type = "take_ok", ticket = "$value" }
    "#;

    messages! { "take" struct Take {} => "take_ok" struct Taken { ticket: u64 }; }

    struct Booth {
        taken: std::cell::Cell<u64>,
    }

    impl Booth {
        fn router(_: Node) -> Router<Self> {
            Router::new(Self { taken: 0.into() }).on(Self::take)
        }

        async fn take(&self, _: Take) -> Result<Taken, RpcError> {
            self.taken.set(self.taken.get() + 1);
            Ok(Taken { ticket: self.taken.get() })
        }
    }

    #[test]
    fn a_workload_may_be_in_rust_or_in_a_file() {
        for simulation in
            [Simulation::of(&TICKETS).setting("windows", "3"), Simulation::of_file(FILE)]
        {
            simulation.clone().node_count(1).run(Booth::router).assert_valid();
            simulation.node_count(2).run(Booth::router).assert_invalid("The id 1 was given to");
        }
    }
}
