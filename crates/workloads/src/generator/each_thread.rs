//! Issues one operation on every thread, such as the final reads.

use glomers_check::{Operation, OperationKind};

use super::{Context, Generator, Next, OperationRequest};

/// Lets every thread invoke one operation, in the order in which they are free.
pub struct EachThread {
    /// What each thread invokes.
    request: OperationRequest,
    /// Whether each thread repeats it until it fails or returns nil.
    is_repeated: bool,
    is_done: Vec<bool>,
}

impl EachThread {
    /// Every thread invokes `request`. Its `thread` field is ignored.
    pub fn new(request: OperationRequest) -> Self {
        Self { request, is_repeated: false, is_done: Vec::new() }
    }

    /// Every thread invokes `request` until it fails or returns nil, such as a dequeue until the
    /// queue is empty.
    pub fn until_nothing(request: OperationRequest) -> Self {
        Self { is_repeated: true, ..Self::new(request) }
    }
}

impl Generator for EachThread {
    fn next(&mut self, context: &mut Context<'_>) -> Next {
        self.is_done.resize(context.processes.len(), false);
        let mut waits = false;
        for (thread, is_done) in
            self.is_done.iter_mut().enumerate().filter(|(_, is_done)| !**is_done)
        {
            if context.free.contains(thread) {
                *is_done = !self.is_repeated;
                return Next::Operation(OperationRequest { thread, ..self.request.clone() });
            }
            waits = true;
        }
        if waits { Next::WhenFree } else { Next::Done }
    }

    fn observe(&mut self, thread: usize, operation: &Operation) {
        let found_nothing = match operation.kind {
            OperationKind::Ok => operation.value.is_nil(),
            OperationKind::Fail => true,
            OperationKind::Invoke | OperationKind::Info => false,
        };
        // The completion may belong to an operation of another generator.
        if found_nothing && operation.f == self.request.f && thread < self.is_done.len() {
            self.is_done[thread] = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use glomers_check::Value;
    use glomers_node::{Random, Time};

    use super::*;
    use crate::generator::FreeThreads;

    #[test]
    fn every_thread_reads_once_and_a_busy_one_is_waited_for() {
        let mut random = Random::derive(1, "workload");
        let mut free = FreeThreads::all(3);
        free.take(1);
        let mut generator =
            EachThread::new(OperationRequest::new(0, "read", ()).with("final?", true));
        let mut ask = |free: &FreeThreads| {
            generator.next(&mut Context {
                now: Time::ZERO,
                free,
                processes: &[0, 1, 2],
                random: &mut random,
            })
        };
        let read = |thread| {
            Next::Operation(OperationRequest::new(thread, "read", ()).with("final?", true))
        };
        assert_eq!([ask(&free), ask(&free), ask(&free)], [read(0), read(2), Next::WhenFree]);
        free.give_back(1);
        assert_eq!([ask(&free), ask(&free)], [read(1), Next::Done]);
    }

    #[test]
    fn a_thread_repeats_until_there_is_nothing_left() {
        let mut random = Random::derive(1, "workload");
        let free = FreeThreads::all(1);
        let mut generator = EachThread::until_nothing(OperationRequest::new(0, "dequeue", ()));
        let mut ask = |generator: &mut EachThread| {
            generator.next(&mut Context {
                now: Time::ZERO,
                free: &free,
                processes: &[0],
                random: &mut random,
            })
        };
        let dequeue = Next::Operation(OperationRequest::new(0, "dequeue", ()));
        for found in [Value::from(7), Value::Nil] {
            assert_eq!(ask(&mut generator), dequeue);
            let invoked = Operation::invoke(0, "dequeue", ());
            generator.observe(0, &invoked);
            generator.observe(0, &invoked.completed(OperationKind::Ok, found));
        }
        assert_eq!(ask(&mut generator), Next::Done);
    }
}
