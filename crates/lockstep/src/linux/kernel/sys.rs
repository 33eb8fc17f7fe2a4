//! System calls about other processes and their files. Only those for which neither `rustix` nor
//! `nix` has a safe form are `unsafe` here, and each function is safe to call with any argument.
#![expect(unsafe_code, reason = "these calls have no safe wrapper")]

mod shared_page;
pub(crate) mod system_v;

use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::{io, ptr};

use nix::errno::Errno;
use nix::libc;
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, WaitId, WaitIdOptions};
pub(crate) use shared_page::{PAGE_WORDS, SharedPage};

use super::{Error, Result, Tid};
use crate::fork_lock::await_forks;

/// A descriptor for a process, which keeps referring to it even if its id is reused.
pub(crate) fn open_pidfd(process: Tid) -> io::Result<OwnedFd> {
    let process = Pid::from_raw(process).ok_or(Errno::ESRCH)?;
    Ok(rustix::process::pidfd_open(process, PidfdFlags::empty())?)
}

/// Duplicates a descriptor of another process: the same open file, until the copy is dropped.
pub(crate) fn duplicate_from(pidfd: &OwnedFd, descriptor: i32) -> Result<OwnedFd> {
    if descriptor < 0 {
        return Err(Errno::EBADF.into());
    }
    await_forks();
    rustix::process::pidfd_getfd(pidfd, descriptor, PidfdGetfdFlags::empty())
        .map_err(|error| Error::of_access(Errno::from_raw(error.raw_os_error())))
}

/// Reaps a process that has ended, if this process is its parent. Returns whether it is gone.
pub(crate) fn reap(pidfd: &OwnedFd) -> bool {
    let options = WaitIdOptions::from_bits_retain((libc::WEXITED | libc::__WALL) as u32);
    let process = WaitId::PidFd(std::os::fd::AsFd::as_fd(pidfd));
    let _not_ours = rustix::process::waitid(process, options | WaitIdOptions::NOHANG);
    let no_info = ptr::null::<libc::siginfo_t>();
    // SAFETY: the call takes numbers and a null pointer. Signal 0 only tests for the process.
    unsafe { libc::syscall(libc::SYS_pidfd_send_signal, pidfd.as_raw_fd(), 0, no_info, 0) < 0 }
}

/// The number of unread bytes in a socket, or in a pipe from either end.
pub(crate) fn unread_bytes(file: &OwnedFd) -> usize {
    rustix::io::ioctl_fionread(file).map_or(0, |count| count as usize)
}

/// Creates a signalfd. It reads the signals of whichever process uses it.
pub(crate) fn signal_file(signals: u64) -> nix::Result<OwnedFd> {
    let (set, size) = (&raw const signals, size_of_val(&signals));
    // SAFETY: the kernel reads a set of the given size, and returns a new descriptor.
    unsafe {
        let descriptor = libc::syscall(libc::SYS_signalfd4, -1, set, size, libc::SFD_CLOEXEC);
        Errno::result(descriptor).map(|descriptor| OwnedFd::from_raw_fd(descriptor as i32))
    }
}

/// Sends a signal to a process. It is not an error if the process is gone.
pub(crate) fn kill(process: Tid, signal: i32) {
    // SAFETY: the call takes two numbers.
    unsafe { libc::kill(process, signal) };
}

/// Sends a signal to a thread of a process. It is not an error if the thread is gone.
pub(crate) fn kill_thread(process: Tid, thread: Tid, signal: i32) {
    // SAFETY: the call takes three numbers.
    unsafe { libc::syscall(libc::SYS_tgkill, process, thread, signal) };
}

/// The address of a thread's list of robust mutexes, if it has one.
pub(crate) fn robust_list(thread: Tid) -> Option<u64> {
    let (mut head, mut length) = (0_u64, 0_usize);
    // SAFETY: the kernel writes one pointer and one size. On failure both stay 0.
    unsafe { libc::syscall(libc::SYS_get_robust_list, thread, &raw mut head, &raw mut length) };
    (head != 0).then_some(head)
}

/// The value of a socket's option, as 32-bit words. All are zero after an error.
pub(crate) fn socket_option<const N: usize>(socket: &OwnedFd, level: i32, name: i32) -> [i32; N] {
    let mut value = [0; N];
    let (pointer, mut length) = (value.as_mut_ptr().cast(), size_of_val(&value) as libc::socklen_t);
    // SAFETY: the kernel writes at most `length` bytes, and the length.
    unsafe { libc::getsockopt(socket.as_raw_fd(), level, name, pointer, &raw mut length) };
    value
}

/// Sets an option whose value is one `int`. Returns false if the socket has no such option.
pub(crate) fn set_socket_option(socket: &OwnedFd, level: i32, name: i32, value: i32) -> bool {
    let (pointer, length) = ((&raw const value).cast(), size_of_val(&value) as libc::socklen_t);
    // SAFETY: the kernel reads at most one int.
    unsafe { libc::setsockopt(socket.as_raw_fd(), level, name, pointer, length) == 0 }
}
