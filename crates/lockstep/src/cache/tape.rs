//! The tapes of one start of a program. They share their beginnings, so they form a tree.

use std::any::{Any, TypeId};
use std::cell::{Cell, Ref, RefCell};
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::{Rc, Weak};
use std::time::Duration;

use crate::calls::{Call, Reply, View};
use crate::linux::copies::{Files, Template};
use crate::net::SocketEvent;
use crate::program::Program;

/// What determines a program before its first call.
pub(super) struct Origin {
    pub(super) program: Program,
    pub(super) files: Rc<Files>,
    pub(super) view: View,
    /// How long its last template has taken, whether or not it was refused.
    pub(super) freezing: Cell<Duration>,
    /// How many in a row have been refused.
    pub(super) refusals: Cell<u32>,
}

/// Consecutive calls. An index counts the calls that have been made.
pub(super) struct Branch {
    pub(super) origin: Rc<Origin>,
    /// Where it begins. `None` for the first branch of an origin.
    pub(super) parent: Option<Position>,
    entries: RefCell<Vec<Entry>>,
    children: RefCell<BTreeMap<usize, Vec<Weak<Branch>>>>,
    /// The answers to rare queries, by the type of their function.
    answers: RefCell<BTreeMap<(usize, TypeId), Rc<dyn Any>>>,
    pub(super) templates: RefCell<BTreeMap<usize, Rc<KeptTemplate>>>,
    /// The number of the last run that has used it.
    pub(super) used_in: Cell<u64>,
    pub(super) bytes: Cell<usize>,
}

pub(super) struct Entry {
    pub(super) call: Call<'static>,
    pub(super) reply: Reply,
    /// After the call.
    pub(super) view: Rc<View>,
    pub(super) cost: Duration,
    /// How often a restored program has got the call again.
    pub(super) repetitions: Cell<u32>,
    /// Any budget of at least this size is known to suffice.
    pub(super) budget: Duration,
}

pub(super) struct KeptTemplate {
    pub(super) template: Template,
    /// The time of the steps since the template before it.
    pub(super) saves: Duration,
    /// The last run that has made or copied it, or has copied a template after it.
    pub(super) used_in: Cell<u64>,
    pub(super) bytes: Cell<usize>,
}

/// The state of a program after some calls.
#[derive(Clone)]
pub(super) struct Position {
    pub(super) branch: Rc<Branch>,
    pub(super) index: usize,
}

impl Branch {
    pub(super) fn new(origin: Rc<Origin>, parent: Option<Position>) -> Rc<Branch> {
        let (entries, children, answers, templates, used_in, bytes) = Default::default();
        Rc::new(Branch { origin, parent, entries, children, answers, templates, used_in, bytes })
    }

    pub(super) fn entries(&self, range: Range<usize>) -> Ref<'_, [Entry]> {
        Ref::map(self.entries.borrow(), |entries| &entries[range])
    }
}

impl Position {
    /// The position after a call, if that is known.
    pub(super) fn after(&self, call: &Call<'_>) -> Option<Position> {
        let Position { branch, index } = self;
        let has_call = |branch: &Branch, index: usize| {
            branch.entries.borrow().get(index).is_some_and(|entry| entry.call == *call)
        };
        if has_call(branch, *index) {
            return Some(Position { branch: Rc::clone(branch), index: index + 1 });
        }
        let children = branch.children.borrow();
        let mut children = children.get(index)?.iter().filter_map(Weak::upgrade);
        children.find(|child| has_call(child, 0)).map(|branch| Position { branch, index: 1 })
    }

    /// The last call. `None` before the first.
    pub(super) fn entry(&self) -> Option<Ref<'_, Entry>> {
        Ref::filter_map(self.branch.entries.borrow(), |all| all.get(self.index.checked_sub(1)?))
            .ok()
    }

    /// Moves to a new branch, which is empty.
    pub(super) fn branch_off(&mut self) -> Rc<Branch> {
        let child = Branch::new(Rc::clone(&self.branch.origin), Some(self.clone()));
        let mut children = self.branch.children.borrow_mut();
        let siblings = children.entry(self.index).or_default();
        siblings.retain(|sibling| sibling.strong_count() > 0);
        siblings.push(Rc::downgrade(&child));
        drop(children);
        *self = Position { branch: Rc::clone(&child), index: 0 };
        child
    }

    pub(super) fn is_at_end(&self) -> bool {
        self.index == self.branch.entries.borrow().len()
    }

    /// Appends an entry to a branch that ends here.
    pub(super) fn push(&mut self, entry: Entry) {
        self.branch.bytes.update(|bytes| bytes + entry.bytes());
        self.branch.entries.borrow_mut().push(entry);
        self.index += 1;
    }

    pub(super) fn answer<T: Clone + 'static>(&self, query: TypeId) -> Option<T> {
        self.branch.answers.borrow().get(&(self.index, query))?.downcast_ref().cloned()
    }

    pub(super) fn keep_answer<T: 'static>(&self, query: TypeId, answer: T) {
        self.branch.answers.borrow_mut().insert((self.index, query), Rc::new(answer));
    }

    /// This position, and then the one at which its branch begins, and so on.
    pub(super) fn ancestry(&self) -> impl Iterator<Item = &Position> {
        std::iter::successors(Some(self), |position| position.branch.parent.as_ref())
    }
}

impl KeptTemplate {
    /// The time that it saves per byte, if it is used as rarely as it has been until this run.
    pub(super) fn worth(&self, run: u64) -> f64 {
        let runs = run - self.used_in.get() + 1;
        self.saves.as_secs_f64() / (self.bytes.get() + 1) as f64 / runs as f64
    }
}

impl Entry {
    pub(super) fn is_step(&self) -> bool {
        matches!(self.call, Call::Step { .. })
    }

    /// About how much memory it takes.
    fn bytes(&self) -> usize {
        let sent = match &self.call {
            Call::Step { input: bytes, .. } | Call::Deliver(_, bytes) => bytes.len(),
            Call::DeliverDatagram(datagram) => datagram.bytes.len(),
            _ => 0,
        };
        let of_event = |event: &SocketEvent| match event {
            SocketEvent::Data { bytes, .. } => size_of_val(event) + bytes.len(),
            _ => size_of_val(event),
        };
        let received = match &self.reply {
            Reply::Printed(output) => output.stdout.len() + output.stderr.len(),
            Reply::Events(events) => events.iter().map(of_event).sum(),
            Reply::Datagrams(datagrams) => datagrams.iter().map(|it| it.bytes.len()).sum(),
            _ => 0,
        };
        size_of::<Entry>() + size_of::<View>() + sent + received
    }
}
