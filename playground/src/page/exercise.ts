/** The open exercise: a level of "Break this Raft", the sample program, a challenge, or a program from a link. */

import type { Files } from "../contract.ts";
import type { Challenge, Language } from "../course.ts";
import { ATTACKS, COMMAND, filesOf, LEVELS, type Level } from "../raft.ts";
import { isLinkName, type Linked } from "./drafts.ts";
import { type Builtins, isOwnScript, manualFaults, withoutFaults } from "./faults.ts";
import { keep, names, recall } from "./notebook.ts";
import { type Draft, isSame, programsOf, withFile } from "./project.ts";
import { join, split } from "./words.ts";

/** The build script fills these in. */
declare const COURSE: Challenge[];
declare const START: Files;
declare const RAFT: Files;

export const course = COURSE;
export const builtins: Builtins = Object.assign({}, ...course.map(({ scripts }) => scripts));
/** The sample program, which has a bug. */
export const firstProgram = START;

export type Exercise = {
  /** The storage key of its draft. */
  name: string;
  challenge?: Challenge;
  level?: Level;
  language: Language;
  /** The number of the earlier challenge whose program is the first draft here. */
  from?: string;
  /** The draft that "Start over" restores. */
  original: Linked;
  draft: Draft;
};

/** The exercise for a URL fragment: `raft`, `3c`, or the name of a program that was opened from a link. */
export function exerciseAt(fragment: string): Exercise {
  const challenge = course.find(({ number }) => number === fragment);
  if (challenge) return ofChallenge(challenge, recall<Language>("language") ?? "javascript");
  const linked = isLinkName(fragment) ? recall<Linked>(`original.${fragment}`) : null;
  const level = LEVELS.find(({ name }) => name === (linked?.origin ?? fragment));
  const files = level && filesOf(level, RAFT);
  // A level runs without being asked, so a link is one only if it has the level's own program and test.
  if (linked) return { ...opened(fragment, linked), level: files && isUnchanged(linked, files) ? level : undefined };
  if (files) return { ...opened(fragment, { files, commands: COMMAND }), level };
  const commands =
    "test -w broadcast --bin ./broadcast.js --node-count 5 --time-limit 10 --rate 10 --nemesis partition --seed 1";
  return opened("start", { files: firstProgram, commands });
}

function isUnchanged(draft: Draft, files: Files): boolean {
  const bare = withoutFaults(
    draft,
    manualFaults(draft, builtins).map(({ line }) => line),
    builtins,
  );
  return [COMMAND, ...ATTACKS].some((commands) => isSame(bare, { files, commands }));
}

/** The fragment for an address without one: the user's latest work, or else "Break this Raft". */
export function homeFragment(): string {
  const drafts = names().flatMap((key) => key.match(/^draft\.([^.]+)/)?.[1] ?? []);
  // Earlier releases and imports don't record which draft is the latest.
  const candidates = [recall<string>("latest"), ...course.map(({ number }) => number).reverse(), "start"];
  return candidates.find((name) => name && drafts.includes(name)) ?? "raft";
}

export function ofChallenge(challenge: Challenge, wanted: Language): Exercise {
  const language = challenge.skeletons[wanted] ? wanted : (Object.keys(challenge.skeletons)[0] as Language);
  const files = challenge.skeletons[language] ?? {};
  const commands = commandsFor(challenge, Object.keys(files)[0] ?? "");
  const exercise = { ...opened(`${challenge.number}.${language}`, { files, commands }), challenge, language };
  const isNew = exercise.draft === exercise.original;
  return isNew ? { ...exercise, ...continued(challenge, language, exercise.original) } : exercise;
}

/** The official commands of a challenge for a program. A sweep has its own seeds. */
export function commandsFor({ commands }: Challenge, program: string, words: string[] = []): string {
  const rest = words.length > 0 ? ` -- ${join(words)}` : "";
  const lineOf = (command: string) => `${command} --bin ./${program}${command.startsWith("test") ? " --seed 1" : ""}`;
  return commands.map((command) => lineOf(command) + rest).join("\n");
}

/** Starts from the user's files for an earlier challenge of the same workload, since each builds on the last. */
function continued(challenge: Challenge, language: Language, original: Draft): Partial<Exercise> {
  const [name = "", skeleton = ""] = Object.entries(original.files)[0] ?? [];
  for (const { number, skeletons } of course.slice(0, course.indexOf(challenge)).reverse()) {
    const earlier = skeletons[language] ?? {};
    const draft = recall<Draft>(`draft.${number}.${language}`);
    if (earlier[name] === undefined || !draft) continue;
    // Manual faults belong to the earlier challenge's runs.
    const files = Object.fromEntries(Object.entries(draft.files).filter(([name]) => !isOwnScript(name)));
    if (isSame({ files, commands: "" }, { files: earlier, commands: "" })) continue;
    // Replace the header comment, which describes the earlier challenge.
    if (files[name] !== undefined) files[name] = files[name].replace(headOf(earlier[name]), () => headOf(skeleton));
    const [entry = name] = programsOf(draft.commands);
    return { from: number, draft: { files, commands: withFile(original.commands, name, entry) } };
  }
  return {};
}

/** The comments before a program's first import. */
const headOf = (program: string): string => program.slice(0, Math.max(0, program.search(/^(import|from) /m)));

export function keepDraft({ name, draft, challenge, level }: Exercise): void {
  if (!level) keep("latest", challenge?.number ?? name);
  keep(`draft.${name}`, draft);
}

function opened(name: string, original: Linked): Exercise {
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
    // The words after `--` are the program's own arguments.
    for (let at = 0; at < words.length && words[at] !== "--"; at += FREE[words[at] ?? ""] ?? 1) {
      const word = words[at] ?? "";
      if (!Object.hasOwn(FREE, word)) kept.push(word);
    }
    return join(kept);
  };
  // A bundled node is not the user's solution.
  const given = lines.filter((line) => programsOf(line).length > 0).map(essence);
  return commands.every((command) => given.includes(essence(command)));
}

/** The lines of a challenge's search for the program that these lines run, if they are the official ones. */
export function searchAfter(challenge: Challenge, lines: string[]): string[] {
  const line = lines.find((line) => isOfficial({ commands: challenge.commands.slice(0, 1) }, [line]));
  if (!line || !isOfficial(challenge, lines)) return [];
  const [words, [program = ""]] = [split(line), programsOf(line)];
  const rest = words.includes("--") ? words.slice(words.indexOf("--")) : [];
  return challenge.search.map(({ command }) => `${command} ${join(["--bin", `./${program}`, ...rest])}`);
}

/** Returns true if the challenge was not solved before. */
export function markSolved({ number }: Challenge): boolean {
  const before = solved();
  if (!before.includes(number)) keep("solved", [...before, number]);
  return !before.includes(number);
}
