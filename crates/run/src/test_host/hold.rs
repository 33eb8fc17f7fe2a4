//! Makes the test and its clocks stand still for an experiment.

use std::ops::Range;
use std::time::Duration;

use glomers_node::Time;
use glomers_plan::Plan;
use glomers_plan::cluster_file::TEST;
use glomers_plan::test::Hold;
use glomers_world::World;

use super::contact::CLOCK_ERROR;

#[derive(Default)]
pub(super) struct Holds {
    /// When the test is held.
    planned: Option<Range<Time>>,
    has_running_clocks: bool,
    /// The next end of that period.
    planned_due: Option<Time>,
    /// When the test's connections to its own host are to fall silent.
    withholding_due: Option<Time>,
    /// The ports that then keep working.
    mocks: Vec<u16>,
    held_since: Option<Time>,
    /// The end of each hold, and how far it has set the test's clocks back.
    past: Vec<(Time, Duration)>,
}

impl Holds {
    pub(super) fn new(plan: &Plan, origin: Time) -> Self {
        let hold = plan.test_rules.intervention.hold.as_ref();
        let planned = hold.and_then(Hold::period).map(|it| origin + it.start..origin + it.end);
        let (withholding_due, mocks) = match hold {
            Some(Hold::Unanswered { at, mocks, .. }) => (Some(origin + *at), mocks.clone()),
            _ => (None, Vec::new()),
        };
        Self {
            planned_due: planned.as_ref().map(|hold| hold.start),
            planned,
            withholding_due,
            mocks,
            has_running_clocks: matches!(hold, Some(Hold::Delayed(_))),
            ..Self::default()
        }
    }

    pub(super) fn due(&self) -> Option<Time> {
        [self.planned_due, self.withholding_due].into_iter().flatten().min()
    }

    /// Call it after each turn.
    pub(super) fn act(&mut self, world: &mut World) {
        if self.withholding_due.take_if(|due| *due <= world.now()).is_some()
            && let Some(host) = world.find(&TEST.into())
        {
            world.withhold_own_requests(host, &self.mocks);
        }
        if let Some(due) = self.planned_due.take_if(|due| *due <= world.now()) {
            self.planned_due = self.planned.as_ref().map(|hold| hold.end).filter(|end| due < *end);
            self.apply(world);
        }
    }

    fn apply(&mut self, world: &mut World) {
        let now = world.now();
        let is_held = self.planned.iter().any(|it| it.contains(&now));
        if is_held == self.held_since.is_some() {
            return;
        }
        let Some(host) = world.find(&TEST.into()) else { return };
        if let Some(since) = self.held_since.take() {
            let lost = if self.has_running_clocks { Duration::ZERO } else { now.since(since) };
            self.past.push((now, lost));
            world.thaw(host, lost);
        } else {
            self.held_since = Some(now);
            world.pause(host);
        }
    }

    /// The time at which the test's own clock was this much before what it is `now`.
    pub(super) fn before(&self, now: Time, mut offset: Duration) -> Time {
        for &(end, lost) in self.past.iter().rev() {
            if end <= now && now + CLOCK_ERROR < end + offset {
                offset += lost;
            }
        }
        Time::ZERO + now.since(Time::ZERO).saturating_sub(offset)
    }

    /// How long the test's clocks had run at this time.
    pub(super) fn own_time(&self, time: Time) -> Duration {
        let time = self.resumed(time);
        let lost = self.past.iter().filter(|(end, _)| *end <= time).map(|(_, lost)| *lost);
        time.since(Time::ZERO).saturating_sub(lost.sum())
    }

    /// This time, or the end of the hold that contains it.
    pub(super) fn resumed(&self, time: Time) -> Time {
        let next = self.past.iter().find(|(end, _)| time <= *end);
        next.filter(|(end, lost)| *end <= time + *lost).map_or(time, |(end, _)| *end)
    }

    pub(super) fn released_at(&self) -> Time {
        let planned = self.planned.as_ref().map(|hold| hold.end);
        planned.max(self.past.last().map(|(end, _)| *end)).unwrap_or(Time::ZERO)
    }
}
