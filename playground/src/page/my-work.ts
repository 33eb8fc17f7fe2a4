/** The dialog with the saved work: export and import, earlier versions of the draft, and programs from links. */

import { exportWork, importWork } from "./backup.ts";
import { forgetLinked, type Linked, linkNames, versionsOf } from "./drafts.ts";
import { button, make, part, rebuild, save, whenPicked } from "./elements.ts";
import { recall } from "./notebook.ts";
import { count } from "./words.ts";
import type { Workspace } from "./workspace.ts";

const MAX_IMPORT_BYTES = 32 << 20;

const dialog = part<HTMLDialogElement>("work-dialog");
const say = (text: string): void => part("work-status").replaceChildren(text);

export const exportToFile = (): void => save("glomers-work.json", exportWork());

/** `reopen` opens the current exercise again, after its stored draft has changed. */
export function manageWork(workspace: Workspace, reopen: () => void): void {
  part("my-work").addEventListener("click", () => {
    say("");
    list(workspace);
    dialog.showModal();
  });
  part("export").addEventListener("click", exportToFile);
  whenPicked("import", async ([file]) => {
    if (!file) return;
    say(await importFile(file));
    reopen();
    list(workspace);
  });
}

async function importFile(file: File): Promise<string> {
  try {
    if (file.size > MAX_IMPORT_BYTES) throw new Error(`it is larger than ${MAX_IMPORT_BYTES >> 20} MB`);
    const { drafts, replaced, solved, skipped } = importWork(await file.text());
    return [
      `Imported ${count(drafts, "program")} and ${count(solved, "solved challenge")}.`,
      replaced > 0 ? `Replaced ${count(replaced, "program")}; each is kept as an earlier version.` : "",
      skipped.length > 0 ? `Skipped unknown or damaged entries: ${skipped.slice(0, 10).join(", ")}.` : "",
    ].join(" ");
  } catch (error) {
    return `${file.name} can't be imported: ${(error as Error).message}.`;
  }
}

function list(workspace: Workspace): void {
  const versions = versionsOf(workspace.exercise.name).map(({ draft, reason, time }) => {
    const when = new Date(time).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" });
    const restore = () => {
      dialog.close();
      workspace.replace(draft, "restoring a version", "The earlier version is restored.");
    };
    return make("li", {}, make("span", {}, `Before ${reason} `, make("small", {}, when)), button("Restore", restore));
  });
  const links = linkNames().map((name) => {
    const { title, files = {}, commands = "" } = recall<Linked>(`original.${name}`) ?? {};
    const text = typeof title === "string" ? title : (Object.keys(files)[0] ?? name);
    const link = make("a", { href: `#${name}`, onclick: () => dialog.close() }, text);
    const remove = () => {
      if (!confirm(`Delete ${text} and your edits to it? This can't be undone.`)) return;
      forgetLinked(name);
      list(workspace);
    };
    const properties = { ariaLabel: `Delete ${text}`, disabled: name === workspace.exercise.name };
    return make(
      "li",
      {},
      make("span", {}, link, " ", make("small", {}, commands)),
      button("Delete", remove, properties),
    );
  });
  const orNone = (items: HTMLElement[]) =>
    items.length > 0 ? items : [make("li", {}, make("small", {}, "None yet."))];
  rebuild(part("versions"), ...orNone(versions));
  rebuild(part("links"), ...orNone(links));
}
