//! Chooses the sites of a search, among those that threads have reached in this run.
//!
//! Sites are sampled by their position in the code, and not by how often they are executed, as in
//! DataCollider (Erickson et al., OSDI 2010). A busy site is reached at once, and a rare one stays
//! armed until its time comes, so both get about the same number of stalls.

use std::collections::{BTreeMap, BTreeSet};

use super::arms::{Arms, Sample};
use crate::linux::kernel::Id;
use crate::linux::kernel::arch::{Access, Control, DEBUG_REGISTERS, Outline};
use crate::linux::kernel::code::Origin;
use crate::linux::models::rng::{Rng, Stream};
use crate::stalls::{Point, Search, Site};

/// The least time between two samples, and between two stalls.
const INTERVAL_NS: u64 = 1_000_000;
const SITES_PER_SAMPLE: usize = 2;
const MAX_ARMS: usize = 256;
/// The highest hit of a call or of generated code that is a site, and that of other code.
const MAX_COUNTED_HIT: u32 = 16;
const MAX_GUESSED_HIT: usize = 5;
const MAX_CALLS: usize = 1000;
/// A search for effects arms another call once this many have passed without a stall.
const CALLS_PER_SAMPLE: u32 = 24;
/// A site is rare if it was not reached during this many other stalls.
const RARE_AFTER_STALLS: u64 = 3;
/// Go has four processors, and each stalled thread holds one.
const MAX_CONCURRENT: usize = 2;
/// One in this many of the program's own sites stalls the first thread that reaches it. Code that
/// initializes something on its first use runs only once.
const SITES_PER_FIRST_USE: usize = 24;
/// A JIT compiler replaces code, so only this many of its latest sites are sampled.
const LATEST_GENERATED: usize = 64;
/// The number of instructions that surveys may execute per sample. Each takes about 30 µs.
const SURVEY_STEPS_PER_SAMPLE: i64 = 90;

/// A kind of site.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Pool {
    Own,
    /// Go crashes if another thread uses a map during one of these. They are few among all sites.
    MapWrites,
    Library,
    Effects,
    Logs,
    GeneratedAtomics,
    GeneratedStores,
}

#[derive(Debug)]
pub(crate) struct Sampler {
    pub(crate) search: Search,
    /// Whether the search for races is only for instructions.
    pub(crate) skips_calls: bool,
    pub(crate) rng: Rng,
    /// A site that is more promising is listed several times.
    pools: BTreeMap<Pool, Vec<Site>>,
    instructions: BTreeSet<Point>,
    /// How often each hit of a call has occurred.
    calls: BTreeMap<(Point, u32), u64>,
    calls_since_sample: u32,
    /// Sites that a thread has reached during another stall. They are armed again after it.
    deferred: Vec<Site>,
    next_sample_ns: u64,
    rest_until_ns: u64,
    /// The start of a stall that has ended since the last step.
    pub(crate) ended_stall_since_ns: Option<u64>,
    stalls: u64,
    pub(crate) survey: Survey,
}

/// The search for sites in generated code, which executes some turns step by step.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    /// The number of steps that may be spent. One turn can overdraw it.
    pub(crate) credit: i64,
    /// The number of steps left in this turn.
    pub(crate) steps_left: u32,
    /// Whether this turn has reached generated code.
    pub(crate) has_found_code: bool,
    /// The threads that did not, such as those of a compiler.
    pub(crate) native_threads: BTreeSet<Id>,
}

impl Pool {
    /// Its share of the samples.
    fn weight(self, search: Search) -> usize {
        match (search, self) {
            (Search::Races, Pool::Own | Pool::GeneratedAtomics) => 12,
            (Search::Races, Pool::Library | Pool::GeneratedStores) => 4,
            (Search::Races, Pool::MapWrites) => 3,
            (Search::Races, Pool::Logs) | (_, Pool::Effects) => 1,
            _ => 0,
        }
    }
}

impl Sampler {
    pub(crate) fn new(seed: u64) -> Sampler {
        Sampler {
            search: Search::Off,
            skips_calls: false,
            rng: Rng::new(seed, Stream::Stalls),
            pools: BTreeMap::new(),
            instructions: BTreeSet::new(),
            calls: BTreeMap::new(),
            calls_since_sample: 0,
            deferred: Vec::new(),
            next_sample_ns: 0,
            rest_until_ns: 0,
            ended_stall_since_ns: None,
            stalls: 0,
            survey: Survey::default(),
        }
    }

    /// Records a call. It becomes a site when it recurs, unlike those of a program's start.
    pub(crate) fn observe_call(&mut self, point: &Point, hit: u32, is_log: bool) {
        self.calls_since_sample = self.calls_since_sample.saturating_add(u32::from(!is_log));
        let key = (point.clone(), hit);
        if hit <= MAX_COUNTED_HIT
            && (self.calls.len() < MAX_CALLS || self.calls.contains_key(&key))
            && *self.calls.entry(key).and_modify(|count| *count += 1).or_insert(1) == 2
        {
            let pool = if is_log { Pool::Logs } else { Pool::Effects };
            self.pools.entry(pool).or_default().push(Site { hit, ..point.clone().into() });
        }
    }

    /// Records an instruction that a scout has found. Returns whether to stall there at once.
    pub(crate) fn observe_code(
        &mut self,
        point: &Point,
        outline: &Outline,
        origin: Origin,
        writes_map: bool,
    ) -> bool {
        if !self.instructions.insert(point.clone()) {
            return false;
        }
        let is_own = origin == Origin::Own;
        if is_own && writes_map {
            let site = Site { stores: 1, ..point.clone().into() };
            self.pools.entry(Pool::MapWrites).or_default().push(site);
        }
        let stores: &[u32] = match (outline.control, outline.access) {
            // Functions such as those of Go's maps are unsafe between their first stores.
            (Control::Call, _) if is_own => &[0, 1],
            (_, Some(Access::Atomic)) => &[0; 4],
            (_, Some(Access::Store)) => &[0; 2],
            _ => &[0],
        };
        let pool = self.pools.entry(if is_own { Pool::Own } else { Pool::Library }).or_default();
        pool.extend(stores.iter().map(|&stores| Site { stores, ..point.clone().into() }));
        is_own && self.search == Search::Races && self.rng.below(SITES_PER_FIRST_USE) == 0
    }

    /// Records an instruction that a survey has executed.
    pub(crate) fn observe_generated(&mut self, site: Site, access: Access) {
        let is_atomic = access == Access::Atomic;
        let pool = if is_atomic { Pool::GeneratedAtomics } else { Pool::GeneratedStores };
        if site.hit <= MAX_COUNTED_HIT {
            let pool = self.pools.entry(pool).or_default();
            // The interpreter of a JVM executes the same few instructions for all methods.
            if !pool.contains(&site) {
                pool.push(site);
            }
            if pool.len() > LATEST_GENERATED * if is_atomic { 1 } else { 8 } {
                pool.remove(0);
            }
        }
    }

    /// Arms more sites, if it is time. The program has not run from `since_ns` until `now_ns`, and
    /// no thread is stalled.
    pub(crate) fn sample(&mut self, arms: &mut Arms, since_ns: u64, now_ns: u64) {
        let sites = match self.search {
            Search::Races if now_ns >= self.next_sample_ns.max(self.rest_until_ns) => {
                self.survey.credit += SURVEY_STEPS_PER_SAMPLE;
                let mut sites = std::mem::take(&mut self.deferred);
                sites.extend((sites.len()..SITES_PER_SAMPLE).filter_map(|_| self.choose()));
                sites
            }
            Search::Effects
                if arms.all().is_empty() || self.calls_since_sample >= CALLS_PER_SAMPLE =>
            {
                Vec::from_iter(self.choose())
            }
            _ => return,
        };
        (self.next_sample_ns, self.calls_since_sample) = (now_ns + INTERVAL_NS, 0);
        for site in sites {
            arms.sample(site, self.stamp(since_ns));
            // A survey needs one of the debug registers.
            let oldest = match arms.generated().count() {
                DEBUG_REGISTERS.. => arms.generated().next().map(Point::Generated),
                _ => (arms.all().len() > MAX_ARMS).then(|| arms.all()[0].site.point.clone()),
            };
            arms.forget_sampled(|point| Some(point) == oldest.as_ref());
        }
    }

    pub(crate) fn stamp(&self, since_ns: u64) -> Sample {
        Sample { since_ns, stalls: self.stalls }
    }

    fn choose(&mut self) -> Option<Site> {
        let is_call = |pool: &Pool| matches!(pool, Pool::Effects | Pool::Logs);
        let shares = self.pools.iter().filter(|it| !(self.skips_calls && is_call(it.0)));
        let shares: Vec<_> =
            shares.flat_map(|(pool, sites)| vec![sites; pool.weight(self.search)]).collect();
        let sites = shares.get(self.rng.below(shares.len().max(1)))?;
        let mut site = sites[self.rng.below(sites.len())].clone();
        // A scout reports only the first hit, but a helper function has many callers.
        if matches!(site.point, Point::Code { .. }) && self.rng.below(3) == 0 {
            site.hit =
                2 + self.rng.below(MAX_GUESSED_HIT).min(self.rng.below(MAX_GUESSED_HIT)) as u32;
        }
        site.stores *= 1 + self.rng.next().trailing_zeros();
        Some(site)
    }

    /// Whether a thread that has reached a sampled site stalls there, while `held` others are
    /// stalled. Mostly they should be free to overtake.
    pub(crate) fn accepts(
        &mut self,
        site: &Site,
        sample: Sample,
        held: usize,
        now_ns: u64,
    ) -> bool {
        let is_rare = self.stalls >= sample.stalls + RARE_AFTER_STALLS;
        let is_accepted = match self.search {
            Search::Races if is_rare => held < MAX_CONCURRENT,
            Search::Races => held == 0 && now_ns >= self.rest_until_ns,
            _ => held == 0,
        };
        self.stalls += u64::from(is_accepted);
        self.deferred.extend((!is_accepted).then(|| site.clone()));
        is_accepted
    }

    /// Lets the program catch up after a stall, so that no request is delayed again and again.
    pub(crate) fn rest(&mut self, now_ns: u64) {
        if let Some(since_ns) = self.ended_stall_since_ns.take() {
            self.rest_until_ns = now_ns + INTERVAL_NS.max((now_ns - since_ns) / 8);
        }
    }
}
