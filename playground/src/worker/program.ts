/** The interface of an interpreter, which runs a node's program only while Glomers steps it. */

/** How a program is started. */
export interface Start {
  /** The node's data directory, which is also its working directory. */
  directory: string;
  path: string;
  words: string[];
  /** Its environment. */
  variables: Record<string, string>;
  seed: bigint;
  /** The wall-clock time at the start, in nanoseconds since 1970. */
  unixStartNs: number;
  /** How many empty polls take no time after a wait has timed out; see `lockstep`. */
  pollsAfterTimeout: number;
  /** How far each read advances a fine clock, so that no two reads are equal. */
  tickNs: number;
}

/** The state of a program after a step. */
export interface StepResult {
  /** When the program next wakes, in nanoseconds since its start; negative if only input wakes it. */
  deadlineNs: number;
  /** Its exit status; negative while it runs. */
  exit: number;
  stdout: Uint8Array;
  stderr: Uint8Array;
  /** Whether it was stopped because it computed for too long. */
  isInterrupted: boolean;
  /** Whether the program certainly changed no file, so that Glomers need not check its files. */
  hasKeptFiles?: boolean;
}

export interface Program {
  /** Delivers input, and runs the program until it blocks. Virtual time does not advance meanwhile. */
  step(nowNs: number, input: Uint8Array): StepResult;
  /** Kills it. */
  end(): void;
}

/** Starts the programs of one language. */
export interface Interpreter {
  runs(path: string): boolean;
  start(start: Start): Program;
}
