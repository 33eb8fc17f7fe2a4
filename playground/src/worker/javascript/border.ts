/**
 * The interface between the host and the interpreter: a shared array of numbers (the mailbox), and the functions of
 * each side.
 */

/** Indices into the mailbox. */
export const OUTCOME = 0;
export const NOW_NS = 1;
/** When the next timers are due, in milliseconds; infinite if there are none. */
export const ALARM_MS = 2;
export const READS_INPUT = 3;
export const PRINTED_STDOUT = 4;
export const PRINTED_STDERR = 5;
export const REJECTIONS = 6;
/** The same time in whole milliseconds. */
export const NOW_MS = 7;
/** The form of the input. The host determines it, because searching for line ends is slow inside the interpreter. */
export const INPUT_FORM = 8;
/** Whether callbacks are ready without input or a timer. If none are, a turn after input can be skipped. */
export const IS_BUSY = 9;
export const MAILBOX_LENGTH = 10;

/** Forms of input: arbitrary text, lines that end in `\n` only, and a single line without its end (the usual case). */
export const ANY_TEXT = 0;
export const NEWLINES = 1;
export const ONE_LINE = 2;

/** Outcomes of a turn. A callback ran, and microtasks are next. */
export const RAN = 1;
/** The program is idle until input arrives or `ALARM_MS` is reached. */
export const WAITS = 2;
/** There are unhandled rejections. */
export const REJECTED = 3;
/** Poll for input without blocking, because more work is ready. */
export const POLLS = 4;

/** The functions that the host provides to the interpreter. */
export const FUNCTIONS = ["exit", "compile", "include", "resolve", "format", "encode", "decode", "file"] as const;

/** The functions that the library provides to the host. */
export interface Library<Func, Mailbox> {
  mailbox: Mailbox;
  /** Runs a program, given its path, directory, arguments, environment and seed. */
  start: Func;
  /** Runs the event loop up to the next microtask checkpoint. */
  next: Func;
  /** Delivers input. */
  receive: Func;
  /** Takes the new output of descriptor 1 or 2. */
  take: Func;
  /** Reports an unhandled rejection. */
  reject: Func;
  /** Reports where a program was stopped. */
  stop: Func;
  /** The exports of a Node.js module, separated by commas. */
  members: Func;
}
