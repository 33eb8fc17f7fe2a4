//! Which threads are free to invoke an operation.

use glomers_node::{Random, Time};

/// The threads without an operation: a set with a constant-time random pick.
#[derive(Debug, Clone)]
pub struct FreeThreads {
    free: Vec<usize>,
    /// The position of each thread in `free`, or `BUSY`.
    position: Vec<usize>,
    /// The aim, and the number of nodes.
    favored: Option<(Aim, usize)>,
    /// `None` during a fault.
    pub calm: Option<Calm>,
}

/// A period without faults, in which reads can show what the faults have done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Calm {
    /// When it began.
    pub since: Time,
    /// Whether no further fault follows.
    pub is_final: bool,
}

/// The load that an attack needs. A workload may ignore what is `wanted`.
#[derive(Debug, Clone, Copy)]
pub struct Aim {
    /// The index of the node that should get most operations.
    pub node: usize,
    /// `None` for the usual operations.
    pub wanted: Option<Wanted>,
}

/// The operations that an attack needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wanted {
    /// Reads of the data that other nodes may have changed.
    Reads,
    /// Changes of one key, without a rival on another node.
    Writes,
    /// Many changes in a short time.
    Backlog,
    /// No operation at all.
    Nothing,
}

const BUSY: usize = usize::MAX;
/// The probability that a thread of the favored node is picked, if one is free.
const FAVOR: f64 = 0.7;

impl FreeThreads {
    /// All of `count` threads, free.
    pub fn all(count: usize) -> Self {
        Self {
            free: (0..count).collect(),
            position: (0..count).collect(),
            favored: None,
            calm: None,
        }
    }

    /// Makes [`pick`](Self::pick) favor the threads of one node, or of none.
    pub fn favor(&mut self, aim: Option<Aim>, node_count: usize) {
        self.favored = aim.map(|aim| (aim, node_count));
    }

    pub(crate) fn wanted(&self) -> Option<Wanted> {
        self.favored?.0.wanted
    }

    /// A random free thread. Each is equally likely, unless a sweep aims the load at one node.
    pub fn pick(&self, random: &mut Random) -> Option<usize> {
        if let Some((Aim { node, wanted }, node_count)) = self.favored {
            let favored = || self.free.iter().copied().filter(|thread| thread % node_count == node);
            let count = favored().count() as u64;
            if count > 0 && (wanted == Some(Wanted::Writes) || random.chance(FAVOR)) {
                return favored().nth(random.below(count) as usize);
            }
        }
        match self.free.len() {
            0 => None,
            1 => Some(self.free[0]),
            count => Some(self.free[random.below(count as u64) as usize]),
        }
    }

    /// Whether a thread is free.
    pub fn contains(&self, thread: usize) -> bool {
        self.position[thread] != BUSY
    }

    /// How many threads are free.
    pub fn count(&self) -> usize {
        self.free.len()
    }

    /// Whether no operation is in progress.
    pub fn are_all(&self) -> bool {
        self.free.len() == self.position.len()
    }

    /// Takes a thread that is free.
    pub fn take(&mut self, thread: usize) {
        let position = std::mem::replace(&mut self.position[thread], BUSY);
        assert!(
            position != BUSY,
            "thread {thread} got a second operation while one was in progress"
        );
        self.free.swap_remove(position);
        if let Some(&moved) = self.free.get(position) {
            self.position[moved] = position;
        }
    }

    /// Marks a thread as free.
    pub fn give_back(&mut self, thread: usize) {
        assert!(
            !self.contains(thread),
            "thread {thread} completed an operation that it had not invoked"
        );
        self.position[thread] = self.free.len();
        self.free.push(thread);
    }
}
