//! What the table says about a system call.

use nix::errno::Errno;

use crate::linux::calls::machine;
use crate::linux::loader::filter::{Condition, Trap};
use crate::linux::state::request::{Action, Finish, Outcome, Request};
use crate::linux::state::tree::Tree;

type Handler = fn(&mut Tree, &mut Request) -> Outcome;
type Finisher = fn(&mut Tree, &mut Request, &Finish) -> Outcome;

pub(crate) struct Row {
    /// The names of the calls, separated by spaces.
    names: &'static str,
    class: Class,
    pub(super) when: When,
    handler: Handler,
    /// Decides after the kernel has executed the call, if the handler has asked for that.
    pub(crate) finisher: Finisher,
    /// Whether the call counts toward the pause of a program that never rests.
    pub(crate) is_work: bool,
    is_interruptible: bool,
}

/// How a call compares with the same call on Linux.
///
/// Any call that blocks in the kernel also records a limit, which the watchdog detects.
#[derive(Clone, Copy)]
#[expect(dead_code, reason = "the reasons are for the table's readers")]
pub(super) enum Class {
    /// It has Linux's effects and results, in the program's own ids and paths, and in virtual time.
    Exact,
    /// The supervisor answers as some Linux machine could. The text describes that machine, and
    /// the uses that record a limit instead.
    Modeled(&'static str),
    /// It differs, or it depends on the real machine, but no correct program fails because of that.
    /// The text says why.
    Harmless(&'static str),
    /// It fails and records a limit.
    Limit(Refusal),
}

/// Why a call is a limit.
#[derive(Clone, Copy)]
pub(super) enum Refusal {
    /// It would change the real machine, so it fails with `EPERM`.
    ChangesMachine,
    /// Virtual time can't support it, so it fails with this error.
    Unsupported(Errno),
}

/// For which programs and arguments a call is trapped. Otherwise the kernel executes it.
#[derive(Clone, Copy)]
pub(super) enum When {
    Never,
    Always,
    If(&'static [Condition]),
    OnMachine,
    /// On a private machine, or if the durable state of the files is tracked.
    OnDisk,
    OnDiskIf(&'static [Condition]),
    /// Like `If`, but only if that state is tracked.
    TrackedIf(&'static [Condition]),
    OnNetwork,
    /// Without a network, stalls or a log, writes to the supervisor's own pipes need no trap.
    Written,
    ForGoInput,
    ForIoctl,
    /// Only if the program can have breakpoints.
    ForBreakpoints(Trap),
}

/// Calls that have a handler.
pub(super) const fn row(names: &'static str, class: Class, handler: Handler) -> Row {
    let finisher: Finisher = |_, request, _| request.as_executed();
    Row {
        names,
        class,
        when: When::Always,
        handler,
        finisher,
        is_work: true,
        is_interruptible: false,
    }
}

/// Calls that run in the kernel at full speed.
pub(super) const fn untrapped(names: &'static str, class: Class) -> Row {
    assert!(matches!(class, Class::Exact | Class::Harmless(_)), "this class needs a trap");
    row(names, class, |_, _| Ok(Action::Execute)).when(When::Never)
}

/// Calls that fail with `ENOSYS`. That is no limit if common kernels or containers lack them too,
/// because their users then have a fallback.
pub(super) const fn absent(names: &'static str, reason: &'static str) -> Row {
    row(names, Class::Harmless(reason), |_, _| Err(Errno::ENOSYS.into()))
}

/// Calls that always fail and record a limit.
pub(super) const fn limit(names: &'static str, refusal: Refusal) -> Row {
    row(names, Class::Limit(refusal), |_, _| unreachable!("the class decides"))
}

impl Row {
    pub(super) const fn when(self, when: When) -> Row {
        Row { when, ..self }
    }

    pub(super) const fn then(self, finisher: Finisher) -> Row {
        Row { finisher, ..self }
    }

    /// For calls that an earlier release did not trap. Its replays depend on which calls are work.
    pub(super) const fn uncounted(self) -> Row {
        Row { is_work: false, ..self }
    }

    /// For calls that a pending signal restarts or shortens, even if they don't wait.
    pub(super) const fn interruptible(self) -> Row {
        Row { is_interruptible: true, ..self }
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &'static str> {
        self.names.split(' ')
    }

    /// Decides about a trapped call.
    pub(crate) fn decide(&self, tree: &mut Tree, request: &mut Request) -> Outcome {
        match self.class {
            Class::Limit(Refusal::ChangesMachine) => Err(machine::refuse(tree, request.name())),
            Class::Limit(Refusal::Unsupported(error)) => {
                Err(machine::unsupported(tree, &format!("`{}`", request.name()), error))
            }
            _ => match (self.handler)(tree, request)? {
                Action::Execute if self.is_interruptible => Ok(Action::ExecuteUndisturbed),
                action => Ok(action),
            },
        }
    }
}
