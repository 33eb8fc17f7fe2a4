/** What happens after Run: the commands, shrinking a failure, and reruns with manual faults. */

import { OPENING } from "../raft.ts";
import { assess } from "./assessment.ts";
import { differences } from "./difference.ts";
import { make, part } from "./elements.ts";
import { builtins, searchAfter } from "./exercise.ts";
import { listFaults } from "./fault-list.ts";
import { type Fault, faultsIn, lineOf, manualFaults, withFault, withLine, withoutFaults } from "./faults.ts";
import { mistakesIn, printsIn } from "./mistakes.ts";
import { SHRINK, suggestionAfter, verdictOf } from "./next.ts";
import { clearOutput, notify, print, revealView, setOutdated, setStatus } from "./outcome.ts";
import { type Draft, isSame } from "./project.ts";
import { type Opening, shownTime } from "./report.ts";
import { type Choice, Results } from "./results.ts";
import type { Run } from "./run.ts";
import type { Result, Runner } from "./runner.ts";
import { Unparsable } from "./typescript.ts";
import { commandsIn, join, split } from "./words.ts";
import type { Workspace } from "./workspace.ts";

/** The file for a shrunk run with manual faults. Hidden names can't collide with the user's files. */
const REPLAY = ".replay.txt";

export class Session {
  readonly #workspace: Workspace;
  readonly #runner: Runner;
  readonly #results: Results;
  /** The draft that produced the results. */
  #ran: Draft | null = null;
  readonly #changed: () => void;

  /** `changed` is called when the draft or the shown run changes. */
  constructor(workspace: Workspace, runner: Runner, changed: () => void) {
    this.#changed = changed;
    this.#workspace = workspace;
    this.#runner = runner;
    const refresh = () => this.#refresh();
    this.#results = new Results((fault) => void this.#inject(fault), refresh);
    workspace.whenChanged(refresh);
  }

  /** Stops any command, and removes all results but the output. */
  stop(): void {
    this.#runner.stop();
    this.#results.offer([]);
    this.#suggest(null);
  }

  /** Runs the commands of the draft, and the search of its challenge. */
  async run(): Promise<void> {
    const lines = commandsIn(this.#workspace.draft.commands);
    if (lines.length === 0) return setStatus("Enter a command first, or press “Start over” to restore the default.");
    const { challenge } = this.#workspace.exercise;
    const result = await this.#execute(lines, {}, challenge ? searchAfter(challenge, lines) : []);
    if (!result) return;
    // A search that passes has no run to show.
    if (result.status === 0) result.line = lines.at(-1) ?? result.line;
    const { remarks, isNewlySolved } = assess(this.#workspace, lines, result);
    this.#present(result, remarks);
    if (isNewlySolved) revealView("task");
  }

  /** Runs commands until one fails, without manual faults. The last one that ran becomes the draft's command. */
  async search(lines: string[]): Promise<void> {
    const result = await this.#execute(lines);
    if (!result) return;
    const { draft } = this.#workspace;
    const isCurrent = this.#ran === draft;
    const { files } = withoutFaults(
      draft,
      manualFaults(draft, builtins).map(({ line }) => line),
      builtins,
    );
    this.#workspace.edit({ files, commands: result.line });
    if (isCurrent) this.#ran = this.#workspace.draft;
    this.#present({ ...result, runs: result.runs.slice(-1) }, []);
  }

  /** The shown run, unless the draft has changed since. */
  get current(): Run | undefined {
    return this.#isStale ? undefined : this.#results.shown?.run;
  }

  /** The moment that is shown, if the draft's commands lead to that run. */
  get time(): number | undefined {
    const { shown, choices } = this.#results;
    const isOwn =
      shown === choices.at(-1) && commandsIn(this.#workspace.draft.commands).includes(shown?.run.line ?? "");
    return isOwn && !this.#isStale ? shownTime() : undefined;
  }

  /** Runs commands, and shows their verdict and the program's mistakes. Returns null if there is no result to show. */
  async #execute(lines: string[], extraFiles = {}, search: string[] = []): Promise<Result | null> {
    const { draft } = this.#workspace;
    this.#suggest(null);
    this.#workspace.markMistakes([]);
    clearOutput();
    setOutdated(true);
    setStatus("Running…");
    try {
      const result = await this.#runner.run(lines, { ...draft.files, ...extraFiles }, search);
      if (!result) return null;
      this.#ran = draft;
      setStatus(statusOf(result));
      const failed = result.status === 0 ? undefined : result.runs.at(-1);
      const [kind, errors] = [failed?.file.headline?.kind, failed?.blamedErrors ?? []];
      const logs = failed?.logs.map(([, text]) => text) ?? [];
      const { files } = draft;
      this.#workspace.markMistakes(kind === "not-a-message" ? printsIn(files) : mistakesIn(logs, errors, files));
      return result;
    } catch (error) {
      if (error instanceof Unparsable) this.#workspace.markMistakes([error.mistake]);
      setStatus(error instanceof Unparsable ? "Syntax error" : "Failed");
      print(`${(error as Error).message}\n`, "stderr");
      this.#results.offer([]);
      return null;
    }
  }

  /** Shows the runs of a result. If its last command made none, the output says why. */
  #present(result: Result, remarks: Node[]): void {
    const { line, answer, runs } = result;
    // A report shows only one run. The first line of the output summarizes all of them.
    const all = split(line)[0] === "test" ? remarks : [make("p", {}, answer), ...remarks];
    const choices = runs.map((run, at) => ({ label: `Run ${at + 1}`, run, status: statusOf(result), remarks: all }));
    const last = choices.at(-1)?.run.line === line ? choices.at(-1) : undefined;
    this.#suggest(result);
    this.#results.offer(last ? choices : [], last, this.#openingOf(result));
  }

  /** The run of a link opens at the sender's moment, and a working Raft once it has a leader. */
  #openingOf({ line, status }: Result): Opening | undefined {
    const { level, original, draft } = this.#workspace.exercise;
    const isLinked = isSame(original, draft) && commandsIn(draft.commands).includes(line);
    if (isLinked && typeof original.time === "number") return { time: original.time, play: false };
    return level && status === 0 ? { time: OPENING, play: true } : undefined;
  }

  /** Offers the usual next command as a button. It runs without changing the command field. */
  #suggest(result: Result | null): void {
    const next = result && suggestionAfter(result.line, result.status);
    Object.assign(part("next"), { hidden: !next, textContent: next?.label ?? "" });
    part("next").onclick = async () => {
      const full = this.#results.choices.at(-1);
      const result = next && (await this.#execute([next.line]));
      if (!result) return;
      const [run] = result.runs;
      if (next.line === SHRINK && run && full) this.#results.offer([shrunkOf(run, full), fullOf(full)]);
      else this.#present(result, []);
    };
  }

  /** Reruns the shown run with one more fault, and plays it from there, or plays the failure that it causes. */
  async #inject(fault: Fault): Promise<void> {
    const { shown } = this.#results;
    if (!shown || this.#runner.isRunning) return;
    if (this.#isStale) return notify("The program or its command has changed. Press Run, then add the fault again.");
    // A nanosecond later, the fault is visible even without playback.
    const from = { time: fault.time + 1, message: fault.message, play: true };
    if (shown.replay) return this.#replay([...new Set([...shown.replay.faults, lineOf(fault)])], from);
    const [draft, line] = withFault(this.#workspace.draft, shown.run, fault, builtins);
    this.#workspace.edit(draft);
    const result = await this.#execute([line]);
    if (!result) return;
    this.#suggest(result);
    const isNewFailure = result.status === 1 && shown.run.results["valid?"] === true;
    this.#results.offer(rerunOf(shown, result), undefined, isNewFailure ? undefined : from);
  }

  /** Replays the shrunk run with these manual faults. */
  async #replay(faults: string[], from?: Opening): Promise<void> {
    const { shown, choices } = this.#results;
    if (!shown?.replay) return;
    const { text } = shown.replay;
    const { program, arguments: words } = shown.run.file.program;
    const line = join(["replay", REPLAY, "--bin", program, ...(words.length > 0 ? ["--", ...words] : [])]);
    const others = this.#isStale ? [] : choices.filter((choice) => choice !== shown);
    const result = await this.#execute([line], { [REPLAY]: faults.reduce(withLine, text) });
    if (!result) return;
    const [rerun] = rerunOf(shown, result);
    this.#results.offer(rerun ? [{ ...rerun, replay: { text, faults } }, ...others] : [], undefined, from);
  }

  get #isStale(): boolean {
    return this.#results.shown !== null && this.#ran !== null && !isSame(this.#ran, this.#workspace.draft);
  }

  /** Updates the note on a changed draft, and the list of manual faults. */
  #refresh(): void {
    this.#changed();
    part("stale").hidden = !this.#isStale;
    const added = this.#results.shown?.replay?.faults ?? [];
    const { challenge, draft } = this.#workspace.exercise;
    if (added.length > 0) {
      const remove = (lines: string[]) => void this.#replay(added.filter((line) => !lines.includes(line)));
      listFaults(faultsIn(added.join("\n")), "They apply only to this shrunk run.", remove);
    } else {
      const note = challenge ? "They change the test, so a run with them can't solve the challenge." : "";
      listFaults(manualFaults(draft, builtins), note, (lines) => {
        this.#workspace.edit(withoutFaults(draft, lines, builtins));
        if (this.#results.shown) void this.run();
      });
    }
  }
}

function statusOf({ line, status, milliseconds }: Result): string {
  return `${verdictOf(line, status)}, in ${(milliseconds / 1000).toFixed(2)} s`;
}

const fullOf = (choice: Choice): Choice => ({ ...choice, label: "Full run" });

function shrunkOf(run: Run, { status }: Choice): Choice {
  return { label: "Shrunk run", run, status, remarks: [], replay: { text: run.text("shrunk.txt"), faults: [] } };
}

/** The run of a result, if it has one, compared with the run that it repeats. */
function rerunOf(before: Choice, result: Result): Choice[] {
  return result.runs.map((run) => {
    const [sentence = "", ...details] = differences(before.run.text("history.edn"), run.text("history.edn"));
    const list = make("ul", {}, ...details.map((detail) => make("li", {}, detail)));
    const remark =
      details.length > 0 ? make("details", {}, make("summary", {}, sentence), list) : make("p", {}, sentence);
    return { label: before.label, run, status: statusOf(result), remarks: [remark] };
  });
}
