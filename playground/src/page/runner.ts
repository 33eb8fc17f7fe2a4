/** Runs command lines, and shows their results. */

import { differences } from "./difference.ts";
import type { Editor, Mistake } from "./editor.ts";
import { make, part } from "./elements.ts";
import { mistakesIn, printsIn } from "./mistakes.ts";
import * as outcome from "./outcome.ts";
import { offerFaults } from "./play.ts";
import { split } from "./words.ts";
import { Stopped, type Workbench } from "./workbench.ts";

/** The meanings of exit statuses: 0 to 2 for commands that give a verdict, and the others for all commands. */
const VERDICTS = ["Valid", "Invalid", "Unknown"];
const VERDICT_COMMANDS = ["test", "sweep", "shrink", "replay", "challenge", "diff"];
const OTHER_STATUSES: Record<number, string> = { 0: "Done", 254: "Invalid arguments", 255: "Failed" };

/** The parts of `run.json` that are used here. */
type RunFile = {
  plan: { nodes: string[] };
  headline?: { kind: string; errors?: string[] };
};

export class Runner {
  readonly #workbench: Workbench;
  readonly #editor: Editor;
  readonly #button = part("run");
  #isRunning = false;
  /** The `run.json` whose report is shown. */
  #latest = "";

  constructor(workbench: Workbench, editor: Editor) {
    this.#workbench = workbench;
    this.#editor = editor;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  stop(): void {
    this.#workbench.stop();
  }

  /**
   * Runs the lines in order until one fails. Returns the last exit status, or null if the user stopped it. With
   * `compare`, also shows what changed since the previous run.
   */
  async run(lines: string[], compare = false): Promise<number | null> {
    this.#setRunning(true);
    part("next").hidden = true;
    this.#show([]);
    outcome.clear();
    const clock = outcome.countSeconds("Running…");
    try {
      const before = compare ? await this.#read("history.edn") : null;
      let [status, milliseconds, command, answer] = [0, 0, "", ""];
      for (const line of lines) {
        const words = wordsOf(line);
        [command, answer] = [words[0] ?? "", ""];
        outcome.print(`$ glomers ${line}\n`, "typed");
        const ended = await this.#workbench.run(words, this.#editor.files, (text, stream) => {
          if (stream === "stdout") answer += text;
          outcome.print(text, stream);
        });
        status = ended.status;
        milliseconds += ended.milliseconds;
        if (status !== 0) break;
      }
      clearInterval(clock);
      const verdict = VERDICT_COMMANDS.includes(command) ? VERDICTS[status] : undefined;
      outcome.setStatus(
        `${verdict ?? OTHER_STATUSES[status] ?? `Status ${status}`}, in ${(milliseconds / 1000).toFixed(2)} s`,
      );
      if (!(await this.#report(status))) outcome.showOutput();
      else if (before !== null) await this.#compare(before);
      // The report shows only one run. The first line of the output summarizes all of them.
      else if (command !== "test") outcome.summarize([answer.trimStart().split("\n", 1)[0] ?? ""]);
      // Manual faults can only be added to `test`.
      if (command !== "test") offerFaults([]);
      return status;
    } catch (error) {
      if (error instanceof Stopped) outcome.setStatus("Stopped");
      else {
        outcome.setStatus("Internal error");
        outcome.print(`\n${error}\n`, "stderr");
        outcome.showOutput();
      }
      return null;
    } finally {
      clearInterval(clock);
      this.#setRunning(false);
    }
  }

  /** Shows the page of the latest run. Returns whether there is a new one. */
  async #report(status: number): Promise<boolean> {
    const [page, run] = [await this.#read("report.html"), await this.#read("run.json")];
    if (!page || !run || run === this.#latest) return false;
    this.#latest = run;
    outcome.frameReport(page);
    const file = JSON.parse(run) as RunFile;
    part("report").dataset.kind = file.headline?.kind ?? "";
    offerFaults(file.plan.nodes);
    if (status !== 0) this.#show(await this.#mistakes(file));
    return true;
  }

  async #compare(before: string): Promise<void> {
    outcome.summarize(differences(before, (await this.#read("history.edn")) ?? ""));
  }

  /** A file of the latest run. */
  #read(name: string): Promise<string | null> {
    return this.#workbench.readText(`store/latest/${name}`);
  }

  async #mistakes({ plan, headline }: RunFile): Promise<Mistake[]> {
    const { files } = this.#editor;
    if (headline?.kind === "not-a-message") return printsIn(files);
    const logs = await Promise.all(plan.nodes.map((node) => this.#read(`node-logs/${node}.log`)));
    const texts = logs.map((log) => log ?? "");
    return mistakesIn(texts, headline?.errors ?? [], files);
  }

  /** Marks mistakes in the program, and lists them below it. */
  #show(mistakes: Mistake[]): void {
    this.#editor.mark(mistakes);
    const list = part("mistakes");
    list.hidden = mistakes.length === 0;
    const items = mistakes.map((mistake) => {
      const link = make("button", { type: "button" }, `${mistake.file}, line ${mistake.line}: ${mistake.message}`);
      link.addEventListener("click", () => this.#editor.goTo(mistake));
      return make("li", {}, link);
    });
    list.replaceChildren(...items);
  }

  #setRunning(isRunning: boolean): void {
    this.#isRunning = isRunning;
    this.#button.textContent = isRunning ? "Stop" : "Run";
    this.#button.classList.toggle("stop", isRunning);
  }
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
