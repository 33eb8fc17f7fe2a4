//! The caller's handle to a supervised program.

mod call_log;
mod data_files;
mod host;
mod network;
mod stacks;
mod stalls;

use std::cell::OnceCell;
use std::io;
use std::time::Duration;

use crate::cache::{Cache, InitialFiles, Player};
use crate::calls::{Call, Reply, View};
use crate::error::{StartError, StepError};
use crate::imp::{self, ExitStatus, Tree};
use crate::losses::Loss;
use crate::machine::SyncMode;
use crate::outcome::{Counters, Notice, Output, StuckThread};
use crate::program::Program;

/// A running program with all its threads and child processes. It runs only inside
/// [`step`](Process::step).
///
/// It belongs to the thread that started it (the kernel lets no other thread control it), and one
/// thread can hold many. The whole tree is killed when this value is dropped, or when that thread
/// or this process ends for any reason.
#[derive(Debug)]
pub struct Process {
    view: View,
    /// Empty while a tape has the replies, and if the program could not be restored.
    tree: OnceCell<Tree>,
    /// `None` without a cache.
    player: Option<Player>,
}

impl Process {
    /// Loads a program. It starts running in the first step.
    ///
    /// Takes about as long as `fork` and `exec`.
    ///
    /// # Errors
    ///
    /// If there is no such program, if it cannot be executed, or if this system doesn't support or
    /// permit supervision. Each error says what to do.
    pub fn start(program: &Program) -> Result<Process, StartError> {
        Process::start_host(program, None, None)
    }

    /// Like [`start`](Self::start). With `files`, its directory is new, and gets those first. With
    /// a [`cache`](crate::cache), the program may be loaded later, or never.
    ///
    /// # Errors
    ///
    /// Also if the files can't be written.
    pub fn start_host(
        program: &Program,
        files: Option<&InitialFiles>,
        cache: Option<&Cache>,
    ) -> Result<Process, StartError> {
        if let Some(started) = cache.and_then(|cache| Player::start(cache, program, files)) {
            let (player, tree, view) = started?;
            let tree = tree.map(OnceCell::from).unwrap_or_default();
            return Ok(Process { view, tree, player: Some(player) });
        }
        files.map(|files| files.write_for(program)).transpose()?;
        let tree = Tree::start(program)?;
        Ok(Process { view: View::default().updated(&tree), tree: tree.into(), player: None })
    }

    /// Passes input to the program at a point in virtual time, runs it until all its threads wait,
    /// and appends what it printed to `output`.
    ///
    /// `now_ns` is the time since the start, in nanoseconds. It is the only time that the program
    /// sees, and does not advance during the step. Sleeps and timeouts that end at or before it
    /// expire. Call this no later than the [deadline](Process::deadline_ns), or the program
    /// oversleeps. A step costs the program's own computation, plus a few microseconds per system
    /// call that involves time, waiting or randomness.
    ///
    /// If the program has ended or is paused, a step only queues the input.
    ///
    /// # Errors
    ///
    /// If the program exceeds its [budget](Program::budget) or its [output
    /// limit](Program::output_limit), or is [interrupted](Program::interrupt). `output` contains
    /// what it printed so far. The program remains stopped, and can be stepped again or killed.
    ///
    /// # Panics
    ///
    /// If `now_ns` is less than in an earlier step.
    pub fn step(
        &mut self,
        now_ns: u64,
        input: &[u8],
        output: &mut Output,
    ) -> Result<(), StepError> {
        let (reply, result) = self.try_call(Call::Step { now_ns, input: input.into() });
        if let Reply::Printed(mut printed) = reply {
            output.append(&mut printed);
        }
        result
    }

    /// When to step the program next: the earliest end of a sleep, timeout or timer. `None` if it
    /// waits only for input, is paused, or has ended.
    pub fn deadline_ns(&self) -> Option<u64> {
        self.view.deadline_ns
    }

    /// The exit status of the program's first process, once it has ended. All other processes end
    /// with it.
    pub fn exit_status(&self) -> Option<ExitStatus> {
        self.view.exit
    }

    /// Lets the program read end-of-file after the input that it has been given. Takes effect with
    /// the next step.
    pub fn close_input(&mut self) {
        self.call(Call::CloseInput);
    }

    /// How many bytes of its input the program has not read. After
    /// [`close_input`](Process::close_input) has taken effect, what was in the pipe no longer
    /// counts.
    ///
    /// A program that has ended, or closed its standard input, never reads them.
    pub fn unread_input_bytes(&self) -> usize {
        self.view.unread_input_bytes
    }

    /// Whether all the program's processes had closed their standard output, as of the last step.
    pub fn is_stdout_closed(&self) -> bool {
        self.view.is_stdout_closed
    }

    /// Whether all the program's processes had closed their standard input, as of the last step.
    pub fn is_stdin_closed(&self) -> bool {
        self.view.is_stdin_closed
    }

    /// Whether the program uses sockets through which it may reach other supervised programs.
    pub fn is_networked(&self) -> bool {
        self.view.notices.contains(&Notice::OpenedNetworkSocket)
    }

    /// Whether a file or socket that the program waits for has become ready since its last step.
    /// Costs some system calls for each waiting thread.
    pub fn has_news(&self) -> bool {
        self.tree.get().is_some_and(Tree::has_news)
    }

    /// Whether the program may have changed its own files in its last step, other than through a
    /// mapping. Always true where that can't be known.
    pub fn may_have_written(&self) -> bool {
        self.view.may_have_written
    }

    /// The number of the program's calls that may have created a file, or opened one for writing.
    /// `None` where that can't be known.
    pub fn file_creations(&self) -> Option<u64> {
        self.view.file_creations
    }

    /// Whether the program has synced a file through a descriptor other than its standard streams.
    pub fn has_synced(&self) -> bool {
        self.view.has_synced
    }

    /// The number of syncs that have begun and not returned.
    pub fn pending_syncs(&self) -> usize {
        self.view.pending_syncs
    }

    /// Sets how the disk handles syncs. The next step may be due immediately.
    pub fn set_sync_mode(&mut self, mode: SyncMode) {
        self.call(Call::SetSyncMode(mode));
    }

    /// Sets how far the time of day is ahead of the [true one](Program::unix_time_ns), or behind it
    /// if negative. As on Linux, the monotonic clocks are unaffected, and a wait until a time of
    /// day follows the jump. The next step may be due immediately.
    pub fn set_clock_offset_ns(&mut self, offset_ns: i64) {
        self.call(Call::SetClockOffset(offset_ns));
    }

    /// Describes the call in which a thread is blocked outside the supervisor's control, if there
    /// is one: ``the system call `openat` ``. See [`Notice::WaitedInKernel`].
    pub fn uncontrolled_call(&self) -> Option<String> {
        self.tree.get()?.uncontrolled_call()
    }

    /// How many processes it has.
    pub fn process_count(&self) -> usize {
        self.ask(Tree::process_count)
    }

    /// The threads that make no progress: the one that was running when the last step failed, and
    /// those that spin or are blocked outside the supervisor's control. Reads the program's
    /// symbols if there is one, which may take tens of milliseconds.
    pub fn stuck_threads(&self) -> Vec<StuckThread> {
        self.ask(Tree::stuck_threads)
    }

    /// Replaces the program's [budget](Program::budget), for example while it starts. The
    /// next step begins with all of the new one.
    pub fn set_budget(&mut self, budget: Duration) {
        self.player.iter_mut().for_each(|player| player.set_budget(budget));
        self.tree.get_mut().into_iter().for_each(|tree| tree.set_budget(budget));
    }

    /// Kills every process of the program, as SIGKILL does, and waits until they are gone. Does
    /// nothing if it has ended.
    pub fn kill(&mut self) {
        self.leave_tape(Tree::kill);
    }

    /// Kills the program as a power loss would, at the time of the last step. Its directory keeps
    /// only the durable data and, if `may_tear`, any of the other sectors.
    ///
    /// Data is durable once a sync that covers it has returned, or after 30 to 35 seconds. A sync
    /// of a file also covers its names, and a sync of a directory covers its entries. Needs
    /// [`Program::keep_synced`]: without it, all files stay as they are.
    ///
    /// # Errors
    ///
    /// If the files can't be read or written. The directory's contents are then undefined.
    pub fn lose_power(&mut self, may_tear: bool) -> io::Result<()> {
        self.leave_tape(|tree| tree.lose_power(may_tear)).unwrap_or_else(|| Err(lost()))
    }

    /// What [`lose_power`](Self::lose_power) has done, the most harmful first.
    pub fn losses(&self) -> &[Loss] {
        self.tree.get().map_or(&[], Tree::losses)
    }

    /// Stops the program as SIGSTOP does. Time continues to pass, and input is queued.
    pub fn pause(&mut self) {
        self.call(Call::SetPaused(true));
    }

    /// Ends a pause. The next step may be due immediately.
    pub fn resume(&mut self) {
        self.call(Call::SetPaused(false));
    }

    /// Whether the program is paused.
    pub fn is_paused(&self) -> bool {
        self.view.is_paused
    }

    /// Statistics since the program was started.
    pub fn counters(&self) -> &Counters {
        &self.view.counters
    }

    /// The program's behavior that virtual time does not fully control, in the order in which it
    /// was detected.
    pub fn notices(&self) -> &[Notice] {
        &self.view.notices
    }

    fn call(&mut self, call: Call<'_>) -> Reply {
        self.try_call(call).0
    }

    fn try_call(&mut self, call: Call<'_>) -> (Reply, Result<(), StepError>) {
        let following = self.player.as_mut().filter(|_| self.tree.get().is_none());
        if let Some(reply) = following.and_then(|player| player.follow(&call, &mut self.view)) {
            return (reply, Ok(()));
        }
        self.restore();
        let Some(tree) = self.tree.get_mut() else { return (Reply::None, Err(lost().into())) };
        let mut apply = |tree: &mut Tree| {
            let outcome = call.apply(tree);
            self.view = self.view.updated(tree);
            outcome
        };
        let Some(player) = &mut self.player else { return apply(tree) };
        player.prepare(&call, tree);
        let (outcome, cost) = player.measure(|| apply(tree));
        player.record(call, &outcome, cost, &self.view, &mut self.tree);
        outcome
    }

    /// The answer to a query that the view lacks. It is kept on the tape.
    fn ask<T: Clone + Default + 'static>(&self, query: impl Fn(&Tree) -> T + 'static) -> T {
        match &self.player {
            Some(player) => player.ask(query, || self.restore()),
            None => self.tree.get().map(query).unwrap_or_default(),
        }
    }

    /// Makes a change that no tape can hold. `None` if the program could not be restored.
    fn leave_tape<T>(&mut self, change: impl FnOnce(&mut Tree) -> T) -> Option<T> {
        self.restore();
        self.player.iter_mut().for_each(Player::leave_tape);
        let tree = self.tree.get_mut()?;
        let result = change(tree);
        self.view = self.view.updated(tree);
        Some(result)
    }

    /// The running program, which is first restored if it has only followed a tape.
    fn restore(&self) -> Option<&Tree> {
        self.tree.get().or_else(|| {
            let tree = self.player.as_ref()?.restore()?;
            Some(self.tree.get_or_init(|| tree))
        })
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        if let Some(player) = self.player.take() {
            player.finish(self.tree.take());
        }
    }
}

fn lost() -> io::Error {
    io::Error::other("it could not be restored from the cache")
}

/// Binds the calling thread to one CPU, for programs that are bound to the same one by
/// [`Program::cpu`].
///
/// [`Program::share_cpu`] does both, and releases the thread afterwards.
///
/// # Errors
///
/// If there is no such CPU, or this process may not use it.
pub fn bind_this_thread(cpu: usize) -> io::Result<()> {
    imp::bind_this_thread(cpu)
}

/// Binds the calling thread to one of the CPUs that it may use: `number` is an index into them, and
/// wraps around.
///
/// Several threads that each supervise programs should be on different CPUs. Call it before the
/// thread starts its first program. Does nothing if programs can't be supervised here, or if the
/// system refuses.
pub fn bind_worker_thread(number: usize) {
    imp::bind_worker_thread(number);
}

/// Makes trapped calls about twice as fast on virtual machines, for the rest of this process's
/// life. Programs cannot observe it.
///
/// A thread that steps a program then shares the program's trap on the time-stamp counter (see
/// [`Program::virtual_counter`]), so the kernel need not reconfigure the processor at each switch.
/// The thread can still read clocks, at about 10 µs for the first read after a step.
///
/// Call it only if you control the whole process, because of two requirements:
///
/// - It installs a handler for SIGSEGV, which must not be replaced or blocked. Real faults still
///   reach the previous handler.
/// - Between a step and the drop of that [`Process`], the thread must start no process except
///   through [`Process::start`], and neither may the threads that it creates meanwhile. Such a
///   process would inherit the trap, and crash.
pub fn share_counter_trap() {
    imp::share_counter_trap();
}
