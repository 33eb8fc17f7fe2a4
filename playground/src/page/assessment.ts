/** What a result means for the open exercise. */

import { button, make } from "./elements.ts";
import { builtins, commandsFor, isOfficial, markSolved } from "./exercise.ts";
import { manualFaults } from "./faults.ts";
import { keep } from "./notebook.ts";
import { revealView } from "./outcome.ts";
import { programsOf } from "./project.ts";
import type { Result } from "./runner.ts";
import { scoreOf } from "./score.ts";
import { scoreTable } from "./solved.ts";
import { showCourse, showTask } from "./task.ts";
import type { Workspace } from "./workspace.ts";

export type Assessment = { remarks: Node[]; isNewlySolved?: boolean };

const paragraph = (...content: (Node | string)[]) => make("p", {}, ...content);

/** Assesses the result of the draft's commands, and records it if it solves a challenge. */
export function assess(workspace: Workspace, lines: string[], result: Result): Assessment {
  const { line, status, runs, inconclusive } = result;
  const { exercise } = workspace;
  const { challenge, name, original, draft } = exercise;
  if (!challenge) {
    const isFixed = name === "start" && status === 0 && draft.commands === original.commands;
    const text = "Fixed: every value reached every node despite the partition. Now lose a message by hand, or ";
    return { remarks: isFixed ? [paragraph(text, make("a", { href: "#1" }, "start the challenges"), ".")] : [] };
  }
  const score = scoreOf(challenge, runs);
  const sweep = challenge.search.find(({ command }) => line.startsWith(command) && !lines.includes(line));
  if (sweep && status !== 0) {
    const outcome = status === 1 ? "fails" : "has no verdict";
    return { remarks: [paragraph(`The program passes the official test, but ${outcome} with ${sweep.condition}.`)] };
  }
  // The targets matter only once the program is correct.
  if (status !== 0) return { remarks: runs.at(-1)?.file.headline?.limit ? [scoreTable(score)] : [] };
  if (isOfficial(challenge, lines)) {
    keep(`score.${challenge.number}`, score);
    const isNewlySolved = markSolved(challenge);
    showTask(exercise);
    showCourse(exercise);
    const show = button("Show the result", () => revealView("task"));
    const skipped = challenge.search.filter(({ command }) => inconclusive.some((it) => it.startsWith(command)));
    const conditions = [...new Set(skipped.map(({ condition }) => condition))].join(" and ");
    const note = conditions && `Some runs with ${conditions} were inconclusive. `;
    return { remarks: [paragraph(`This run solves challenge ${challenge.number}. `, note, show)], isNewlySolved };
  }
  // The list of manual faults has its own explanation.
  if (manualFaults(draft, builtins).length > 0) return { remarks: [] };
  const restore = button("Restore the command", () => {
    const { files } = workspace.draft;
    const commands = commandsFor(challenge, programsOf(workspace.draft.commands)[0] ?? Object.keys(files)[0] ?? "");
    workspace.replace({ files, commands }, "restoring the command", "The official command is restored.");
  });
  const reason = "This run doesn't count as a solution, because its command is not the challenge's. ";
  return { remarks: [paragraph(reason, restore)] };
}
