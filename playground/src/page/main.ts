/** The page: it connects the editor, the course, Glomers and the report. */

import { LANGUAGES, type Language } from "../course.ts";
import { CommandField } from "./command.ts";
import { letDividerMove } from "./divider.ts";
import { Editor } from "./editor.ts";
import { make, part } from "./elements.ts";
import {
  course,
  draftKept,
  type Exercise,
  exerciseAt,
  isOfficial,
  keepDraft,
  keepLinked,
  markSolved,
} from "./exercise.ts";
import { SCRIPT, withFault, withScript } from "./faults.ts";
import { decodeForReplay } from "./link.ts";
import { suggestionAfter } from "./next.ts";
import { keep, listen } from "./notebook.ts";
import { introduce, notify, setStatus } from "./outcome.ts";
import { listenForFaults, offerFaults } from "./play.ts";
import { Runner } from "./runner.ts";
import { download, share } from "./sharing.ts";
import { courseList, showCourse, showTask } from "./task.ts";
import { keepOffline } from "./updates.ts";
import { warmUp } from "./warming.ts";
import { Workbench } from "./workbench.ts";

const languages = part<HTMLSelectElement>("language");
let exercise: Exercise;

const editor = new Editor(part("editor"), changed, showFiles);
const command = new CommandField(part("words"), changed);
const workbench = new Workbench((loaded) => {
  if (!runner.isRunning) setStatus(`Loading Glomers: ${Math.round(loaded * 100)}%`);
});
const runner = new Runner(workbench, editor);
workbench.ready.then(
  () => {
    if (!runner.isRunning) {
      setStatus("Ready");
      // This is only an optimization. A real run reports any error.
      warmUp(workbench).catch(() => {});
    }
    // Register the service worker only now, so that it can use the files that the browser has cached.
    keepOffline().catch((error) => console.warn("This page will not work offline:", error));
  },
  (error: Error) => setStatus(`Glomers can't be loaded: ${error.message}`),
);

/** Opens the exercise in the URL. A linked program is saved first, so that a reload keeps the user's edits. */
function open(): void {
  if (runner.isRunning) runner.stop();
  try {
    const linked = decodeForReplay(location.hash.slice(1));
    if (linked) history.replaceState(null, "", `#${keepLinked(linked)}`);
  } catch (error) {
    notify(`This link is invalid, and may have been truncated (${(error as Error).message}).`);
  }
  exercise = exerciseAt(location.hash.slice(1));
  const { challenge } = exercise;
  document.title = `${challenge ? `${challenge.number}, ${challenge.title}: ` : ""}Glomers playground`;
  editor.open(exercise.draft.files);
  command.text = exercise.draft.commands;
  showLanguages();
  showTask(exercise);
  showCourse(exercise);
  introduce(...(exercise.name === "start" ? [courseList()] : []));
  if (workbench.isReady) setStatus("Ready");
  suggest("", null);
  offerFaults([]);
}

function changed(): void {
  exercise.draft = { files: editor.files, commands: command.text };
  keepDraft(exercise);
}

/** Applies edits from another tab, which the next edit here would otherwise overwrite. */
function follow(name: string): void {
  const draft = draftKept(exercise, name);
  if (!draft) return;
  exercise.draft = draft;
  editor.replace(draft.files);
  if (command.text !== draft.commands) command.text = draft.commands;
}

function showFiles(): void {
  const tabs = editor.names.map((name) => {
    const tab = make("button", { type: "button" }, name);
    tab.setAttribute("aria-pressed", String(name === editor.shown));
    tab.addEventListener("click", () => editor.show(name));
    return tab;
  });
  part("files").replaceChildren(...tabs);
}

function showLanguages(): void {
  const skeletons = exercise.challenge?.skeletons ?? {};
  const options = Object.keys(skeletons).map((language) =>
    make(
      "option",
      { value: language, selected: language === exercise.language },
      LANGUAGES[language as Language] ?? language,
    ),
  );
  languages.replaceChildren(...options);
  languages.hidden = options.length < 2;
}

async function run(compare = false): Promise<void> {
  const { challenge } = exercise;
  const { lines } = command;
  if (lines.length === 0) return setStatus("Enter a command first, or press “Start over” to restore the default.");
  const status = await runner.run(lines, compare);
  suggest(lines.at(-1) ?? "", status);
  if (status !== 0 || !challenge || challenge !== exercise.challenge || !isOfficial(challenge, lines)) return;
  if (!markSolved(challenge)) return;
  showTask(exercise);
  showCourse(exercise);
  const next = course[course.indexOf(challenge) + 1];
  const link = next && make("a", { href: `#${next.number}` }, `Next: ${next.number}, ${next.title}`);
  notify(`Challenge ${challenge.number} is solved. `, link ?? "That was the last challenge.");
}

/** Offers the usual next command as a button. It runs without changing the command field. */
function suggest(line: string, status: number | null): void {
  const next = status === null ? null : suggestionAfter(line, status);
  const button = part("next");
  button.hidden = next === null;
  button.textContent = next?.label ?? "";
  button.onclick = async () => {
    button.hidden = true;
    if (next) suggest(next.line, await runner.run([next.line]));
  };
}

/** Reruns with one more fault, which the user can then edit, share and download with the program. */
function play(fault: string): void {
  if (runner.isRunning) return;
  const { files } = editor;
  editor.replace({ ...files, [SCRIPT]: withFault(files[SCRIPT] ?? "", fault) });
  command.text = command.lines.map(withScript).join("\n");
  changed();
  void run(true);
}

part("command").addEventListener("submit", (event) => {
  event.preventDefault();
  if (runner.isRunning) runner.stop();
  else void run();
});
part("undo").addEventListener("click", () => editor.undo());
part("redo").addEventListener("click", () => editor.redo());
part("reset").addEventListener("click", () => {
  editor.replace(exercise.original.files);
  command.text = exercise.original.commands;
  changed();
});
languages.addEventListener("change", () => {
  keep("language", languages.value);
  open();
});
part("share").addEventListener("click", () => void share(exercise));
part("download").addEventListener("click", () => download(exercise));
window.addEventListener("hashchange", () => {
  part("notice").hidden = true;
  open();
  // On a narrow screen, the page may have been scrolled to the last report.
  window.scrollTo(0, 0);
});
// Capture these keys before the editor, which would insert a line.
const onKey = (event: KeyboardEvent) => {
  if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
  event.preventDefault();
  event.stopPropagation();
  if (!runner.isRunning) void run();
};
document.addEventListener("keydown", onKey, { capture: true });
listenForFaults(play);
letDividerMove();
listen(follow);
open();
// Before this point, a click would submit the form, which the content security policy forbids.
part<HTMLButtonElement>("run").disabled = false;
