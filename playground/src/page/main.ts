/** The page: it connects the editor, the course, Glomers and the report. */

import { LANGUAGES, type Language } from "../course.ts";
import { letDividerMove } from "./divider.ts";
import { keepLinked } from "./drafts.ts";
import { button, make, part } from "./elements.ts";
import { type Exercise, exerciseAt, homeFragment } from "./exercise.ts";
import { manageFiles } from "./files.ts";
import { showGuide } from "./guide.ts";
import { contextOf, decode } from "./link.ts";
import { exportToFile, manageWork } from "./my-work.ts";
import { keep, whenUnsaved } from "./notebook.ts";
import { clearOutput, dismiss, notify, setProgress, setStaged, setStatus, showView } from "./outcome.ts";
import { Runner } from "./runner.ts";
import { Session } from "./session.ts";
import { download, share } from "./sharing.ts";
import { showCourse, showTask } from "./task.ts";
import { keepOffline } from "./updates.ts";
import { warmUp } from "./warming.ts";
import { Workbench } from "./workbench.ts";
import { Workspace } from "./workspace.ts";

const languages = part<HTMLSelectElement>("language");
/** False once the user has pressed Run, whose status must stay. */
const isLoadingShown = () => part("status").textContent?.startsWith("Loading");
const workspace = new Workspace();
const workbench = new Workbench((loaded) => {
  const text = `Loading Glomers: ${Math.round(loaded * 100)}%`;
  if (isLoadingShown()) setStatus(text);
  else if (runner.isRunning) setProgress(text);
});
const runner = new Runner(workbench);
const session: Session = new Session(workspace, runner, () => {
  const { level } = workspace.exercise;
  if (level) showGuide(level, workspace, session);
});
let hasLoaded = false;

workbench.ready.then(
  () => {
    hasLoaded = true;
    if (isLoadingShown()) {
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
  try {
    const linked = decode(location.hash.slice(1));
    if (linked) history.replaceState(null, "", `#${keepLinked({ ...linked, ...contextOf(location.hash.slice(1)) })}`);
  } catch (error) {
    notify(`This link is invalid, and may have been truncated (${(error as Error).message}).`);
  }
  if (!location.hash) history.replaceState(null, "", `#${homeFragment()}`);
  const exercise = exerciseAt(location.hash.slice(1));
  if (location.hash.startsWith("#link") && exercise.name === "start") {
    notify("This address refers to a program that is saved in another browser. Use Share there to get a link to it.");
  }
  const { challenge, level } = exercise;
  setStaged(level !== undefined);
  document.title = `${challenge ? `${challenge.number}, ${challenge.title}: ` : level ? "Break this Raft: " : ""}Glomers playground`;
  session.stop();
  clearOutput();
  workspace.open(exercise);
  showLanguages(exercise);
  if (!level) showTask(exercise);
  showCourse(exercise);
  showView("task");
  setStatus(hasLoaded ? "Ready" : "Loading Glomers…");
  // On a narrow screen, the page may have been scrolled to the last report.
  window.scrollTo(0, 0);
  if (level) void session.run();
}

function showLanguages({ challenge, language: current }: Exercise): void {
  const options = (Object.keys(challenge?.skeletons ?? {}) as Language[]).map((language) =>
    make("option", { value: language, selected: language === current }, LANGUAGES[language] ?? language),
  );
  languages.replaceChildren(...options);
  languages.hidden = options.length < 2;
}

part("command").addEventListener("submit", (event) => {
  event.preventDefault();
  if (!runner.isRunning) return void session.run();
  session.stop();
  setStatus("Stopped");
});
// Following this link would change the URL fragment, which selects the exercise.
part("skip").addEventListener("click", (event) => {
  event.preventDefault();
  workspace.editor.focus();
});
part("undo").addEventListener("click", () => workspace.editor.undo());
part("redo").addEventListener("click", () => workspace.editor.redo());
part("reset").addEventListener("click", () => {
  const { files, commands } = workspace.exercise.original;
  workspace.replace({ files, commands }, "starting over", "You started over. My work keeps the earlier version.");
});
languages.addEventListener("change", () => {
  keep("language", languages.value);
  dismiss();
  open();
});
part("share").addEventListener("click", () => void share(workspace.exercise, session.time));
part("download").addEventListener("click", () => void download(workspace.exercise));
window.addEventListener("hashchange", () => {
  dismiss();
  open();
});
// Capture these keys before the editor, which would insert a line.
const onKey = (event: KeyboardEvent) => {
  if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
  event.preventDefault();
  event.stopPropagation();
  if (!runner.isRunning) void session.run();
};
document.addEventListener("keydown", onKey, { capture: true });
whenUnsaved(() => {
  const problem = "Your browser's storage is full or disabled, so your changes will be lost when you close this page. ";
  notify(problem, button("Export my work", exportToFile));
});
manageFiles(workspace);
manageWork(workspace, () => {
  dismiss();
  open();
});
letDividerMove();
open();
// Before this point, a click would submit the form, which the content security policy forbids. The form has
// `autocomplete="off"` because Firefox would otherwise restore the enabled button on a reload.
part<HTMLButtonElement>("run").disabled = false;
