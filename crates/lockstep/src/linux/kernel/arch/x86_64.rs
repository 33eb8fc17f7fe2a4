//! Everything that depends on the processor: registers, numbers of system calls, the time-stamp
//! counter, the stack of a new program.
//!
//! To add a processor, write another file with the same public items.

mod clock_code;
mod counter_trap;
mod machine_calls;
mod net_calls;
mod page_layout;
mod shortcut_code;

pub(crate) use clock_code::ClockCode;
pub(crate) use counter_trap::{set_own_counter_trap, share_counter_trap, trap_counter_reads};
pub(crate) use machine_calls::{MACHINE_CALLS, machine_call};
pub(crate) use net_calls::{IOCTL, NETWORK_REQUESTS, TRAPPED_WITH_NETWORK, net_call};
use nix::libc;
pub(crate) use page_layout::{
    CALL_SITES, CLOCKS, MAX_WAITERS, MAY_GET_IDS, MAY_READ, MAY_READ_EMPTY, MAY_READ_INPUT,
    MAY_STAT_DESCRIPTORS, MAY_STAT_PATHS, MAY_WAKE, MICROSECONDS, PAGE_ADDRESS, PERMITS,
    POLLS_LEFT, PRIVATE_PREFIX_COUNT, PRIVATE_PREFIXES, PROCESS, READS_LEFT, TURN, WAITER_COUNT,
    WAITERS, WAKE_COUNT, WAKES,
};
use seccompiler::TargetArch;
pub(crate) use shortcut_code::{PRELUDE_BYTES, Prelude, SHORTCUT_CALLS, SLOT_BYTES};

use crate::linux::kernel::call::Call;
use crate::linux::kernel::sys;
use crate::linux::kernel::sys::{Gone, Tid};

/// The architecture that the seccomp filter accepts; a call of another instruction set kills the
/// program (see `filter`).
pub(crate) const SECCOMP_ARCHITECTURE: TargetArch = TargetArch::x86_64;
/// The kernel's number for it, `AUDIT_ARCH_X86_64`.
pub(crate) const AUDIT_ARCHITECTURE: u32 = 0xc000_003e;

/// Length in bytes of the `syscall` instruction, and of `int 0x80`.
const SYSCALL_LENGTH: u64 = 2;
/// The selector of the code segment that 32-bit programs run in.
const CODE_SEGMENT_32: u64 = 0x23;

/// The calls that stop a thread, with their numbers on this processor.
///
/// A call that is missing here runs in the kernel at full speed and is never seen.
pub(crate) const TRAPPED: &[(libc::c_long, Call)] = &[
    // Reading a clock.
    (libc::SYS_clock_gettime, Call::ClockGettime),
    (libc::SYS_gettimeofday, Call::Gettimeofday),
    (libc::SYS_time, Call::Time),
    (libc::SYS_times, Call::Times),
    (libc::SYS_getrusage, Call::Getrusage),
    // Sleeping.
    (libc::SYS_nanosleep, Call::Nanosleep),
    (libc::SYS_clock_nanosleep, Call::ClockNanosleep),
    (libc::SYS_pause, Call::Pause),
    (libc::SYS_rt_sigsuspend, Call::SignalSuspend),
    (libc::SYS_rt_sigtimedwait, Call::SignalTimedWait),
    (libc::SYS_restart_syscall, Call::RestartSyscall),
    // Waiting for files.
    (libc::SYS_read, Call::Read),
    (libc::SYS_readv, Call::Readv),
    (libc::SYS_pread64, Call::Pread),
    (libc::SYS_recvfrom, Call::Receive { flags: Some(3) }),
    (libc::SYS_recvmsg, Call::Receive { flags: Some(2) }),
    (libc::SYS_recvmmsg, Call::Receive { flags: Some(3) }),
    (libc::SYS_accept, Call::Receive { flags: None }),
    (libc::SYS_accept4, Call::Receive { flags: None }),
    (libc::SYS_mq_timedreceive, Call::UseQueue { event: libc::POLLIN }),
    (libc::SYS_mq_timedsend, Call::UseQueue { event: libc::POLLOUT }),
    (libc::SYS_poll, Call::Poll),
    (libc::SYS_ppoll, Call::Ppoll),
    (libc::SYS_select, Call::Select),
    (libc::SYS_pselect6, Call::Pselect),
    (libc::SYS_epoll_wait, Call::EpollWait),
    (libc::SYS_epoll_pwait, Call::EpollPwait),
    (libc::SYS_epoll_pwait2, Call::EpollPwait2),
    // Making files durable.
    (libc::SYS_fsync, Call::SyncFile),
    (libc::SYS_fdatasync, Call::SyncFile),
    (libc::SYS_sync, Call::SyncAll),
    (libc::SYS_syncfs, Call::SyncAll),
    (libc::SYS_msync, Call::SyncMemory),
    (libc::SYS_sync_file_range, Call::SyncRange),
    // Waiting for a lock or for room, in calls that have a non-blocking form.
    (libc::SYS_flock, Call::LockFile),
    (libc::SYS_semop, Call::UseSemaphores { has_timeout: false }),
    (libc::SYS_semtimedop, Call::UseSemaphores { has_timeout: true }),
    (libc::SYS_msgsnd, Call::UseMessages { flags: 3 }),
    (libc::SYS_msgrcv, Call::UseMessages { flags: 4 }),
    // Waiting for another thread.
    (libc::SYS_futex, Call::Futex),
    (libc::SYS_futex_waitv, Call::Unsupported),
    (libc::SYS_sched_yield, Call::Yield),
    // Waiting for a child.
    (libc::SYS_wait4, Call::Wait4),
    (libc::SYS_waitid, Call::Waitid),
    // Timers.
    (libc::SYS_alarm, Call::Alarm),
    (libc::SYS_setitimer, Call::Setitimer),
    (libc::SYS_getitimer, Call::Getitimer),
    (libc::SYS_timer_create, Call::TimerCreate),
    (libc::SYS_timer_settime, Call::TimerSettime),
    (libc::SYS_timer_gettime, Call::TimerGettime),
    (libc::SYS_timer_getoverrun, Call::TimerGetoverrun),
    (libc::SYS_timer_delete, Call::TimerDelete),
    (libc::SYS_timerfd_create, Call::TimerfdCreate),
    (libc::SYS_timerfd_settime, Call::TimerfdSettime),
    (libc::SYS_timerfd_gettime, Call::TimerfdGettime),
    // Randomness, and machine-specific values.
    (libc::SYS_getrandom, Call::Getrandom),
    (libc::SYS_getcpu, Call::Getcpu),
    (libc::SYS_rseq, Call::Unsupported),
    (libc::SYS_sched_getaffinity, Call::GetAffinity),
    (libc::SYS_sched_setaffinity, Call::SetAffinity),
    // io_uring would let a program wait unseen; sockets and signalfds need special handling.
    (libc::SYS_io_uring_setup, Call::Unsupported),
    (libc::SYS_socket, Call::Socket),
    (libc::SYS_bind, Call::AddressSocket),
    (libc::SYS_connect, Call::AddressSocket),
    (libc::SYS_signalfd, Call::SignalFile),
    (libc::SYS_signalfd4, Call::SignalFile),
    // Threads and processes.
    (libc::SYS_clone, Call::Clone),
    (libc::SYS_clone3, Call::Clone3),
    (libc::SYS_execve, Call::Exec),
    (libc::SYS_execveat, Call::Exec),
    (libc::SYS_exit, Call::Exit),
    (libc::SYS_exit_group, Call::ExitGroup),
    (libc::SYS_set_tid_address, Call::SetTidAddress),
    // Thread and process ids: calls that return one, take one, or send a signal.
    (libc::SYS_getpid, Call::Getpid),
    (libc::SYS_gettid, Call::Gettid),
    (libc::SYS_getppid, Call::Getppid),
    (libc::SYS_getpgrp, Call::ReturnsId { argument: None }),
    (libc::SYS_getpgid, Call::ReturnsId { argument: Some(0) }),
    (libc::SYS_getsid, Call::ReturnsId { argument: Some(0) }),
    (libc::SYS_setsid, Call::ReturnsId { argument: None }),
    (libc::SYS_setpgid, Call::TakesIds { arguments: &[0, 1] }),
    (libc::SYS_pidfd_open, Call::TakesIds { arguments: &[0] }),
    (libc::SYS_prlimit64, Call::TakesIds { arguments: &[0] }),
    (libc::SYS_sched_setscheduler, Call::TakesIds { arguments: &[0] }),
    (libc::SYS_sched_getscheduler, Call::TakesIds { arguments: &[0] }),
    (libc::SYS_sched_setparam, Call::TakesIds { arguments: &[0] }),
    (libc::SYS_sched_getparam, Call::TakesIds { arguments: &[0] }),
    (libc::SYS_sched_setattr, Call::TakesIds { arguments: &[0] }),
    (libc::SYS_sched_getattr, Call::TakesIds { arguments: &[0] }),
    (libc::SYS_setpriority, Call::TakesIds { arguments: &[1] }),
    (libc::SYS_getpriority, Call::TakesIds { arguments: &[1] }),
    (libc::SYS_ioprio_set, Call::TakesIds { arguments: &[1] }),
    (libc::SYS_kcmp, Call::TakesIds { arguments: &[0, 1] }),
    (libc::SYS_process_vm_readv, Call::TakesIds { arguments: &[0] }),
    (libc::SYS_process_vm_writev, Call::TakesIds { arguments: &[0] }),
    (libc::SYS_get_robust_list, Call::TakesIds { arguments: &[0] }),
    (libc::SYS_kill, Call::Kill { arguments: &[0] }),
    (libc::SYS_tkill, Call::Kill { arguments: &[0] }),
    (libc::SYS_tgkill, Call::Kill { arguments: &[0, 1] }),
    (libc::SYS_rt_sigqueueinfo, Call::Kill { arguments: &[0] }),
    (libc::SYS_rt_tgsigqueueinfo, Call::Kill { arguments: &[0, 1] }),
    (libc::SYS_pidfd_send_signal, Call::Kill { arguments: &[] }),
];

/// Calls that stop a thread only if certain bits of an argument have a given value.
pub(crate) const TRAPPED_WHERE: &[(libc::c_long, Call, Bits)] = &[
    (libc::SYS_open, Call::Open { path: 0 }, Bits::set(1, libc::O_DSYNC)),
    (libc::SYS_open, Call::Open { path: 0 }, Bits::equal(1, libc::O_ACCMODE, libc::O_RDONLY)),
    (libc::SYS_openat, Call::Open { path: 1 }, Bits::set(2, libc::O_DSYNC)),
    (libc::SYS_openat, Call::Open { path: 1 }, Bits::equal(2, libc::O_ACCMODE, libc::O_RDONLY)),
    (libc::SYS_fcntl, Call::LockRange, Bits::equal(1, !0, libc::F_SETLKW)),
    (libc::SYS_fcntl, Call::LockRange, Bits::equal(1, !0, libc::F_OFD_SETLKW)),
    (libc::SYS_setsockopt, Call::SetSocketOption, Bits::equal(2, !0, libc::SO_RCVTIMEO)),
    (libc::SYS_setsockopt, Call::SetSocketOption, Bits::equal(2, !0, libc::TCP_NODELAY)),
    (libc::SYS_getsockopt, Call::GetSocketOption, Bits::equal(2, !0, libc::TCP_NODELAY)),
];

/// A call that stops a thread only if Go programs run as event loops.
pub(crate) const TRAPPED_FOR_GO: (libc::c_long, Call, Bits) =
    (libc::SYS_epoll_ctl, Call::WatchInput, Bits::equal(2, !0, libc::STDIN_FILENO));

/// Some bits of an argument of a call, and their value.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Bits {
    pub(crate) argument: u8,
    pub(crate) mask: u64,
    pub(crate) value: u64,
}

impl Bits {
    const fn equal(argument: u8, mask: i32, value: i32) -> Bits {
        Bits { argument, mask: mask as u32 as u64, value: value as u32 as u64 }
    }

    /// A flag that may have several bits: `O_SYNC` includes `O_DSYNC`.
    const fn set(argument: u8, flag: i32) -> Bits {
        Bits::equal(argument, flag, flag)
    }
}

/// The number of `write`, which is trapped only with a simulated network.
pub(crate) const WRITE: i64 = libc::SYS_write;

/// The call with this number, if it is trapped. Uses a table, since a linear search would cost more
/// than the rest of a trap.
pub(crate) fn call(number: i64) -> Option<Call> {
    use std::sync::LazyLock;
    static TABLE: LazyLock<Vec<Option<Call>>> = LazyLock::new(|| {
        let mut table = vec![None; 512];
        let whole = TRAPPED.iter().map(|&(number, call)| (number, call));
        let in_part = TRAPPED_WHERE.iter().chain([&TRAPPED_FOR_GO]);
        let in_part = in_part.map(|&(number, call, _)| (number, call));
        for (number, call) in whole.chain(in_part) {
            table[number as usize] = Some(call);
        }
        table
    });
    *TABLE.get(usize::try_from(number).ok()?)?
}

/// The registers of a stopped thread.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Registers(libc::user_regs_struct);

impl Registers {
    pub(crate) fn of(tid: Tid) -> Result<Registers, Gone> {
        sys::registers(tid).map(Registers)
    }

    pub(crate) fn store(&self, tid: Tid) -> Result<(), Gone> {
        sys::set_registers(tid, &self.0)
    }

    /// The number of the system call that the thread is in, or a negative number outside of one.
    pub(crate) fn call_number(&self) -> i64 {
        self.0.orig_rax as i64
    }

    /// At a seccomp stop, makes the kernel run another call instead. At a signal stop, sets the
    /// call to restart.
    pub(crate) fn set_call_number(&mut self, number: i64) {
        self.0.orig_rax = number as u64;
    }

    /// An argument of the call. The arguments survive the call.
    pub(crate) fn argument(&self, index: usize) -> u64 {
        let arguments = [self.0.rdi, self.0.rsi, self.0.rdx, self.0.r10, self.0.r8, self.0.r9];
        arguments[index]
    }

    pub(crate) fn set_argument(&mut self, index: usize, value: u64) {
        let slot = match index {
            0 => &mut self.0.rdi,
            1 => &mut self.0.rsi,
            2 => &mut self.0.rdx,
            3 => &mut self.0.r10,
            4 => &mut self.0.r8,
            5 => &mut self.0.r9,
            _ => panic!("a system call has six arguments, not {}", index + 1),
        };
        *slot = value;
    }

    /// What the call returned: a negative error number, or a result.
    pub(crate) fn result(&self) -> i64 {
        self.0.rax as i64
    }

    pub(crate) fn set_result(&mut self, result: i64) {
        self.0.rax = result as u64;
    }

    /// At a seccomp stop, makes the call return `result` without running. A call number of -1 tells
    /// the kernel to skip it.
    pub(crate) fn skip_call(&mut self, result: i64) {
        self.0.orig_rax = u64::MAX;
        self.0.rax = result as u64;
    }

    /// After a skipped call, makes a pending signal interrupt it: the call fails with `EINTR`, or
    /// is restarted if the handler asks for that.
    pub(crate) fn interrupt_call(&mut self, number: i64) {
        const ERESTARTSYS: i64 = 512;
        self.set_call_number(number);
        self.set_result(-ERESTARTSYS);
    }

    /// After a call, makes the thread repeat it when resumed.
    pub(crate) fn rewind_call(&mut self, number: i64) {
        self.0.rip -= SYSCALL_LENGTH;
        self.0.rax = number as u64;
        self.0.orig_rax = u64::MAX;
    }

    /// Sets up a thread that is outside a call to make one from `instruction` when resumed.
    pub(crate) fn begin_call(
        &mut self,
        instruction: u64,
        number: libc::c_long,
        arguments: [u64; 6],
    ) {
        self.0.rip = instruction;
        (self.0.orig_rax, self.0.rax) = (u64::MAX, number as u64);
        for (index, value) in arguments.into_iter().enumerate() {
            self.set_argument(index, value);
        }
    }

    /// The instruction by which the thread made the call that it is in, or has just left.
    pub(crate) fn call_instruction(&self) -> u64 {
        self.0.rip - SYSCALL_LENGTH
    }

    /// Makes a thread that is outside a call resume at another instruction, with another stack.
    pub(crate) fn go_to(&mut self, instruction: u64, stack: u64) {
        (self.0.rip, self.0.rsp) = (instruction, stack);
    }

    /// The instruction pointer.
    pub(crate) fn instruction(&self) -> u64 {
        self.0.rip
    }

    /// The stack pointer. In a freshly loaded program, it points to the argument count.
    pub(crate) fn stack(&self) -> u64 {
        self.0.rsp
    }

    /// The frame pointer, if the code keeps one.
    pub(crate) fn frame(&self) -> u64 {
        self.0.rbp
    }

    pub(crate) fn is_32_bit(&self) -> bool {
        self.0.cs == CODE_SEGMENT_32
    }

    /// The flags, stack and child-id address that `clone` was called with. `CLONE_SETTLS` and the
    /// rest do not matter here.
    pub(crate) fn clone_arguments(&self) -> CloneArguments {
        CloneArguments { flags: self.0.rdi, parent_tid: self.0.rdx, child_tid: self.0.r10 }
    }

    pub(crate) fn set_clone_flags(&mut self, flags: u64) {
        self.0.rdi = flags;
    }

    /// If the next instruction reads the time-stamp counter, sets these registers as if it had read
    /// `counter`, and returns true.
    pub(crate) fn emulate_counter_read(&mut self, tid: Tid, counter: u64) -> bool {
        const RDTSC: [u8; 2] = [0x0f, 0x31];
        const RDTSCP: [u8; 3] = [0x0f, 0x01, 0xf9];
        let mut bytes = [0; 3];
        // The instruction may end at a page boundary, so the third byte is read only when needed.
        if sys::read_memory(tid, self.0.rip, &mut bytes[..2]).is_err() {
            return false;
        }
        let length = if bytes[..2] == RDTSC {
            2
        } else if bytes[..2] == RDTSCP[..2]
            && sys::read_memory(tid, self.0.rip, &mut bytes).is_ok()
            && bytes == RDTSCP
        {
            // RDTSCP also returns the CPU number.
            self.0.rcx = 0;
            3
        } else {
            return false;
        };
        self.0.rax = counter & 0xffff_ffff;
        self.0.rdx = counter >> 32;
        self.0.rip += length;
        true
    }
}

/// The arguments of `clone`, `fork` or `vfork`.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct CloneArguments {
    pub(crate) flags: u64,
    pub(crate) parent_tid: u64,
    pub(crate) child_tid: u64,
}

/// The `clone` arguments equivalent to the older `fork` and `vfork`, which not every processor has.
pub(crate) fn clone_arguments_of_old_call(number: i64) -> CloneArguments {
    let flags = if number == libc::SYS_vfork { libc::CLONE_VM | libc::CLONE_VFORK } else { 0 };
    CloneArguments { flags: flags as u64, ..CloneArguments::default() }
}
