/** The course, which the build script takes from `glomers challenge --format json` and `glomers new --unsolved`. */

import type { Files } from "./contract.ts";

export type Language = "javascript" | "python";

export type Challenge = {
  /** Such as `3c`. */
  number: string;
  title: string;
  /** HTML, like `hints` and `further`. */
  task: string;
  hints: string[];
  further: string;
  /** The official commands, without the program. The challenge is solved when each has passed. */
  commands: string[];
  /** The files of the skeleton. The first one is the entry point. */
  skeletons: Partial<Record<Language, Files>>;
};

/** The languages that the Worker runs, with their display names. Every challenge has the first one. */
export const LANGUAGES: Partial<Record<Language, string>> = { javascript: "JavaScript", python: "Python" };
