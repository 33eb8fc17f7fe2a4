//! The layout of the page that the supervisor shares with a program, as indexes of 64-bit words.

/// The number of clocks in the page. Each has two words, from the start of the page: seconds and
/// nanoseconds. Negative nanoseconds mean that the supervisor must be asked.
pub(crate) const CLOCKS: usize = 12;
/// The microseconds of the time of day.
pub(crate) const MICROSECONDS: usize = 2 * CLOCKS;
/// The number of clock reads left that need no system call.
pub(crate) const READS_LEFT: usize = MICROSECONDS + 1;
/// The set of the clocks that advance by 1 ns at each read, and the number of such reads since the
/// clocks were set.
pub(crate) const TICKING: usize = READS_LEFT + 1;
pub(crate) const TICKS: usize = TICKING + 1;

/// The id of the thread that has the turn, and the id of its process.
pub(crate) const TURN: usize = TICKS + 1;
pub(crate) const PROCESS: usize = TURN + 1;
/// The shortcuts that the thread may take, as a set of the following bits.
pub(crate) const PERMITS: usize = PROCESS + 1;
pub(crate) const MAY_GET_IDS: u64 = 1;
pub(crate) const MAY_WAKE: u64 = 2;
pub(crate) const MAY_READ: u64 = 4;
pub(crate) const MAY_READ_EMPTY: u64 = 8;
pub(crate) const MAY_READ_INPUT: u64 = 16;
pub(crate) const MAY_STAT_PATHS: u64 = 32;
pub(crate) const MAY_STAT_DESCRIPTORS: u64 = 64;
/// The number of empty polls left that the thread may make through a shortcut.
pub(crate) const POLLS_LEFT: usize = PERMITS + 1;
/// The first four bytes of the paths that a private machine changes, one prefix per word.
pub(crate) const PRIVATE_PREFIXES: usize = POLLS_LEFT + 1;
pub(crate) const PRIVATE_PREFIX_COUNT: usize = 8;
/// Three words in which a shortcut saves registers.
pub(super) const SCRATCH: usize = PRIVATE_PREFIXES + PRIVATE_PREFIX_COUNT;
/// The capacity of each of the next two lists.
pub(crate) const MAX_WAITERS: usize = 48;
/// The futex address of each waiting thread, in order of arrival.
pub(crate) const WAITER_COUNT: usize = SCRATCH + 3;
pub(crate) const WAITERS: usize = WAITER_COUNT + 1;
/// The futex address of each wake-up through a shortcut, in order.
pub(crate) const WAKE_COUNT: usize = WAITERS + MAX_WAITERS;
pub(crate) const WAKES: usize = WAKE_COUNT + 1;

/// From this word on, each clock read records two words: its caller and the stack pointer. The
/// first read uses the highest slot.
pub(crate) const CALL_SITES: usize = WAKES + MAX_WAITERS;
