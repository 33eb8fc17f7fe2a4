/** Runs command lines, one job at a time, and shows their progress and output. */

import type { Files, Progress } from "../contract.ts";
import { part } from "./elements.ts";
import { print, setProgress } from "./outcome.ts";
import { Run } from "./run.ts";
import { runnable } from "./typescript.ts";
import { split } from "./words.ts";
import type { Workbench } from "./workbench.ts";

/** How a job ended. */
export type Result = {
  /** The last line that ran, its exit status, and the first line that it printed. */
  line: string;
  status: number;
  answer: string;
  milliseconds: number;
  /** The new runs that have a report, at most one per line. */
  runs: Run[];
  /** The lines of the search that had no verdict. */
  inconclusive: string[];
};

/** The exit status of a command without a verdict. */
const UNKNOWN = 2;

export class Runner {
  readonly #workbench: Workbench;
  #job: object | null = null;
  /** The `run.json` of the newest run, which identifies it. */
  #latest = "";

  constructor(workbench: Workbench) {
    this.#workbench = workbench;
  }

  get isRunning(): boolean {
    return this.#job !== null;
  }

  stop(): void {
    if (this.#job) this.#workbench.stop();
    this.#setJob(null);
  }

  /**
   * Runs the lines and then those of a challenge's search, until one fails. A search without a verdict has not failed.
   * Returns null if the job was stopped, or replaced by another one.
   */
  async run(lines: string[], sources: Files, search: string[] = []): Promise<Result | null> {
    this.stop();
    const job = {};
    this.#setJob(job);
    const result: Result = { line: "", status: 0, answer: "", milliseconds: 0, runs: [], inconclusive: [] };
    try {
      const files = await runnable(sources);
      for (const line of [...lines, ...search]) {
        if (this.#job !== job || result.status !== 0) break;
        await this.#runLine(line, files, result);
        if (search.includes(line)) skipIfInconclusive(result);
      }
      return this.#job === job ? result : null;
    } catch (error) {
      if (this.#job === job) throw error;
      return null;
    } finally {
      if (this.#job === job) this.#setJob(null);
    }
  }

  async #runLine(line: string, files: Files, result: Result): Promise<void> {
    const words = wordsOf(line);
    const activity =
      words[0] === "shrink"
        ? "Searching for a smaller run that fails"
        : result.runs.length > 0
          ? `Running command ${result.runs.length + 1}`
          : "Running";
    let answer = "";
    setProgress(activity);
    print(`$ glomers ${line}\n`, "typed");
    const { status, milliseconds } = await this.#workbench.run(words, files, {
      printed(text, stream) {
        print(text, stream);
        if (stream === "stdout" && answer.length < 10_000) answer += text;
      },
      progressed({ run, seconds }: Progress) {
        setProgress(`${activity}: ${run > 1 ? `run ${run}` : `${seconds.toFixed(1)} s of virtual time`}`);
      },
      loading: (bytes) => setProgress(`Loading the runtime: ${(bytes / 1e6).toFixed(1)} MB`),
    });
    Object.assign(result, { line, status, answer: answer.trimStart().split("\n", 1)[0] });
    result.milliseconds += milliseconds;
    const directory = await this.#workbench.read("store/latest");
    if (!directory["run.json"] || !directory["report.html"]) return;
    const run = new Run(line, directory);
    if (run.text("run.json") !== this.#latest) result.runs.push(run);
    this.#latest = run.text("run.json");
  }

  #setJob(job: object | null): void {
    this.#job = job;
    part("run").textContent = this.isRunning ? "Stop" : "Run";
    part("run").classList.toggle("stop", this.isRunning);
    setProgress(job && "Starting");
  }
}

function skipIfInconclusive(result: Result): void {
  if (result.status !== UNKNOWN) return;
  result.status = 0;
  result.inconclusive.push(result.line);
  result.runs = result.runs.filter((run) => run.line !== result.line);
}

/**
 * The arguments of `glomers`. `--report` writes the page for valid runs too. `--virtual` is implied here, but makes the
 * command in the report work on a terminal.
 */
function wordsOf(line: string): string[] {
  const [command = "", ...options] = split(line);
  const added = command === "test" ? ["--virtual", "--report"].filter((option) => !options.includes(option)) : [];
  return [command, ...added, ...options];
}
