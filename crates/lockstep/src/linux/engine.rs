//! Runs a program, one thread at a time.
//!
//! - `handle`: the operations that the caller sees; `idle`: the loop of one step;
//! - `turn`: runs a thread until it waits, yields or exits; `dispatch`: handles its calls;
//! - `instructions`: its trapped instructions; `signals`: its signals, and the watchdog's nudges;
//! - `nudges`: keeps those from changing the run; `call_log`: describes the calls;
//! - `family`: fork, exec and exit;
//! - `loops`: stops a thread that spins without calls; `probe`: finds out whether it does;
//! - `preemption`: when a loop is stopped without that proof;
//! - `stalls`: holds a thread at a call or an instruction, so that others can overtake it;
//! - `shortcuts`: lets a thread make frequent calls without stopping.

mod call_log;
mod dispatch;
mod family;
mod flow;
mod handle;
mod idle;
mod instructions;
mod loops;
mod nudges;
mod preemption;
mod probe;
mod shortcuts;
mod signals;
mod stalls;
mod turn;
