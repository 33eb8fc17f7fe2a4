//! The changes of an operation that are gone before the wait ends: a login code, a count that is
//! reset, or a job in a queue. They are compared late in their life.
//!
//! If that is a minute after the fault, the service has had time to recover, and any difference
//! counts. An earlier one may be work in progress, so it must also be there when the request ends,
//! and that request must have succeeded.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers_data::noise::Noise;
use glomers_data::reading::Data;
use glomers_data::{Deviation, Difference, Gap};

use super::{Examination, Finding, Readings};
use crate::judge::effects::Stop;
use crate::judge::effects::encounter::Answer;
use crate::judge::effects::operation::Step;
use crate::judge::effects::readings::{self, Cut, Wait};

/// The times after the request at which its records may be compared. Those that don't live until
/// the first are work in progress, whose result the usual comparison sees.
const AGES_S: [u64; 4] = [2, 8, 32, 64];
/// A worker has usually done its part at this age.
const WORKED_S: u64 = 8;
/// A record that outlives this is more than a job in a busy queue.
const LASTING: Duration = Duration::from_secs(30);
const RECOVERED: Duration = Duration::from_secs(60);
/// The `state` of Redis adds this to a key, for the record of its expiry.
const EXPIRY: &str = ":expires";

type Tables = BTreeSet<String>;

impl Examination<'_, '_> {
    /// The user may accept the lasting differences of a finding, so it needs the others too.
    pub(super) fn add_short_lived(
        &mut self,
        finding: &mut Finding,
        late: Wait,
    ) -> Result<(), Stop> {
        let short_lived = match self.compare_short_lived(late) {
            Err(Stop::NotJudged(_)) => {
                self.check.gaps.insert(Gap::ShortLife);
                None
            }
            result => result?,
        };
        let Some(Finding { differences, remains, .. }) = short_lived else { return Ok(()) };
        let known = Tables::from_iter(finding.differences.iter().map(|it| it.table.clone()));
        let is_new = |it: &Difference| !known.contains(&it.table);
        finding.differences.extend(differences.into_iter().filter(is_new));
        finding.remains.extend(remains.into_iter().filter(is_new));
        Ok(())
    }

    /// `late` is the wait of the usual comparison.
    pub(super) fn compare_short_lived(&mut self, late: Wait) -> Result<Option<Finding>, Stop> {
        let mut tables = self.vanishing_tables(Wait::None, late, true)?;
        let mut finding = None;
        if self.has_more_requests() {
            tables.extend(self.vanishing_tables(self.at_age(AGES_S[0]), late, false)?);
            finding = self.repeated_step(&tables)?;
        }

        tables.extend(self.vanishing_tables(self.at_age(WORKED_S), late, false)?);
        for (age, alive) in self.lives(&tables, late)? {
            if finding.is_none() {
                finding = self.compare_at(age, alive, &tables, late)?;
            }
        }
        Ok(finding.map(|finding| Finding { wait: late, ..finding }))
    }

    fn at_age(&self, seconds: u64) -> Wait {
        Wait::Until(self.cut_after().at + Duration::from_secs(seconds))
    }

    /// Whether the stores have got more requests than without the fault.
    fn has_more_requests(&self) -> bool {
        let requests = |Cut { run, at, .. }: Cut<'_>| {
            let requests = run.exchanges.iter().map(|exchange| &exchange.request);
            requests.filter(|it| it.at <= at && self.stores.contains(&it.dest)).count()
        };
        requests(self.faulted_cut()) > requests(self.cut_after())
    }

    /// The tables that the operation has changed at some time, and that later lose records or lose
    /// that change. It takes another reading to find those from which it `may_remove` such records.
    fn vanishing_tables(
        &mut self,
        wait: Wait,
        late: Wait,
        may_remove: bool,
    ) -> Result<Tables, Stop> {
        let cuts = [self.cut_before(self.encounter.operation.usual.start), self.cut_after()];
        let shrinking =
            |one: &Data, other: &Data| one.tables_with_lost_records(other, &Tables::new());
        // A transaction may be in the way of these early readings.
        let Some(after) = readings::data(&*self.replay(cuts[1], wait)?) else {
            return Ok(Tables::new());
        };
        let late_after = self.read(cuts[1], late)?;
        let mut tables = shrinking(&after, &late_after);
        // At their cuts, the two runs have had different times for their heartbeats.
        let unsettled = match wait {
            Wait::Until(_) => late_after.changed_tables(&after),
            Wait::None => tables.clone(),
        };
        if unsettled.is_empty() && !may_remove {
            return Ok(tables);
        }
        let Some(before) = readings::data(&*self.replay(cuts[0], wait)?) else {
            return Ok(Tables::new());
        };
        let own = after.changed_tables(&before);
        let maybe_undone = &(&own & &unsettled) - &tables;
        if !maybe_undone.is_empty() {
            tables.extend(&maybe_undone - &late_after.changed_tables(&self.read(cuts[0], late)?));
        }
        if !shrinking(&before, &after).is_empty() {
            tables.extend(shrinking(&before, &self.read(cuts[0], late)?));
        }
        Ok(&tables & &own)
    }

    /// The tables by the last age at which they show the operation.
    fn lives(&mut self, tables: &Tables, late: Wait) -> Result<BTreeMap<u64, Tables>, Stop> {
        let mut last_ages = BTreeMap::new();
        for age in AGES_S.into_iter().filter(|_| !tables.is_empty()) {
            let alive = tables & &self.vanishing_tables(self.at_age(age), late, true)?;
            if alive.is_empty() && age >= WORKED_S {
                break;
            }
            last_ages.extend(alive.into_iter().map(|table| (table, age)));
        }
        let mut lives = BTreeMap::<u64, Tables>::new();
        last_ages
            .into_iter()
            .for_each(|(table, age)| _ = lives.entry(age).or_default().insert(table));
        Ok(lives)
    }

    /// A number that has changed twice when the request ends. No later work undoes that.
    fn repeated_step(&mut self, tables: &Tables) -> Result<Option<Finding>, Stop> {
        if tables.is_empty() {
            return Ok(None);
        }
        let Some(readings) = self.read_tables(Wait::None, tables.clone())? else { return Ok(None) };
        let repeated = |noise: &Noise| {
            let [mut differences, _] = readings.differences(noise);
            differences.retain(|it| (it.deviation, it.counts) == (Deviation::Repeated, None));
            differences
        };
        let mut noise = self.no_noise();
        if repeated(&noise).is_empty() || self.is_right_under_other_seeds(&readings, &mut noise)? {
            return Ok(None);
        }
        let (differences, Readings { step, wait, .. }) = (repeated(&noise), &readings);
        let remains = differences.clone();
        let finding = Finding { step: *step, wait: *wait, is_of_step: true, differences, remains };
        Ok(Some(finding).filter(|it| !it.differences.is_empty()))
    }

    /// Compares some of `all` short-lived tables at their last age.
    fn compare_at(
        &mut self,
        age: u64,
        tables: Tables,
        all: &Tables,
        late: Wait,
    ) -> Result<Option<Finding>, Stop> {
        let expires = |it: &String| it.ends_with(EXPIRY) || all.contains(&format!("{it}{EXPIRY}"));
        let has_expiry = tables.iter().any(expires);
        let is_lasting = has_expiry || Duration::from_secs(age) >= LASTING;
        // A fault after the reply can only meet the work that follows the request.
        let is_late = |attempt: &Step<'_>| attempt.replied_at() >= Some(self.encounter.start);
        let is_promised =
            self.answer != Answer::Failed && self.encounter.attempts().iter().any(is_late);
        if !is_lasting && !is_promised {
            return Ok(None);
        }

        let time = self.cut_after().at + Duration::from_secs(age);
        let readings = match self.faulted_cut().at < time {
            true => self.read_tables(Wait::Until(time), tables.clone())?,
            false => None,
        };
        let Some(readings) = readings else {
            self.check.gaps.extend(is_lasting.then_some(Gap::ShortLife));
            return Ok(None);
        };
        let mut noise = self.no_noise();
        if self.is_right_under_other_seeds(&readings, &mut noise)? {
            // This comparison may have needed no rule, and then has had no self-test.
            self.check.self_test.sees_any |=
                readings.reference(&noise).self_test(&readings.actual).sees_any;
            return Ok(None);
        }
        noise.learn_from_idling(&readings.after, &self.read(self.cut_after(), late)?);
        let Some(mut finding) = self.conclude(&readings, &mut noise)? else { return Ok(None) };
        if self.encounter.operation.is_concurrent() {
            self.check.gaps.insert(Gap::ConcurrentRequests);
            return Ok(None);
        }
        if !self.is_late_repair && self.calm_since() + RECOVERED <= time {
            return Ok(Some(finding));
        }

        let at_end = self.read_tables(Wait::None, tables)?.map(|it| it.differences(&noise));
        let [at_end, _] = at_end.unwrap_or_default();
        let is_early = |it: &Difference| at_end.iter().any(|early| early.name() == it.name());
        finding.differences.retain(|it| is_promised && is_early(it));
        let is_doubtful = is_lasting || !finding.differences.is_empty();

        // A queue may hold a job twice, or in another state, if its worker is idempotent.
        finding.differences.retain(|it| has_expiry || it.deviation == Deviation::Missing);
        if finding.differences.is_empty() {
            self.check.gaps.extend(is_doubtful.then_some(Gap::ShortLife));
            return Ok(None);
        }
        Ok(Some(finding))
    }

    /// `None` if a store can't be read then, under the fault or without it.
    fn read_tables(&mut self, wait: Wait, tables: Tables) -> Result<Option<Readings>, Stop> {
        let actual = readings::data(&*self.faulted_replay(wait)?);
        let Some(actual) = actual.map(|data| self.without_forgetful_stores(data)) else {
            return Ok(None);
        };
        match self.readings(actual, self.encounter.operation.usual.start, wait) {
            Ok(readings) => Ok(Some(Readings { tables: Some(tables), ..readings })),
            Err(Stop::NotJudged(_)) => Ok(None),
            Err(stop) => Err(stop),
        }
    }
}
