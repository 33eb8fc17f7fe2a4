/** The open exercise: the sample program, a challenge, or a program from a link. */

import type { Files } from "../contract.ts";
import type { Challenge, Language } from "../course.ts";
import { keep, recall } from "./notebook.ts";
import { join, split } from "./words.ts";

/** The build script fills these in. */
declare const COURSE: Challenge[];
declare const START: Files;

export const course = COURSE;
/** The sample program of a first visit, which has a bug. */
export const firstProgram = START;

/** A program and the commands that run it, one per line. */
export type Draft = { files: Files; commands: string };

export type Exercise = {
  /** The storage key of its draft. */
  name: string;
  challenge?: Challenge;
  language: Language;
  /** The number of the earlier challenge whose program is the first draft here. */
  from?: string;
  /** The draft that "Start over" restores. */
  original: Draft;
  draft: Draft;
};

const LINK = "link";

/** The exercise for a URL fragment: empty, `3c`, or `link` for the last program that was opened from a link. */
export function exerciseAt(fragment: string): Exercise {
  const challenge = course.find(({ number }) => number === fragment);
  if (challenge) return ofChallenge(challenge, recall<Language>("language") ?? "javascript");
  const linked = fragment === LINK ? recall<Draft>(`original.${LINK}`) : null;
  if (linked) return opened(LINK, linked);
  const commands =
    "test -w broadcast --bin ./broadcast.js --node-count 5 --time-limit 10 --rate 10 --nemesis partition --seed 1";
  return opened("start", { files: firstProgram, commands });
}

export function ofChallenge(challenge: Challenge, wanted: Language): Exercise {
  const language = challenge.skeletons[wanted] ? wanted : "javascript";
  const files = challenge.skeletons[language] ?? {};
  const program = Object.keys(files)[0];
  const commands = challenge.commands.map((command) => `${command} --bin ./${program} --seed 1`).join("\n");
  const exercise = { ...opened(`${challenge.number}.${language}`, { files, commands }), challenge, language };
  const isNew = exercise.draft === exercise.original;
  return isNew ? { ...exercise, ...continued(challenge, language, exercise.original) } : exercise;
}

/** Starts from the user's program for an earlier challenge of the same workload, since each builds on the last. */
function continued(challenge: Challenge, language: Language, original: Draft): Partial<Exercise> {
  const [name = "", skeleton = ""] = Object.entries(original.files)[0] ?? [];
  for (const { number, skeletons } of course.slice(0, course.indexOf(challenge)).reverse()) {
    const earlier = skeletons[language]?.[name];
    const text = recall<Draft>(`draft.${number}.${language}`)?.files[name];
    if (earlier === undefined || text === undefined || text === earlier) continue;
    // Replace the header comment, which describes the earlier challenge.
    const program = text.replace(headOf(earlier), () => headOf(skeleton));
    return { from: number, draft: { ...original, files: { ...original.files, [name]: program } } };
  }
  return {};
}

/** The comments before a program's first import. */
const headOf = (program: string): string => program.slice(0, Math.max(0, program.search(/^(import|from) /m)));

/** Saves a program from a link as a separate exercise, so that it overwrites no challenge. */
export function keepLinked(draft: Draft): string {
  keep(`original.${LINK}`, draft);
  keep(`draft.${LINK}`, draft);
  return LINK;
}

export function keepDraft({ name, draft }: Exercise): void {
  keep(`draft.${name}`, draft);
}

/** The stored draft, if `name` is this exercise's key. Linked programs are not synchronized between tabs. */
export function draftKept(exercise: Exercise, name: string): Draft | null {
  return name === `draft.${exercise.name}` && exercise.name !== LINK ? recall<Draft>(name) : null;
}

function opened(name: string, original: Draft): Exercise {
  const language = Object.keys(original.files)[0]?.endsWith(".py") ? "python" : "javascript";
  return { name, language, original, draft: recall<Draft>(`draft.${name}`) ?? original };
}

export function solved(): string[] {
  return recall<string[]>("solved") ?? [];
}

/** Options that don't affect what a test requires, each with its number of words. */
const FREE: Record<string, number> = { "--bin": 2, "--seed": 2, "--virtual": 1, "--report": 1 };

/** Whether these lines include all official commands of a challenge, with any seed and any program. */
export function isOfficial({ commands }: Pick<Challenge, "commands">, lines: string[]): boolean {
  const essence = (line: string) => {
    const kept: string[] = [];
    const words = split(line);
    for (let at = 0; at < words.length; at += FREE[words[at] ?? ""] ?? 1) {
      const word = words[at] ?? "";
      if (!(word in FREE)) kept.push(word);
    }
    return join(kept);
  };
  const given = lines.map(essence);
  return commands.every((command) => given.includes(essence(command)));
}

/** Returns true if the challenge was not solved before. */
export function markSolved({ number }: Challenge): boolean {
  const before = solved();
  if (!before.includes(number)) keep("solved", [...before, number]);
  return !before.includes(number);
}
