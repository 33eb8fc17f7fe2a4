//! The integration tests of this crate, linked as one program.

#![cfg(supervisor)]

mod bad_programs;
mod budget;
mod clock_page;
#[cfg(test)]
mod conformance;
mod containers;
#[cfg(test)]
mod copies;
#[cfg(target_arch = "x86_64")]
mod counter_trap;
mod death;
mod disks;
mod folders;
mod forks;
mod go_event_loop;
mod host;
mod leaks;
mod limits;
#[cfg(test)]
mod machines;
mod network;
mod sanitizers;
#[cfg(target_arch = "x86_64")]
mod shortcuts;
mod sockets;
mod spinning;
#[cfg(test)]
mod stalls;
#[cfg(test)]
mod support;
mod time;
mod turns;
mod waits;

#[expect(dead_code, reason = "each crate uses a part of it")]
#[path = "../../../tests/requirements.rs"]
mod requirements;
