//! Whether a run has tested enough to count.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use glomers_check::Mode;
use glomers_node::{ErrorCode, Router, RpcError, messages};
use glomers_plan::{FaultScript, Plan, numbered_nodes};
use glomers_run::CheckedPlan;
use glomers_run::cluster::Hosting;
use glomers_search::executor::{Executor, Job};
use glomers_verdict::Sufficiency;

messages! {
    "read" struct Read { key: u64 } => "read_ok" struct ReadOk { value: u64 };
    "write" struct Write { key: u64, value: u64 } => "write_ok" struct WriteOk {};
    "cas" struct Cas {} => "cas_ok" struct CasOk {};
}

/// A store that refuses every `cas`, and everything else after its first ten requests.
#[derive(Default)]
struct Flaky {
    registers: RefCell<BTreeMap<u64, u64>>,
    served: Cell<u32>,
}

impl Flaky {
    fn refusal() -> RpcError {
        RpcError::new(ErrorCode::TEMPORARILY_UNAVAILABLE, "not the leader")
    }

    fn admit(&self) -> Result<(), RpcError> {
        if self.served.replace(self.served.get() + 1) < 10 { Ok(()) } else { Err(Self::refusal()) }
    }

    async fn read(&self, request: Read) -> Result<ReadOk, RpcError> {
        self.admit()?;
        let value = self.registers.borrow().get(&request.key).copied();
        let missing = || RpcError::new(ErrorCode::KEY_DOES_NOT_EXIST, "no such key");
        value.map(|value| ReadOk { value }).ok_or_else(missing)
    }

    async fn write(&self, request: Write) -> Result<WriteOk, RpcError> {
        self.admit()?;
        self.registers.borrow_mut().insert(request.key, request.value);
        Ok(WriteOk {})
    }

    async fn cas(&self, _: Cas) -> Result<CasOk, RpcError> {
        Err(Self::refusal())
    }
}

#[test]
fn a_function_that_never_succeeds_is_excused_only_by_faults() {
    let is_excused = |script: Option<&str>| {
        let nodes = || {
            Hosting::in_process(|_| {
                Router::new(Flaky::default()).on(Flaky::read).on(Flaky::write).on(Flaky::cas)
            })
        };
        let mut plan = Plan::new("lin-kv", 1);
        plan.nodes = numbered_nodes(1);
        plan.concurrency = 2;
        plan.rate_hz = 20.0;
        plan.time_limit = Duration::from_secs(5);
        plan.nemesis_script = script.map(FaultScript::from_text);
        let plan = CheckedPlan::new(plan).unwrap();
        let run = Executor::new(&nodes, Mode::default()).run(Job::new(&plan)).unwrap();
        assert!(run.conclusion.sentence.contains("`cas`"), "{}", run.conclusion.sentence);
        assert!(!run.conclusion.is_inconclusive(), "the run has too few operations");
        run.conclusion.sufficiency == Sufficiency::StarvedByFaults
    };
    assert!(is_excused(Some("at 1s for 100ms pause n0")));
    assert!(!is_excused(None));
}
