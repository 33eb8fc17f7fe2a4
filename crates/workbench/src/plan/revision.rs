//! What each revision of a plan has changed.
//!
//! A stored plan keeps its revision, so that it replays exactly. A change that would alter a stored
//! replay therefore gets a [`Behavior`] with a new revision, and the old code stays for the plans
//! that lack it. No other module compares a revision with a number.

use super::Plan;

/// The revision of new plans.
pub(super) const LATEST: u32 = 8;

/// A behavior that plans have from a certain revision on.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Behavior {
    since: u32,
}

impl Behavior {
    /// Nodes start one after another, and requests to a restarted node wait for its `init`.
    pub(crate) const STAGGERED_STARTS: Self = Self::since(1);
    /// The default message limit scales with the cluster, instead of being 300,000.
    pub(crate) const SCALED_MESSAGE_LIMIT: Self = Self::since(1);
    /// `g-set` marks its final reads, so that each of them is checked.
    pub(crate) const MARKED_FINAL_READS: Self = Self::since(1);
    /// The clients of `kafka` poll at the end even if no offset is known.
    pub(crate) const UNCONDITIONAL_FINAL_POLLS: Self = Self::since(1);

    /// Each program has a private machine, on which syncs take time, and the first polls after a
    /// timeout don't.
    pub(crate) const PRIVATE_MACHINES: Self = Self::since(2);

    /// The plan was recorded after virtual time was corrected to match Linux. This is only a
    /// marker, since the corrections apply to all plans.
    pub(crate) const CORRECTED_VIRTUAL_TIME: Self = Self::since(3);

    /// A random reset or pause may wait for a reply.
    pub(crate) const AIMED_RESETS_AND_PAUSES: Self = Self::since(4);
    /// The adversary takes its tactic from the plan, instead of choosing one of four at random. Its
    /// interruptions come in series, and spare a majority.
    pub(crate) const PLANNED_TACTICS: Self = Self::since(4);
    /// The adversary counts a message as a follow-up only after a reply to the previous one.
    pub(crate) const CHAINED_FOLLOW_UPS: Self = Self::since(4);
    /// `fail_fast` also checks prefixes of the history.
    pub(crate) const PREFIX_CHECKS: Self = Self::since(4);
    /// `fail_fast` ends the run just after the instant of the violation, instead of within it.
    pub(crate) const DEFERRED_FAIL_FAST: Self = Self::since(4);
    /// The clients of `kafka` pause before they retry a final operation.
    pub(crate) const PAUSED_FINAL_RETRIES: Self = Self::since(4);
    /// An aimed or contended load of `lin-kv` favors one key, and also reads retired keys.
    pub(crate) const SKEWED_KEYS: Self = Self::since(4);

    /// A kill also holds down a host that is waiting for its restart.
    pub(crate) const KILLS_CANCEL_RESTARTS: Self = Self::since(5);
    /// A random kill may wait for a system call.
    pub(crate) const KILLS_AT_CALLS: Self = Self::since(5);
    /// The history of a reset lists the test and the clients too.
    pub(crate) const RESETS_LIST_ALL_HOSTS: Self = Self::since(5);
    /// Faults heal one by one at the time limit, as they do in a replay.
    pub(crate) const ORDERED_HEALING: Self = Self::since(5);
    /// The final operations have their own random stream, so they are the same in a replay.
    pub(crate) const FINAL_RANDOM_STREAM: Self = Self::since(5);
    /// The period of `liveness` also ends the faults of a script.
    pub(crate) const LIVENESS_ENDS_SCRIPT: Self = Self::since(5);
    /// The adversary may slow links gradually.
    pub(crate) const CONGESTION: Self = Self::since(5);
    /// If the nodes use only sockets, the adversary confirms a failover with a client's write.
    pub(crate) const CONFIRMED_FAILOVERS: Self = Self::since(5);
    /// A quiet end of `lin-kv` reads every key.
    pub(crate) const QUIET_END_READS: Self = Self::since(5);
    /// A test program can reach the servers at `localhost`.
    pub(crate) const FORWARDED_LOCALHOST: Self = Self::since(5);
    /// The history records what happened to the requests of a test program.
    pub(crate) const TEST_EVIDENCE: Self = Self::since(5);
    /// If a test program is allowed to fail, the completion of its check is marked so too.
    pub(crate) const CHECK_ALLOWED_TO_FAIL: Self = Self::since(5);
    /// The plan was recorded after power failures began to keep changes of names in their order.
    /// This is only a marker, since that correction applies to all plans.
    pub(crate) const CORRECTED_POWER_FAILURES: Self = Self::since(5);
    /// The plan was recorded by a version that follows a challenge's run with a search. This is
    /// only a marker.
    pub(crate) const CHALLENGE_SEARCHES: Self = Self::since(5);

    /// Successive reads of a fine clock differ, Python finds all its bytecode, a long wait holds
    /// its files open, and the credentials of a cluster file are masked in all output.
    pub(crate) const REFINED_PROGRAMS: Self = Self::since(6);
    /// A host that keeps crashing during a planned outage restarts less and less often.
    pub(crate) const RESTART_BACKOFF: Self = Self::since(6);
    /// If the load waits for recoveries, an operator command waits until the cluster serves.
    pub(crate) const COMMANDS_AWAIT_SERVICE: Self = Self::since(6);
    /// A long tail of latencies ends before the final operations.
    pub(crate) const BOUNDED_FINAL_LATENCY: Self = Self::since(6);
    /// With stalls, every other seed of a contended `kafka` load has short-lived keys.
    pub(crate) const SHORT_LIVED_KAFKA_KEYS: Self = Self::since(6);
    /// The launcher reports the cases of a test program, which is judged case by case.
    pub(crate) const TEST_CASES: Self = Self::since(6);

    /// Each read of the time-stamp counter advances it.
    pub(crate) const TICKING_COUNTER: Self = Self::since(7);
    /// A Java thread waits while its hot code is compiled.
    pub(crate) const AWAITED_JAVA_COMPILER: Self = Self::since(7);
    /// A wait on a volume ends when another host acts.
    pub(crate) const WATCHED_VOLUMES: Self = Self::since(7);
    /// On a cluster's hosts, the project's files have virtual times.
    pub(crate) const VIRTUAL_CHECKOUT_TIME: Self = Self::since(7);
    /// The launcher of servers with a client always listens for a clean stop, so that a replay
    /// without one is the same run.
    pub(crate) const STOPPABLE_SERVERS: Self = Self::since(7);
    /// The disk of a node can fail before the node has answered `init`.
    pub(crate) const DISK_ERRORS_AT_START: Self = Self::since(7);

    /// The launcher of every server listens for a clean stop, so that a run with a deploy equals
    /// the run without it until then.
    pub(crate) const ALWAYS_STOPPABLE: Self = Self::since(8);
    /// The world carries the TCP connections of a test to an application on its own host.
    pub(crate) const EXPOSED_LOOPBACK: Self = Self::since(8);
    /// Beside a test, a server is restarted if it exits during a start that a fault has disturbed.
    pub(crate) const RETRIED_STARTS: Self = Self::since(8);
    /// A known protocol decides where its requests and replies end, and which replies are errors.
    /// Before, each write of a client was a request, and the server's next write was its reply.
    pub(crate) const FRAMED_REQUESTS: Self = Self::since(8);
    /// A history lists the failures of a test without their reasons, which are facts of the run.
    pub(crate) const RULINGS_AS_FACTS: Self = Self::since(8);
    /// A test that fails without faults has the obstacles of all hosts in the history.
    pub(crate) const OBSTACLES: Self = Self::since(8);
    /// A node is killed for a spin only if the spin has lasted for a request's whole wait.
    pub(crate) const WHOLE_WAIT_SPINS: Self = Self::since(8);
    /// The default message limit also ends a run in which messages multiply.
    pub(crate) const LIMITED_COPIES: Self = Self::since(8);
    /// In challenge 5, `seq-kv` is current once the load has ended, and the history has the offsets
    /// that nodes listed before.
    pub(crate) const STALE_COMMITS: Self = Self::since(8);
    /// If the client of a cluster file gives up on a request, its error is no reply of the server.
    pub(crate) const CLIENT_TIMEOUTS: Self = Self::since(8);
    /// Nodes are down only if requests still fail near the end of the recovery time.
    pub(crate) const FULL_RECOVERY_TIME: Self = Self::since(8);
    /// Time passes ever faster for a thread that keeps polling after a timeout.
    pub(crate) const GROWING_OVERTIME: Self = Self::since(8);

    const fn since(revision: u32) -> Self {
        assert!(revision <= LATEST, "new plans must have every behavior");
        Self { since: revision }
    }

    /// Whether the plans of this revision have the behavior.
    pub(crate) fn is_in(self, revision: u32) -> bool {
        revision >= self.since
    }
}

impl Plan {
    /// Whether the plan's revision has a behavior.
    pub(crate) fn has(&self, behavior: Behavior) -> bool {
        behavior.is_in(self.revision)
    }

    /// The latest revision that differs from the plan's own only in markers.
    pub(crate) fn latest_equivalent_revision(&self) -> u32 {
        match self.revision {
            2 => 3,
            revision => revision,
        }
    }
}
