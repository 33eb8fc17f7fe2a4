/** The left side of the page: the open exercise's draft, in the editor and the command field. Every edit is saved. */

import { CommandField } from "./command.ts";
import { keepVersions } from "./drafts.ts";
import { Editor, type Mistake } from "./editor.ts";
import { button, make, part, rebuild } from "./elements.ts";
import { type Exercise, exerciseAt, keepDraft } from "./exercise.ts";
import { listen, recall } from "./notebook.ts";
import { dismiss, notify } from "./outcome.ts";
import { type Draft, isSame } from "./project.ts";

export class Workspace {
  exercise: Exercise = exerciseAt("start");
  readonly editor: Editor;
  readonly #command: CommandField;
  readonly #listeners: (() => void)[] = [];

  constructor() {
    const edited = () => this.#save({ files: this.editor.files, commands: this.#command.text });
    this.editor = new Editor(part("editor"), edited, () => this.#showTabs());
    this.#command = new CommandField(part("words"), edited);
    // Follow edits in another tab, which the next edit here would otherwise overwrite.
    listen((name) => {
      const draft = name === `draft.${this.exercise.name}` ? recall<Draft>(name) : null;
      if (!draft) return;
      this.#show(draft);
      this.#announce(draft);
    });
  }

  get draft(): Draft {
    return this.exercise.draft;
  }

  /** Calls back after each change of the draft. */
  whenChanged(listener: () => void): void {
    this.#listeners.push(listener);
  }

  open(exercise: Exercise): void {
    this.exercise = exercise;
    this.editor.open(exercise.draft.files);
    this.#command.text = exercise.draft.commands;
    this.markMistakes([]);
    this.#announce(exercise.draft);
  }

  /** Changes the draft in a way that loses no work. */
  edit(draft: Draft): void {
    this.#show(draft);
    this.#save(draft);
  }

  /** Replaces the draft, keeps the current one as an earlier version, and offers to undo. `reason` follows "Before". */
  replace(draft: Draft, reason: string, message: string): void {
    const before = this.draft;
    if (isSame(before, draft)) {
      notify("The program already has this content.");
      return;
    }
    if (!isSame(before, this.exercise.original)) {
      keepVersions(this.exercise.name, [{ draft: before, reason, time: Date.now() }]);
    }
    this.edit(draft);
    this.markMistakes([]);
    const undo = () => {
      // Edits made since then must not be lost either.
      if (!isSame(this.draft, draft)) return this.replace(before, "undoing", "The earlier version is restored.");
      this.edit(before);
      dismiss();
    };
    notify(`${message} `, button("Undo", undo, { ariaLabel: `Undo ${reason}` }));
  }

  /** Marks mistakes in the program, and lists them below it. */
  markMistakes(mistakes: Mistake[]): void {
    this.editor.mark(mistakes);
    const items = mistakes.map((mistake) =>
      make(
        "li",
        {},
        button(`${mistake.file}, line ${mistake.line}: ${mistake.message}`, () => this.editor.goTo(mistake)),
      ),
    );
    part("mistakes").replaceChildren(...items);
    part("mistakes").hidden = mistakes.length === 0;
  }

  #show({ files, commands }: Draft): void {
    this.editor.replace(files);
    if (this.#command.text !== commands) this.#command.text = commands;
  }

  #save(draft: Draft): void {
    keepDraft({ ...this.exercise, draft });
    this.#announce(draft);
  }

  #announce(draft: Draft): void {
    this.exercise.draft = draft;
    for (const listener of this.#listeners) listener();
  }

  #showTabs(): void {
    const { editor } = this;
    const tabs = editor.names.map((name) =>
      button(name, () => editor.show(name), { ariaPressed: String(name === editor.shown) }),
    );
    rebuild(part("files"), ...tabs);
    const shown = tabs[editor.names.indexOf(editor.shown)];
    // `scrollIntoView` would also scroll the page.
    if (shown) part("files").scrollLeft = shown.offsetLeft + (shown.offsetWidth - part("files").clientWidth) / 2;
  }
}
