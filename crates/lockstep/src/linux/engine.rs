//! Runs a program, one thread at a time.
//!
//! - `handle`: the operations that the caller sees; `idle`: the loop of one step;
//! - `turn`: runs a thread until it waits, yields or exits; `dispatch`: handles its calls;
//! - `signals`: its signals, its trapped instructions, and the watchdog's nudges;
//! - `family`: fork, exec and exit;
//! - `loops`: stops a thread that spins without calls; `probe`: finds out whether it does;
//! - `stalls`: holds a thread at a call or an instruction, so that others can overtake it;
//! - `shortcuts`: lets a thread make frequent calls without stopping.

mod dispatch;
mod family;
mod flow;
mod handle;
mod idle;
mod loops;
mod probe;
mod shortcuts;
mod signals;
mod stalls;
mod turn;
