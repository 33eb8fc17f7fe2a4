//! Stalls a thread before a system call or an instruction.
//!
//! A search must not change the run, or its stalls could not be replayed without it. So a
//! breakpoint that stalls no thread is no trapped call, and takes no random number of the schedule.
//!
//! - `calls`: which calls are sites; `steps`: executes a thread's instructions one by one.

mod calls;
mod steps;

use nix::libc;

use self::steps::Stepper;
use super::flow::{Flow, Handled};
use super::probe::Probe;
use super::{loops, shortcuts};
use crate::frames::Frame;
use crate::linux::kernel::arch::{self, BREAKPOINT_ADVANCE, DebugRegisters, Registers};
use crate::linux::kernel::code::Code;
use crate::linux::kernel::memory::Memory;
use crate::linux::kernel::ptrace::{self, SignalInfo, Status, Until, only};
use crate::linux::kernel::watchdog::Stopwatch;
use crate::linux::kernel::{Id, Result, procfs};
use crate::linux::state::request::{Action, Request};
use crate::linux::state::stalls::arms::Arm;
use crate::linux::state::stalls::breakpoints::Breakpoints;
use crate::linux::state::stalls::{Held, Stalls};
use crate::linux::state::thread::{Resume, Thread};
use crate::linux::state::tree::Tree;
use crate::linux::state::wait::{Event, Wait};
use crate::stalls::{Point, Restriction, Search, Stall, StallId, Stalling};

/// The most instructions that a survey executes in one turn.
const SURVEY_STEPS: u32 = 12_000;
/// The thread that reads stdin mostly parses, so the others get most surveys.
const TURNS_PER_SURVEY_OF_READER: usize = 16;

/// Lets the search arm more sites. Call it before the clock advances to a step.
pub(super) fn begin_step(tree: &mut Tree, now_ns: u64) {
    if tree.stalls.sampler.ended_stall_since_ns.is_none() && now_ns > tree.clock.now_ns {
        tree.scheduler.straggler = None;
    }
    tree.stalls.sampler.rest(now_ns);
    if tree.stalls.held.is_empty() && now_ns > tree.clock.now_ns && search(tree) != Search::Off {
        tree.stalls.sampler.sample(&mut tree.stalls.arms, tree.clock.now_ns + 1, now_ns);
    }
}

/// The search, if it can find anything.
fn search(tree: &Tree) -> Search {
    let has_threads = || tree.stalls.has_had_threads || has_second_thread(tree);
    match tree.stalls.sampler.search {
        // A thread that spins until it is preempted would make each stall take real time.
        Search::Races if !has_threads() || tree.spinning.has_preempted => Search::Off,
        search => search,
    }
}

fn has_second_thread(tree: &Tree) -> bool {
    tree.tasks.threads.keys().filter(|&&id| may_stall(tree, id)).nth(1).is_some()
}

fn may_stall(tree: &Tree, id: Id) -> bool {
    tree.program.stalling != Stalling::Nowhere
        && !(tree.program.is_launcher && tree.tasks.thread(id).process == tree.tasks.root)
}

/// Makes the armed sites stop a thread that is about to run.
pub(super) fn begin_turn(tree: &mut Tree, id: Id) -> Result<()> {
    tree.stalls.arms.begin_turn(tree.stalls.reader == Some(id));
    tree.stalls.sampler.survey.steps_left = 0;
    if tree.program.stalling != Stalling::Anywhere || !may_stall(tree, id) {
        return Ok(());
    }
    let (stopwatch, now_ns) = (Stopwatch::start(), tree.clock.now_ns);
    let (thread, is_searching) = (tree.tasks.thread(id), search(tree) == Search::Races);
    tree.stalls.has_had_threads |= is_searching;
    let Stalls { spaces, arms, sampler, mask, restriction, .. } = &mut tree.stalls;
    if spaces.len() > tree.tasks.processes.len() {
        spaces.retain(|space, _| tree.tasks.processes.values().any(|it| it.space == *space));
    }
    // A thread that has ended has only its status left to report.
    let Ok(blocked) = ptrace::blocked_signals(thread.tid) else { return Ok(()) };
    *mask = blocked;
    let space = Breakpoints::of(spaces, tree.tasks.process(id).space, thread.tid, now_ns)?;
    space.update(thread.tid, now_ns, arms);
    if is_searching && space.scouted_ns.is_none() && space.is_lasting(now_ns) {
        space.scout(now_ns, &mut sampler.rng);
    }
    *restriction = restriction.or(space.restriction());
    let is_surveyed = is_searching
        && !space.code.generated.is_empty()
        && sampler.survey.credit > 0
        && !sampler.survey.native_threads.contains(&id)
        && arms.all().iter().all(|arm| arm.sample.is_some())
        && sampler.rng.below(if arms.is_readers_turn { TURNS_PER_SURVEY_OF_READER } else { 2 })
            == 0;
    let survey_from = thread.request.as_ref().filter(|_| is_surveyed);
    let survey_from = survey_from.map(|request| request.position().instruction());
    if survey_from.is_some() {
        (sampler.survey.steps_left, sampler.survey.has_found_code) = (SURVEY_STEPS, false);
        arms.forget_sampled(|point| matches!(point, Point::Generated(_)));
    }
    watch_generated(tree, id, survey_from);
    tree.budget.forgive(stopwatch.elapsed());
    Ok(())
}

/// Stops a thread at the armed sites in generated code, and where a survey continues. A runtime may
/// read or move such code, so it gets no breakpoint instructions.
fn watch_generated(tree: &mut Tree, id: Id, survey_from: Option<u64>) {
    let space = tree.stalls.spaces.get(&tree.tasks.process(id).space);
    let wanted = space.filter(|it| !it.handles_traps).map(|space| {
        let arms = &tree.stalls.arms;
        let armed = arms
            .generated()
            .filter(|&it| space.code.is_generated(it) && arms.awaits(&Point::Generated(it)));
        let mut addresses = survey_from.into_iter().chain(armed);
        std::array::from_fn(|_| addresses.next())
    });
    set_debug_registers(tree, id, wanted.unwrap_or_default());
}

fn set_debug_registers(tree: &mut Tree, id: Id, addresses: DebugRegisters) {
    let thread = tree.tasks.thread_mut(id);
    if std::mem::replace(&mut thread.debug_registers, addresses) != addresses
        && arch::set_debug_registers(thread.tid, addresses).is_err()
    {
        tree.stalls.restriction = Some(Restriction::NoDebugRegisters);
    }
}

/// Returns a wait if a thread stalls before this call.
pub(super) fn on_call(tree: &mut Tree, request: &Request) -> Option<Action> {
    let id = Some(request.id).filter(|&id| may_stall(tree, id))?;
    if tree.stalls.sampler.survey.steps_left > 0 {
        watch_generated(tree, id, Some(request.position().instruction()));
    }
    if request.number() == libc::SYS_read && request.int(0) == libc::STDIN_FILENO {
        tree.stalls.reader = Some(id);
    }
    let (point, is_on_pseudo_file) = calls::point_of(request)?;
    let hit = tree.stalls.arms.count(&point);
    tree.stalls.sampler.observe_call(&point, hit, calls::is_log(tree, request));
    if !is_on_pseudo_file {
        tree.stalls.observe_change(&point, hit, tree.clock.now_ns);
    }
    let arm = take_arm(tree, &point, hit)?;
    let location = format!("before {point} {}", locate(tree, id, request.position()));
    let frames = tree.frames(id, request.position());
    hold(tree, id, arm, (location, frames), None);
    Some(Wait::for_event(Event::Stall).into())
}

/// Handles a thread that has stopped for a signal. Returns `None` if that is the program's.
pub(super) fn on_signal(tree: &mut Tree, id: Id, info: &SignalInfo) -> Result<Option<Handled>> {
    let space = tree.stalls.spaces.get(&tree.tasks.process(id).space);
    let Some(space) = space.filter(|_| info.is_breakpoint()) else { return Ok(None) };
    let (stopwatch, thread) = (Stopwatch::start(), tree.tasks.thread_mut(id));
    let (tid, registers) = (thread.tid, Registers::of(thread.tid)?);
    let (mut address, is_planted) = (registers.instruction(), info.code != libc::TRAP_HWBKPT);
    if is_planted {
        address -= BREAKPOINT_ADVANCE;
        if !space.lift(address) {
            return Ok(None);
        }
        registers.jump(tid, address, registers.stack())?;
    }
    // The kernel unblocks SIGTRAP to deliver it.
    let (mask, trap) = (tree.stalls.mask, only(libc::SIGTRAP));
    if mask & trap != 0 && ptrace::blocked_signals(tid)? | trap == mask {
        ptrace::block_signals(tid, mask)?;
    }
    let point = space.point_at(address);
    let handled = match point.filter(|it| is_planted || matches!(it, Point::Generated(_))) {
        Some(point) if is_planted || tree.stalls.arms.has(&point) => {
            reach(tree, id, address, &point)
        }
        _ => step(tree, id, |it| it.survey(id))
            .map_err(Into::into)
            .and_then(|it| resume(tree, id, it.1)),
    };
    tree.budget.forgive(stopwatch.elapsed());
    Ok(Some(handled))
}

/// Stalls a thread that is before a point, or lets it pass.
fn reach(tree: &mut Tree, id: Id, address: u64, point: &Point) -> Handled {
    observe(tree, id, address, point);
    let hit = tree.stalls.arms.count(point);
    let Some(arm) = take_arm(tree, point, hit) else {
        let is_armed = tree.stalls.arms.has(point);
        let report = if is_armed { step(tree, id, |it| it.pass(point))?.1 } else { None };
        return resume(tree, id, report);
    };
    let registers = Registers::of(tree.tasks.thread(id).tid)?;
    let position = (locate(tree, id, &registers), tree.frames(id, &registers));
    let (store, report) = step(tree, id, |stepper| stepper.advance(arm.site.stores))?;
    if report.is_some() {
        return resume(tree, id, report);
    }
    hold(tree, id, arm, position, store);
    loops::park(tree, id, Wait::for_event(Event::Stall));
    Ok(Flow::Stopped)
}

/// Tells the search about a site that a scout has found.
fn observe(tree: &mut Tree, id: Id, address: u64, point: &Point) {
    let Stalls { spaces, arms, sampler, .. } = &mut tree.stalls;
    let space = &spaces[&tree.tasks.process(id).space];
    if let Some(scouted_ns) = space.scouted_ns
        && let Some(function) = space.code.resolve(address).and_then(|(it, at)| it.function_at(at))
        && let Some(outline) = space.outline_at(address)
        && let callee = outline.callee.and_then(|callee| space.code.resolve(callee))
        && let writes_map = callee.is_some_and(|(binary, at)| binary.writes_go_map(at))
        && sampler.observe_code(point, &outline, function.origin, writes_map)
        // Another process may have reached the site unnoticed.
        && spaces.len() == 1
        && scouted_ns < tree.clock.now_ns
    {
        arms.sample(point.clone().into(), sampler.stamp(scouted_ns + 1));
    }
}

/// The arm that stalls the running thread at this hit.
fn take_arm(tree: &mut Tree, point: &Point, hit: u32) -> Option<Arm> {
    let Stalls { arms, sampler, held, .. } = &mut tree.stalls;
    arms.take(point, hit).filter(|arm| {
        arm.sample.is_none_or(|it| sampler.accepts(&arm.site, it, held.len(), tree.clock.now_ns))
    })
}

/// Lets `act` step a thread. Also returns the thread's status, if it has stopped for another
/// reason.
fn step<T>(
    tree: &mut Tree,
    id: Id,
    act: impl FnOnce(&mut Stepper<'_>) -> Result<T>,
) -> Result<(T, Option<Status>)> {
    set_debug_registers(tree, id, DebugRegisters::default());
    let tid = tree.tasks.thread(id).tid;
    let process = tree.tasks.process_mut(id);
    let Stalls { spaces, arms, sampler, .. } = &mut tree.stalls;
    let space = spaces.get_mut(&process.space).expect("it has had a breakpoint");
    let (result, probe) = Probe::run(process, tid, |probe| {
        probe.ignores_nudges = true;
        act(&mut Stepper { probe, tid, space, arms, sampler })
    })?;
    shortcuts::apply(tree, id);
    Ok((result, probe.report))
}

fn resume(tree: &mut Tree, id: Id, report: Option<Status>) -> Handled {
    let tid = tree.tasks.thread(id).tid;
    if let Some(space) = tree.stalls.spaces.get_mut(&tree.tasks.process(id).space) {
        space.update(tid, tree.clock.now_ns, &tree.stalls.arms);
    }
    watch_generated(tree, id, None);
    let Some(status) = report else {
        ptrace::resume(tid, Until::Trap)?;
        return Ok(Flow::Runs(id));
    };
    Ok(Flow::Reported(status))
}

/// Describes where a thread is. The functions of an interpreter would only mislead.
fn locate(tree: &mut Tree, id: Id, registers: &Registers) -> String {
    let (process, tid) = tree.tasks.tids(id);
    let space = tree.stalls.spaces.get(&tree.tasks.process(id).space);
    tree.budget.exempt(|| {
        let code = space.map_or_else(|| Code::of(tid), |space| space.code.clone());
        let Some(language) = code.runtime() else {
            return format!(
                "in {}",
                code.location(tid, registers).as_deref().unwrap_or("unknown code")
            );
        };
        match procfs::thread_name(process, tid) {
            _ if tid == process => format!("in {language} code (main thread)"),
            name if name == procfs::thread_name(process, process) => format!("in {language} code"),
            name => format!("in {language} code (thread {name})"),
        }
    })
}

fn hold(
    tree: &mut Tree,
    thread: Id,
    arm: Arm,
    (location, frames): (String, Vec<Frame>),
    store: Option<(u64, Vec<u8>)>,
) {
    let (Arm { id, site, sample, .. }, now_ns) = (arm, tree.clock.now_ns);
    let unreached_ns =
        sample.map_or(0, |it| if it.since_ns == 0 { u64::MAX } else { now_ns - it.since_ns });
    tree.tasks.thread_mut(thread).spin.streak = None;
    tree.stalls.begun.push(Stall { id, site, unreached_ns, location, frames });
    tree.stalls.held.insert(id, Held { thread, since_ns: now_ns, store });
}

impl Tree {
    pub(crate) fn end_stall(&mut self, id: StallId) -> bool {
        self.stalls.arms.cancel(id);
        let Some(held) = self.stalls.held.remove(&id) else { return false };
        self.stalls.sampler.ended_stall_since_ns = Some(held.since_ns);
        // The thread may have been killed.
        let is_stalled = |thread: &&Thread| matches!(thread.event(), Some(Event::Stall));
        let Some(thread) = self.tasks.threads.get(&held.thread).filter(is_stalled) else {
            return false;
        };
        if let Some((address, value)) = held.store {
            let _unmapped_since = Memory(thread.tid).write(address, &value);
        }
        let resume = if thread.request.is_some() { Resume::Dispatch } else { Resume::Continue };
        self.make_ready(held.thread, resume);
        self.scheduler.straggler = Some(held.thread);
        true
    }
}
