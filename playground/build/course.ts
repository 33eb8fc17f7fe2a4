/** The texts, skeletons and solutions of the course, as `glomers` has them. */

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { marked } from "marked";
import type { Files } from "../src/contract.ts";
import { type Challenge, LANGUAGES, type Language, type Solutions, type Target } from "../src/course.ts";
import { bookName } from "./book.ts";

/** Runs a command line of glomers in a directory and returns what it prints. */
export type Glomers = (words: string[], directory: string) => Promise<string>;

/** An entry of `glomers challenge --format json`, as far as it is used here. */
type Entry = {
  number: string;
  title: string;
  task: string;
  hints: string[];
  idea: string;
  further: string;
  runs: { options: string; all_options: string; targets: Target[]; script: string | null }[];
  sweep: object | null;
  search: { options: string; with: string; needs_linux: boolean }[];
  solutions: string[];
  solution_arguments: string[];
  goals: Target[];
  frames: { language: string }[];
};

export async function readCourse(glomers: Glomers): Promise<{ challenges: Challenge[]; solutions: Solutions }> {
  const directory = mkdtempSync(join(tmpdir(), "glomers-course-"));
  mkdirSync(join(directory, "project"));
  const create = async (number: string, language: Language, ...options: string[]) => {
    const name = `${language}-${number}${options.join("")}`;
    await glomers(["new", name, "--language", language, "--challenge", number, ...options], directory);
    return join(directory, "project", name);
  };
  try {
    const entries = JSON.parse(await glomers(["challenge", "--format", "json"], directory)) as Entry[];
    const challenges: Challenge[] = [];
    const solutions: Solutions = {};
    for (const entry of entries) {
      const { number, title, task, hints, idea, further, runs, goals, frames } = entry;
      const skeletons: Challenge["skeletons"] = {};
      for (const language of Object.keys(LANGUAGES) as Language[]) {
        if (!frames.some((frame) => frame.language === language)) continue;
        skeletons[language] = programOf(await create(number, language, "--unsolved"));
        if (!entry.solutions.includes(language)) continue;
        const solution = {
          files: programOf(await create(number, language)),
          arguments: entry.solution_arguments,
        };
        solutions[number] = { ...solutions[number], [language]: solution };
      }
      const targets = new Map(runs.flatMap((run) => run.targets).map(({ expect, text }) => [expect, { expect, text }]));
      challenges.push({
        number,
        title,
        task: html(task),
        hints: hints.map(html),
        idea: html(idea),
        further: html(further),
        commands: runs.map(({ all_options, targets }) =>
          ["test", all_options, ...targets.map(({ expect }) => `--expect '${expect}'`)].join(" "),
        ),
        search: entry.search
          .filter((sweep) => !sweep.needs_linux)
          .map((sweep) => ({ command: `sweep ${sweep.options} --stop-at-first`, condition: sweep.with })),
        hasSweep: Boolean(entry.sweep),
        scripts: Object.fromEntries(
          runs.flatMap(({ options, script }) => (script ? [[options.match(/builtin:\S+/)?.[0], script]] : [])),
        ),
        targets: [...targets.values()],
        goals: goals.map(({ expect, text }) => ({ expect, text })),
        skeletons,
      });
    }
    return { challenges, solutions };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** The pages of the book that have what these commands print. */
const PAGES: Record<string, string> = { "doc protocol": "protocol.md", explain: "consistency-models.md" };

/** Renders Markdown. A command that prints documentation becomes a link to the book. */
function html(text: string): string {
  const linked = text.replace(
    /`glomers (doc protocol|explain)(?: [\w-]+-kv)?`/g,
    (code, command: string) =>
      `<a href="${bookName(PAGES[command] ?? "")}${command === "explain" ? "#services" : ""}" target="_blank">${code}</a>`,
  );
  return marked.parse(linked, { async: false });
}

/** The program of a project and its library, which come in this order. */
function programOf(project: string): Files {
  const names = readdirSync(project).filter((name) => /\.(js|py)$/.test(name));
  const isLibrary = (name: string) => Number(/^node\./.test(name));
  names.sort((left, right) => isLibrary(left) - isLibrary(right));
  // The page has the task and the hints beside the program, so the commands that print them are left out.
  const read = (name: string) =>
    readFileSync(join(project, name), "utf8").replace(/^.*: +glomers challenge .*\n/gm, "");
  return Object.fromEntries(names.map((name) => [name, read(name)]));
}
