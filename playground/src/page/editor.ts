/** The editor. It shows one file of a program at a time, and keeps an undo history per file. */

import { indentWithTab, redo, undo } from "@codemirror/commands";
import { javascript } from "@codemirror/lang-javascript";
import { python } from "@codemirror/lang-python";
import { HighlightStyle, indentUnit, syntaxHighlighting } from "@codemirror/language";
import { type Diagnostic, lintGutter, setDiagnostics } from "@codemirror/lint";
import { EditorState, type Extension } from "@codemirror/state";
import { EditorView, keymap } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { basicSetup } from "codemirror";
import type { Files } from "../contract.ts";
import { wrapping } from "./wrapping.ts";

/** An error at a line of a file; lines count from 1. */
export type Mistake = { file: string; line: number; message: string };

/** The nonce with which the content security policy of index.html allows the editor's styles. */
export const STYLE_NONCE = "editor";

const colors = HighlightStyle.define([
  { tag: [tags.keyword, tags.operatorKeyword], color: "var(--cause)" },
  { tag: [tags.string, tags.special(tags.string), tags.regexp], color: "var(--valid)" },
  { tag: [tags.number, tags.bool, tags.null], color: "var(--fault)" },
  { tag: tags.comment, color: "var(--muted)" },
  { tag: [tags.function(tags.variableName), tags.function(tags.propertyName)], color: "var(--link)" },
]);

const look = EditorView.theme({
  "&": { height: "100%", fontSize: "13px", backgroundColor: "var(--paper)", color: "var(--text)" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { fontFamily: "var(--mono)", lineHeight: "19px" },
  ".cm-content": { caretColor: "var(--text)" },
  ".cm-cursor": { borderLeftColor: "var(--text)" },
  ".cm-gutters": { backgroundColor: "var(--paper)", color: "var(--muted)", border: "none" },
  // The programs are short, and their lines need the room.
  ".cm-foldGutter": { display: "none !important" },
  ".cm-gutter-lint": { width: "14px" },
  ".cm-gutter-lint .cm-gutterElement": { padding: "0" },
  ".cm-activeLine, .cm-activeLineGutter": { backgroundColor: "var(--raised)" },
  "&.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground, .cm-selectionBackground": {
    backgroundColor: "color-mix(in srgb, var(--ok) 28%, transparent) !important",
  },
  ".cm-tooltip, .cm-panels": { backgroundColor: "var(--paper)", color: "var(--text)", borderColor: "var(--grid)" },
  ".cm-tooltip-autocomplete ul li[aria-selected]": { backgroundColor: "var(--link)", color: "var(--paper)" },
});

export class Editor {
  readonly #view: EditorView;
  readonly #states = new Map<string, EditorState>();
  readonly #extensions: Extension[];
  readonly #moved: () => void;
  #shown = "";

  /** `changed` is called after each edit, and `moved` when another file is shown. */
  constructor(parent: HTMLElement, changed: () => void, moved: () => void) {
    this.#moved = moved;
    this.#extensions = [
      basicSetup,
      wrapping(4),
      keymap.of([indentWithTab]),
      EditorView.cspNonce.of(STYLE_NONCE),
      EditorView.contentAttributes.of({
        "aria-label": "Code editor. Press Escape, then Tab, to leave it",
        tabindex: "0",
      }),
      EditorView.updateListener.of(({ docChanged }) => {
        if (docChanged) changed();
      }),
      lintGutter(),
      syntaxHighlighting(colors),
      look,
    ];
    // Without an initial state, the view would add styles before it has the nonce.
    this.#view = new EditorView({ parent, state: EditorState.create({ extensions: this.#extensions }) });
  }

  get shown(): string {
    return this.#shown;
  }

  get names(): string[] {
    return [...this.#states.keys()];
  }

  get files(): Files {
    this.#keep();
    return Object.fromEntries([...this.#states].map(([name, state]) => [name, state.doc.toString()]));
  }

  /** Opens other files, and shows the first one. */
  open(files: Files): void {
    this.#states.clear();
    for (const [name, doc] of Object.entries(files)) this.#states.set(name, this.#create(name, doc));
    this.#shown = "";
    this.show(Object.keys(files)[0] ?? "");
  }

  show(name: string): void {
    const state = this.#states.get(name);
    if (!state || name === this.#shown) return;
    this.#keep();
    this.#shown = name;
    this.#view.setState(this.#states.get(name) ?? state);
    // Otherwise the view keeps the previous file's scroll position. `EditorView.scrollIntoView` would also scroll the
    // page.
    const view = this.#view;
    view.requestMeasure({
      read: () => view.lineBlockAt(view.state.selection.main.head).top - 0.6 * view.scrollDOM.clientHeight,
      write: (top) => {
        view.scrollDOM.scrollTop = top;
      },
    });
    this.#moved();
  }

  /** Replaces all files. Changes to a file that already exists can be undone. */
  replace(files: Files): void {
    this.#keep();
    const states = new Map(this.#states);
    this.#states.clear();
    for (const [name, insert] of Object.entries(files)) {
      const state = states.get(name) ?? this.#create(name, insert);
      const isSame = state.doc.toString() === insert;
      const changes = { from: 0, to: state.doc.length, insert };
      this.#states.set(name, isSame ? state : state.update({ changes }).state);
    }
    const shown = Object.hasOwn(files, this.#shown) ? this.#shown : Object.keys(files)[0];
    this.#shown = "";
    this.show(shown ?? "");
  }

  /** Marks lines, replacing the previous marks. */
  mark(mistakes: Mistake[]): void {
    this.#keep();
    for (const [name, state] of this.#states) {
      const found = mistakes.filter(({ file, line }) => file === name && line >= 1 && line <= state.doc.lines);
      const diagnostics = found.map(({ line, message }): Diagnostic => {
        const { from, to, text } = state.doc.line(line);
        return { from: from + (text.length - text.trimStart().length), to, severity: "error", message };
      });
      this.#states.set(name, state.update(setDiagnostics(state, diagnostics)).state);
    }
    const state = this.#states.get(this.#shown);
    if (state) this.#view.setState(state);
  }

  /** Shows a line of a file, and puts the cursor there. */
  goTo({ file, line }: Mistake): void {
    this.show(file);
    const { from } = this.#view.state.doc.line(Math.min(line, this.#view.state.doc.lines));
    this.#view.dispatch({ selection: { anchor: from }, effects: EditorView.scrollIntoView(from, { y: "center" }) });
    this.#view.focus();
  }

  focus(): void {
    this.#view.focus();
  }

  undo(): void {
    undo(this.#view);
  }

  redo(): void {
    redo(this.#view);
  }

  #create(name: string, doc: string): EditorState {
    // Put the cursor on the first handler that the learner must write.
    const anchor = doc.lastIndexOf("\n", doc.indexOf("write the handler")) + 1;
    return EditorState.create({ doc, selection: { anchor }, extensions: [this.#extensions, languageOf(name)] });
  }

  #keep(): void {
    if (this.#shown) this.#states.set(this.#shown, this.#view.state);
  }
}

function languageOf(name: string): Extension {
  if (/\.[cm]?[jt]s$/.test(name)) return javascript({ typescript: name.endsWith("ts") });
  return name.endsWith(".py") ? [python(), indentUnit.of("    ")] : [];
}
