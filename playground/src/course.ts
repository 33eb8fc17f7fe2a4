/** The course, which the build script takes from `glomers challenge --format json` and `glomers new --unsolved`. */

import type { Files } from "./contract.ts";

export type Language = "javascript" | "python";

/** A limit, in the syntax of `--expect` and in words. */
export type Target = { expect: string; text: string };

/** The reference solutions by challenge, each with the arguments that its program needs. */
export type Solutions = Record<string, Partial<Record<Language, { files: Files; arguments: string[] }>>>;

export type Challenge = {
  /** Such as `3c`. */
  number: string;
  title: string;
  /** HTML, like `hints`, `idea` and `further`. */
  task: string;
  hints: string[];
  /** The technique that solves it. */
  idea: string;
  further: string;
  /** The official commands, without the program. */
  commands: string[];
  /** The sweeps that a solution must pass after them, and what each adds, such as `overlapping requests`. */
  search: { command: string; condition: string }[];
  /** Whether the challenge ends with a sweep, which the page leaves to an installed Glomers. */
  hasSweep: boolean;
  /** The texts of the built-in fault scripts that the commands name. */
  scripts: Record<string, string>;
  /** The limits that the commands check. */
  targets: Target[];
  /** Optional limits. */
  goals: Target[];
  /** The files of the skeleton. The first one is the entry point. */
  skeletons: Partial<Record<Language, Files>>;
};

/** The languages that the Worker runs, with their display names. */
export const LANGUAGES: Partial<Record<Language, string>> = { javascript: "JavaScript", python: "Python" };
