/** The texts and skeletons of the course, as `glomers` has them. */

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { marked } from "marked";
import type { Files } from "../src/contract.ts";
import { type Challenge, LANGUAGES, type Language } from "../src/course.ts";

/** Runs a command line of glomers in a directory and returns what it prints. */
export type Glomers = (words: string[], directory: string) => Promise<string>;

/** An entry of `glomers challenge --format json`, as far as it is used here. */
type Entry = {
  number: string;
  title: string;
  task: string;
  hints: string[];
  further: string;
  runs: { options: string; targets: { expect: string }[] }[];
};

export async function readCourse(glomers: Glomers): Promise<Challenge[]> {
  const directory = mkdtempSync(join(tmpdir(), "glomers-course-"));
  const project = join(directory, "project");
  mkdirSync(project);
  try {
    const entries = JSON.parse(await glomers(["challenge", "--format", "json"], directory)) as Entry[];
    const challenges: Challenge[] = [];
    for (const { number, title, task, hints, further, runs } of entries) {
      const skeletons: Challenge["skeletons"] = {};
      for (const language of Object.keys(LANGUAGES) as Language[]) {
        const name = `${language}-${number}`;
        await glomers(["new", name, "--language", language, "--challenge", number, "--unsolved"], directory);
        skeletons[language] = programOf(join(project, name));
      }
      challenges.push({
        number,
        title,
        task: html(task),
        hints: hints.map(html),
        further: html(further),
        commands: runs.map(({ options, targets }) =>
          ["test", options, ...targets.map(({ expect }) => `--expect '${expect}'`)].join(" "),
        ),
        skeletons,
      });
    }
    return challenges;
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const html = (text: string): string => marked.parse(text, { async: false });

/** The program of a project and its library, which come in this order. */
function programOf(project: string): Files {
  const names = readdirSync(project).filter((name) => /\.(js|py)$/.test(name));
  const isLibrary = (name: string) => Number(/^node\./.test(name));
  names.sort((left, right) => isLibrary(left) - isLibrary(right));
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(project, name), "utf8")]));
}
