//! Partial order sampling.

use glomers_node::Random;

use super::{Scheduler, Waiting};

/// Each message has a random priority, and so does the choice to let time pass. A message gets a
/// new priority when another overtakes it to the same host. Otherwise a message that lost once
/// would probably lose again, and some orders would hardly ever occur.
#[derive(Debug)]
pub(super) struct Pos {
    random: Random,
    /// Message numbers with their priorities, sorted by number.
    priorities: Vec<(u64, f64)>,
}

impl Pos {
    pub(super) fn new(random: Random) -> Self {
        Self { random, priorities: Vec::new() }
    }
}

impl Scheduler for Pos {
    fn next(&mut self, waiting: &[Waiting]) -> Option<usize> {
        let mut known = std::mem::take(&mut self.priorities).into_iter().peekable();
        self.priorities.extend(waiting.iter().map(|message| {
            while known.next_if(|(number, _)| *number < message.message).is_some() {}
            known
                .next_if(|(number, _)| *number == message.message)
                .unwrap_or_else(|| (message.message, self.random.f64()))
        }));
        let clock = self.random.f64();
        let highest = self
            .priorities
            .iter()
            .enumerate()
            .max_by(|(_, one), (_, other)| one.1.total_cmp(&other.1));
        let (index, _) = highest.filter(|(_, (_, priority))| *priority > clock)?;
        for (message, priority) in waiting.iter().zip(&mut self.priorities) {
            if message.dest == waiting[index].dest {
                priority.1 = self.random.f64();
            }
        }
        Some(index)
    }
}
