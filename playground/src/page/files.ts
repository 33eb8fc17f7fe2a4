/** The dialog that adds, renames and deletes files and selects the program, and files that are dropped on the page. */

import { button, make, part, rebuild, whenPicked } from "./elements.ts";
import { dropped, type Offered, offered, take } from "./intake.ts";
import { notify } from "./outcome.ts";
import { entryCandidates, isProgram, nameProblem, programsOf, renamed, withEntry, without } from "./project.ts";
import { count } from "./words.ts";
import type { Workspace } from "./workspace.ts";

/** The maximum number of skipped files that a message names. */
const MAX_NAMED = 6;

const dialog = part<HTMLDialogElement>("files-dialog");
const say = (text: string): void => part("files-status").replaceChildren(text);

export function manageFiles(workspace: Workspace): void {
  part("manage-files").addEventListener("click", () => open(workspace, ""));
  part("new-file").addEventListener("submit", (event) => {
    event.preventDefault();
    create(workspace, part<HTMLInputElement>("new-name"));
  });
  for (const id of ["open-files", "open-folder"]) {
    whenPicked(id, (files) => void add(workspace, Promise.resolve(files.map((file) => offered(file)))));
  }
  // Capture these events before the editor, which would insert a file's text.
  for (const name of ["dragover", "dragleave", "drop"] as const) {
    const handle = (event: DragEvent) => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      event.stopPropagation();
      document.body.classList.toggle("dropping", name === "dragover");
      if (name === "drop") void add(workspace, dropped(event.dataTransfer));
    };
    window.addEventListener(name, handle, { capture: true });
  }
}

function open(workspace: Workspace, message: string): void {
  list(workspace);
  say(message);
  if (!dialog.open) dialog.showModal();
}

function list(workspace: Workspace): void {
  rebuild(part("file-list"), ...Object.keys(workspace.draft.files).map((name) => rowOf(workspace, name)));
}

/** A file's row. A rename updates it in place, since the click that ends the edit may be on its way to a control. */
function rowOf(workspace: Workspace, firstName: string): HTMLElement {
  let name = firstName;
  const choice = make("input", { type: "radio", name: "entry" });
  const field = make("input", { type: "text", spellcheck: false, autocapitalize: "off" });
  const remove = button("Delete", () => {
    const files = without(workspace.draft.files, name);
    workspace.replace({ ...workspace.draft, files }, `deleting ${name}`, `${name} is deleted.`);
    open(workspace, `${name} is deleted. My work has the earlier version.`);
  });
  remove.disabled = Object.keys(workspace.draft.files).length === 1;
  const update = () => {
    const checked = programsOf(workspace.draft.commands)[0] === name;
    Object.assign(choice, { checked, disabled: !isProgram(name), ariaLabel: `Run ${name}` });
    Object.assign(field, { value: name, ariaLabel: `Name of ${name}` });
    remove.ariaLabel = `Delete ${name}`;
  };
  choice.addEventListener("change", () => {
    workspace.edit(withEntry(workspace.draft, name));
    workspace.editor.show(name);
    const isRun = programsOf(workspace.draft.commands).includes(name);
    say(isRun ? `The command runs ${name}.` : `The command names no program. Add --bin ./${name} to it.`);
  });
  const rename = () => {
    const next = field.value.trim();
    if (next === name) return;
    const problem = nameProblem(next, Object.keys(without(workspace.draft.files, name)));
    say(problem ? `${name} was not renamed. ${problem}` : `${name} is now ${next}. Update any imports of it.`);
    if (!problem) {
      workspace.edit(renamed(workspace.draft, name, next));
      workspace.editor.show(next);
      name = next;
    }
    update();
  };
  field.addEventListener("blur", rename);
  field.addEventListener("keydown", ({ key }) => key === "Enter" && rename());
  update();
  return make("li", {}, choice, field, remove);
}

function create(workspace: Workspace, field: HTMLInputElement): void {
  const { files, commands } = workspace.draft;
  const name = field.value.trim();
  const problem = nameProblem(name, Object.keys(files));
  say(problem ?? "");
  if (problem) return;
  workspace.edit({ files: { ...files, [name]: "" }, commands });
  field.value = "";
  dialog.close();
  workspace.editor.show(name);
  workspace.editor.focus();
}

/** Adds files, replacing those with the same names. If the program among them is not obvious, asks for it. */
async function add(workspace: Workspace, offers: Promise<Offered[]>): Promise<void> {
  try {
    const { files, skipped } = await take(await offers);
    const names = Object.keys(files);
    const more = skipped.length > MAX_NAMED ? ` and ${skipped.length - MAX_NAMED} more` : "";
    const note = skipped.length > 0 ? ` Skipped: ${skipped.slice(0, MAX_NAMED).join(", ")}${more}.` : "";
    if (names.length === 0) throw new Error(`there is no JavaScript, TypeScript, Python or data file.${note}`);
    let draft = { ...workspace.draft, files: { ...workspace.draft.files, ...files } };
    for (const name of names) {
      const problem = nameProblem(name, Object.keys(without(draft.files, name)));
      if (problem) throw new Error(`${name} conflicts with another name: ${problem}`);
    }
    const [entry = ""] = programsOf(draft.commands);
    const candidates = names.includes(entry) ? [] : entryCandidates(draft.files).filter((name) => names.includes(name));
    // A single file may be a library that nothing imports yet, so the user decides.
    const [chosen] = candidates.length === 1 && names.length > 1 ? candidates : [];
    if (chosen) draft = withEntry(draft, chosen);
    const isAmbiguous = candidates.length > 0 && !chosen;
    const message = `Added ${count(names.length, "file")}.${note}`;
    workspace.replace(draft, "adding files", chosen ? `${message} The command now runs ${chosen}.` : message);
    workspace.editor.show(chosen ?? (names.includes(entry) ? entry : (candidates[0] ?? names[0] ?? "")));
    if (isAmbiguous) open(workspace, `${message} Select the file to run.`);
    else dialog.close();
  } catch (error) {
    const message = `Nothing was added: ${(error as Error).message.replace(/\.?$/, ".")}`;
    if (dialog.open) say(message);
    else notify(message);
  }
}
