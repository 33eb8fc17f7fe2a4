//! Dispatches each trapped call to the function that decides how to handle it.

use nix::libc;

use crate::linux::kernel::arch::Registers;
use crate::linux::kernel::call::Call;
use crate::linux::kernel::{Id, arch};
use crate::linux::supervisor::thread::{Action, After, CallResult, Saved, Wait};
use crate::linux::supervisor::tree::Tree;

impl Tree {
    /// Decides how to handle a trapped call that has not run yet.
    pub(crate) fn dispatch(&mut self, id: Id, registers: &mut Registers) -> CallResult {
        if arch::call(registers.call_number()) == Some(Call::Exec) {
            self.leave_go(id);
        }
        self.on_private_machine(id, registers, Tree::dispatch_by_number)
    }

    fn dispatch_by_number(&mut self, id: Id, registers: &mut Registers) -> CallResult {
        let mut number = registers.call_number();
        let kept = self.thread_mut(id).kept.take();
        if arch::call(number) == Some(Call::RestartSyscall) {
            // The kernel restarts a wait whose deadline it never knew. Make the original call
            // again, with its old deadline.
            let Some(kept) = kept else { return Ok(Action::Return(-i64::from(libc::EINTR))) };
            number = kept.number;
            registers.set_call_number(number);
            registers.store(self.thread(id).tid)?;
        }
        if self.net.is_some()
            && let Some(action) = self.dispatch_net(id, registers)?
        {
            return Ok(action);
        }
        let Some(call) = arch::call(number) else { return Ok(Action::Execute) };
        let mut action = self.dispatch_call(id, call, registers)?;
        if let Some(kept) = kept.filter(|kept| kept.number == number)
            && let Action::Park { deadline_ns, .. }
            | Action::ExecuteThen(After::Tried { deadline_ns, .. }) = &mut action
            && deadline_ns.is_some()
        {
            *deadline_ns = kept.deadline_ns;
        }
        Ok(action)
    }

    fn dispatch_call(&mut self, id: Id, call: Call, registers: &mut Registers) -> CallResult {
        let tid = self.thread(id).tid;
        match call {
            Call::ClockGettime => self.clock_gettime(id, registers),
            Call::Gettimeofday => self.gettimeofday(id, registers),
            Call::Time => self.time(id, registers),
            Call::Times => self.times(id, registers),
            Call::Getrusage => {
                Ok(Action::ExecuteThen(After::Usage { address: registers.argument(1) }))
            }
            Call::Nanosleep => self.nanosleep(id, registers),
            Call::ClockNanosleep => self.clock_nanosleep(id, registers),
            Call::Pause => Ok(Action::park(Wait::Signal { set: 0 }, None)),
            Call::SignalSuspend => self.signal_suspend(id, registers),
            Call::SignalTimedWait => self.signal_timed_wait(id, registers),
            Call::RestartSyscall => unreachable!("replaced by the call that is restarted"),
            Call::Read => self.read(id, registers),
            Call::Readv => self.readv(id, registers),
            Call::Pread => self.pread(id, registers),
            Call::Receive { flags } => self.receive(id, registers, flags),
            Call::UseQueue { event } => self.use_queue(id, registers, event),
            Call::Poll => self.poll(id, registers),
            Call::Ppoll => self.ppoll(id, registers),
            Call::Select => self.select(id, registers, false),
            Call::Pselect => self.select(id, registers, true),
            Call::EpollWait => self.epoll_wait(id, registers, 0),
            Call::EpollPwait => self.epoll_wait(id, registers, registers.argument(4)),
            Call::EpollPwait2 => self.epoll_pwait2(id, registers),
            Call::WatchInput => {
                self.register_go_input(id);
                Ok(Action::Execute)
            }
            Call::SyncFile => self.sync_file(id, registers),
            Call::SyncAll => self.sync_all(id),
            Call::SyncRange => Ok(self.sync_range(id, registers)),
            Call::SyncMemory => self.sync_memory(id, registers),
            Call::Open { path } => self.open(id, registers, path),
            Call::LockFile => self.lock_file(id, registers),
            Call::LockRange => self.lock_range(id, registers),
            Call::UseSemaphores { has_timeout } => self.use_semaphores(id, registers, has_timeout),
            Call::UseMessages { flags } => self.use_messages(id, registers, flags),
            Call::Futex => self.futex(id, registers),
            Call::Yield => Ok(self.pause_if_spinning(id, registers).unwrap_or(Action::Yield)),
            Call::Wait4 => self.wait4(id, registers),
            Call::Waitid => self.waitid(id, registers),
            Call::Alarm => self.alarm(id, registers),
            Call::Setitimer => self.setitimer(id, registers),
            Call::Getitimer => self.getitimer(id, registers),
            Call::TimerCreate => self.timer_create(id, registers),
            Call::TimerSettime => self.timer_settime(id, registers),
            Call::TimerGettime => self.timer_gettime(id, registers),
            Call::TimerGetoverrun => self.timer_getoverrun(id, registers),
            Call::TimerDelete => self.timer_delete(id, registers),
            Call::TimerfdCreate => self.timerfd_create(id, registers),
            Call::TimerfdSettime => self.timerfd_settime(id, registers),
            Call::TimerfdGettime => self.timerfd_gettime(id, registers),
            Call::Getrandom => self.getrandom(id, registers),
            Call::Getcpu => self.getcpu(id, registers),
            Call::GetAffinity => self.get_affinity(id, registers),
            Call::SetAffinity => Ok(Action::Return(0)),
            Call::Socket => Ok(self.socket(registers)),
            Call::AddressSocket => Ok(self.address_socket(id, registers)),
            Call::SetSocketOption => Ok(self.set_socket_option(id, registers)),
            Call::GetSocketOption => self.get_socket_option(id, registers),
            Call::SignalFile => self.signal_file(id, registers),
            Call::Unsupported => Ok(Action::Return(-i64::from(libc::ENOSYS))),
            Call::Clone => {
                let flags = registers.clone_arguments().flags;
                if flags & libc::CLONE_UNTRACED as u64 != 0 {
                    registers.set_clone_flags(flags & !(libc::CLONE_UNTRACED as u64));
                    registers.store(tid)?;
                }
                Ok(Action::Execute)
            }
            Call::Clone3 => self.clone3(id, registers),
            Call::Exec => Ok(Action::Exec),
            Call::Exit => Ok(Action::Exit),
            Call::ExitGroup => Ok(Action::ExitProcess),
            Call::SetTidAddress => {
                self.thread_mut(id).clear_tid = registers.argument(0);
                Ok(Action::ExecuteThen(After::RestoreAndTranslate {
                    original: Saved::of(registers),
                }))
            }
            Call::Getpid => Ok(Action::Return(i64::from(self.thread(id).process))),
            Call::Gettid => Ok(Action::Return(i64::from(id))),
            Call::Getppid => {
                let process = self.thread(id).process;
                Ok(Action::Return(i64::from(self.processes[&process].parent)))
            }
            Call::ReturnsId { argument } => self.returns_id(id, registers, argument),
            Call::TakesIds { arguments } => self.takes_ids(id, registers, arguments),
            Call::Kill { arguments } => self.sends_signal(id, registers, arguments),
        }
    }
}
