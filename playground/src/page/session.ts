/** What happens after Run: the verdict, shrinking a failure, manual faults, and solving a challenge. */

import { differences } from "./difference.ts";
import { button, make, part, rebuild } from "./elements.ts";
import { builtins, commandsFor, isOfficial, markSolved } from "./exercise.ts";
import { listFaults } from "./fault-list.ts";
import { type Fault, faultsIn, lineOf, manualFaults, withFault, withLine, withoutFaults } from "./faults.ts";
import { mistakesIn, printsIn } from "./mistakes.ts";
import { isWorthShrinking, SHRINK, suggestionAfter, verdictOf } from "./next.ts";
import { keep } from "./notebook.ts";
import { clearOutput, notify, print, revealView, setOutdated, setStatus, summarize } from "./outcome.ts";
import { type Draft, isSame, programsOf } from "./project.ts";
import { clearReport, isReportInUse, showReport } from "./report.ts";
import type { Run } from "./run.ts";
import type { Result, Runner } from "./runner.ts";
import { scoreOf } from "./score.ts";
import { scoreTable } from "./solved.ts";
import { showCourse, showTask } from "./task.ts";
import { Unparsable } from "./typescript.ts";
import { commandsIn, join, split } from "./words.ts";
import type { Workspace } from "./workspace.ts";

/** A run that the Report tab offers. A shrunk run has a replay file, and the manual faults that were added to it. */
type Choice = { label: string; run: Run; replay?: { text: string; faults: string[] } };

/** How long a failed run waits for its shrunk form before the full run is shown instead. */
const SHRINK_WAIT_MS = 1500;
/** The file for a shrunk run with manual faults. Hidden names can't collide with the user's files. */
const REPLAY = ".replay.txt";

const paragraph = (...content: (Node | string)[]) => make("p", {}, ...content);

export class Session {
  readonly #workspace: Workspace;
  readonly #runner: Runner;
  #choices: Choice[] = [];
  #shown: Choice | null = null;
  /** The draft that produced the choices. */
  #ran: Draft | null = null;

  constructor(workspace: Workspace, runner: Runner) {
    this.#workspace = workspace;
    this.#runner = runner;
    workspace.whenChanged(() => this.#refresh());
  }

  /** Stops any command, and removes all results. */
  reset(): void {
    this.#runner.stop();
    this.#offer([]);
    this.#suggest(null);
    summarize();
    clearOutput();
  }

  stop(): void {
    this.#runner.stop();
    this.#offer([]);
    summarize();
    setStatus("Stopped");
    revealView("output");
  }

  /** Runs the commands of the draft, or other ones on its files. */
  async run(lines?: string[]): Promise<void> {
    const commands = lines ?? commandsIn(this.#workspace.draft.commands);
    if (commands.length === 0) return setStatus("Enter a command first, or press “Start over” to restore the default.");
    const [result, earlier] = [await this.#execute(commands), this.#choices];
    if (!result) return;
    const { line, status, answer, runs } = result;
    // A report shows only one run. The first line of the output summarizes all of them.
    summarize(
      ...(split(line)[0] === "test" ? [] : [paragraph(answer)]),
      ...(lines ? [] : this.#judge(commands, result)),
    );
    const [last] = runs.slice(-1);
    if (last && line === SHRINK)
      return this.#offer([shrunk(last), ...earlier.slice(-1).map(({ run }) => ({ label: "Full run", run }))]);
    const choices = runs.map((run, at) => ({ label: `Run ${at + 1}`, run }));
    if (last?.line === line && isWorthShrinking(line, status, last)) return this.#shrink(choices, last);
    this.#suggest(result);
    this.#offer(choices, last?.line === line || status === 0 ? choices.at(-1) : null);
    if (!lines && this.#isNewlySolved(commands, result)) revealView("task");
  }

  /** Runs commands, and shows their verdict and the program's mistakes. Returns null if there is no result to show. */
  async #execute(lines: string[], extra = {}): Promise<Result | null> {
    const { draft } = this.#workspace;
    this.#suggest(null);
    this.#workspace.markMistakes([]);
    clearOutput();
    setOutdated(true);
    setStatus("Running…");
    try {
      const result = await this.#runner.run(lines, { ...draft.files, ...extra });
      if (!result) return null;
      this.#ran = draft;
      setStatus(`${verdictOf(result.line, result.status)}, in ${(result.milliseconds / 1000).toFixed(2)} s`);
      const run = result.status === 0 ? undefined : result.runs.at(-1);
      const { kind, errors = [] } = run?.file.headline ?? {};
      const logs = run?.logs.map(([, text]) => text) ?? [];
      this.#workspace.markMistakes(
        kind === "not-a-message" ? printsIn(draft.files) : mistakesIn(logs, errors, draft.files),
      );
      return result;
    } catch (error) {
      if (error instanceof Unparsable) this.#workspace.markMistakes([error.mistake]);
      setStatus(error instanceof Unparsable ? "Syntax error" : "Failed");
      print(`${(error as Error).message}\n`, "stderr");
      summarize();
      this.#offer([], null);
      return null;
    }
  }

  /** Shrinks a failed run in the background, and opens the result unless the user is busy with the full run. */
  async #shrink(choices: Choice[], failed: Run): Promise<void> {
    const full = { label: "Full run", run: failed };
    const all = [...choices.slice(0, -1), full];
    const ran = this.#ran;
    const pending = this.#runner.run([SHRINK], ran?.files ?? {}, true).catch(() => null);
    const waited = new Promise<undefined>((done) => setTimeout(done, SHRINK_WAIT_MS));
    const isCurrent = () => this.#ran === ran && this.#choices === choices && !this.#runner.isRunning;
    this.#choices = choices;
    const quick = await Promise.race([pending, waited]);
    if (!isCurrent()) return;
    const [small] = quick?.runs ?? [];
    if (small) return this.#offer([shrunk(small), ...all]);
    this.#offer(all, full);
    const [late] = (await pending)?.runs ?? [];
    if (this.#choices !== all || this.#runner.isRunning) return;
    if (!late) return;
    this.#choices = [shrunk(late), ...all];
    if (isReportInUse() || this.#shown !== full) this.#refresh();
    else this.#show(this.#choices[0] ?? null);
  }

  /** Records a solved challenge's score, and returns remarks on the result. */
  #judge(lines: string[], { status, runs }: Result): Node[] {
    const { challenge, name, original, draft } = this.#workspace.exercise;
    if (!challenge) {
      const isFixed = name === "start" && status === 0 && draft.commands === original.commands;
      const next = make("a", { href: "#1" }, "start the challenges");
      return isFixed
        ? [
            paragraph(
              "Fixed: every value reached every node despite the partition. Now lose a message by hand, or ",
              next,
              ".",
            ),
          ]
        : [];
    }
    const score = scoreOf(challenge, runs);
    const table = score.some(({ isMet }) => isMet !== null) ? [scoreTable(score)] : [];
    if (status !== 0) return table;
    if (isOfficial(challenge, lines)) {
      keep(`score.${challenge.number}`, score);
      return [
        paragraph(
          `This run solves challenge ${challenge.number}. `,
          button("Show the result", () => revealView("task")),
        ),
      ];
    }
    // The list of manual faults has its own explanation.
    if (manualFaults(draft, builtins).length > 0) return table;
    const restore = () => {
      const { files, commands } = this.#workspace.draft;
      const official = commandsFor(challenge, programsOf(commands)[0] ?? Object.keys(files)[0] ?? "");
      this.#workspace.replace(
        { files, commands: official },
        "restoring the command",
        "The official command is restored.",
      );
    };
    const reason = "This run doesn't count as a solution, because its command is not the challenge's. ";
    return [paragraph(reason, button("Restore the command", restore)), ...table];
  }

  /** Marks the challenge as solved if the result solves it. Returns whether it was unsolved before. */
  #isNewlySolved(lines: string[], { status }: Result): boolean {
    const { exercise } = this.#workspace;
    if (status !== 0 || !exercise.challenge || !isOfficial(exercise.challenge, lines)) return false;
    const isNew = markSolved(exercise.challenge);
    showTask(exercise);
    showCourse(exercise);
    return isNew;
  }

  /** Reruns the shown run with one more fault, and plays it from there. */
  async #inject(fault: Fault): Promise<void> {
    if (!this.#shown || this.#runner.isRunning) return;
    const { run: before, replay } = this.#shown;
    if (this.#isStale)
      return notify("The program or its command has changed since this run. Press Run, then add the fault.");
    if (replay) return this.#replay([...new Set([...replay.faults, lineOf(fault)])], fault);
    const [draft, line] = withFault(this.#workspace.draft, before, fault, builtins);
    this.#workspace.edit(draft);
    const result = await this.#execute([line]);
    if (!result) return;
    const [run] = result.runs;
    summarize(...(run ? comparison(before, run) : []));
    this.#suggest(result);
    this.#offer(run ? [{ label: "Run", run }] : [], undefined, fault);
  }

  #remove(lines: string[]): void {
    this.#workspace.edit(withoutFaults(this.#workspace.draft, lines, builtins));
    if (this.#shown) void this.run();
  }

  /** Replays the shrunk run with these manual faults. */
  async #replay(faults: string[], from?: Fault): Promise<void> {
    const shown = this.#shown;
    if (!shown?.replay) return;
    const { text } = shown.replay;
    const { program, arguments: words } = shown.run.file.program;
    const line = join(["replay", REPLAY, "--bin", program, ...(words.length > 0 ? ["--", ...words] : [])]);
    const others = this.#isStale ? [] : this.#choices.filter((choice) => choice !== shown);
    const result = await this.#execute([line], { [REPLAY]: faults.reduce(withLine, text) });
    if (!result) return;
    const [run] = result.runs;
    summarize(...(run ? comparison(shown.run, run) : []));
    this.#offer(run ? [{ ...shown, run, replay: { text, faults } }, ...others] : [], undefined, from);
  }

  /** Replaces the runs of the Report tab, and shows one of them. Without one to show, the output explains why. */
  #offer(choices: Choice[], shown: Choice | null = choices[0] ?? null, from?: Fault): void {
    this.#choices = shown ? choices : [];
    setOutdated(false);
    this.#show(shown, from);
    revealView(shown ? "report" : "output");
  }

  #show(choice: Choice | null, from?: Fault): void {
    this.#shown = choice;
    const takesFaults = choice?.replay || split(choice?.run.line ?? "")[0] === "test";
    const inject = takesFaults ? (fault: Fault) => void this.#inject(fault) : undefined;
    if (choice) showReport(choice.run, { inject, from });
    else clearReport();
    this.#refresh();
  }

  get #isStale(): boolean {
    return this.#shown !== null && this.#ran !== null && !isSame(this.#ran, this.#workspace.draft);
  }

  /** Updates the choice of runs, the note on a changed draft, and the list of manual faults. */
  #refresh(): void {
    showChoices(this.#shown ? this.#choices : [], this.#shown, (choice) => this.#show(choice));
    part("stale").hidden = !this.#isStale;
    const { replay } = this.#shown ?? {};
    if (replay?.faults.length) {
      const remove = (lines: string[]) => void this.#replay(replay.faults.filter((line) => !lines.includes(line)));
      listFaults(faultsIn(replay.faults.join("\n")), "They apply only to this shrunk run.", remove);
      return;
    }
    const { challenge, draft } = this.#workspace.exercise;
    const note = challenge ? "They change the challenge's test, so remove them to solve it." : "Every run has them.";
    listFaults(manualFaults(draft, builtins), note, (lines) => this.#remove(lines));
  }

  /** Offers the usual next command as a button. It runs without changing the command field. */
  #suggest(result: Result | null): void {
    const next = result && suggestionAfter(result.line, result.status);
    Object.assign(part("next"), { hidden: !next, textContent: next?.label ?? "" });
    part("next").onclick = () => next && void this.run([next.line]);
  }
}

const shrunk = (run: Run): Choice => ({
  label: "Shrunk run",
  run,
  replay: { text: run.text("shrunk.txt"), faults: [] },
});

function showChoices(choices: Choice[], shown: Choice | null, show: (choice: Choice) => void): void {
  const buttons = choices.map((choice) =>
    button(choice.label, () => show(choice), { ariaPressed: String(choice === shown) }),
  );
  const [title = "", note = ""] = shown?.replay?.text.match(/(?<=^# )(Shrunk to [^(]*).*/m) ?? [];
  rebuild(part("choices"), ...buttons, make("span", { title }, note));
  part("choices").hidden = choices.length < 2;
}

function comparison(before: Run, after: Run): Node[] {
  const [sentence = "", ...details] = differences(before.text("history.edn"), after.text("history.edn"));
  if (details.length === 0) return [paragraph(sentence)];
  const items = details.map((detail) => make("li", {}, detail));
  return [make("details", {}, make("summary", {}, sentence), make("ul", {}, ...items))];
}
