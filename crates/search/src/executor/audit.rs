//! Repeats runs from a boot, to check that a [cache](glomers_world::cache) has not changed them.

use glomers_run::account::Account;
use glomers_verdict::Conclusion;
use glomers_world::cache::Ledger;

use super::{ExecuteError, Executor, Finished, Job};

/// Of the runs that a cache has shortened, these are repeated, and then one in every `INTERVAL`.
const EARLY_SAMPLES: [u64; 2] = [16, 64];
const INTERVAL: u64 = 256;

pub(super) fn is_sampled(number: u64) -> bool {
    EARLY_SAMPLES.contains(&number) || number.is_multiple_of(INTERVAL)
}

impl Executor<'_> {
    /// Runs a job from a boot. Its plan has had the conclusion `cached`, maybe with a cache.
    ///
    /// # Errors
    /// As [`run`](Self::run). If the two runs differ, the caches of `ledger` are spoiled.
    pub fn audit(
        &self,
        job: Job<'_>,
        cached: &Conclusion,
        ledger: &Ledger,
    ) -> Result<Finished, ExecuteError> {
        let booted = self.run_from_boot(job)?;
        let Conclusion { trace_hash, facts, .. } = &booted.conclusion;
        ledger.count_audit();
        if *trace_hash != cached.trace_hash
            || repeatable(&facts.account) != repeatable(&cached.facts.account)
        {
            ledger.spoil("a run has differed from its repetition from a boot".to_owned());
        }
        check(ledger).map(|()| booted)
    }
}

pub(super) fn check(ledger: &Ledger) -> Result<(), ExecuteError> {
    if ledger.is_spoiled() { Err(ExecuteError::SpoiledCache) } else { Ok(()) }
}

/// Each run has its logs in another directory. Its work counts traps, a few of which depend on when
/// the kernel reuses the number of a file.
fn repeatable(account: &Account) -> Account {
    Account { logs: Vec::new(), work: 0, ..account.clone() }
}
