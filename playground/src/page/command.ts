/** The field with the command lines. They wrap between options, never inside one, which a `textarea` can't do. */

import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { EditorState, type Extension } from "@codemirror/state";
import { EditorView, keymap } from "@codemirror/view";
import { STYLE_NONCE } from "./editor.ts";
import { commandsIn } from "./words.ts";
import { wrapping } from "./wrapping.ts";

const look = EditorView.theme({
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { font: "inherit" },
  ".cm-content": { padding: "4px 0", caretColor: "var(--text)" },
});

export class CommandField {
  readonly #view: EditorView;
  readonly #extensions: Extension[];

  /** `changed` is called after each edit by the user. */
  constructor(parent: HTMLElement, changed: () => void) {
    this.#extensions = [
      EditorView.cspNonce.of(STYLE_NONCE),
      EditorView.contentAttributes.of({ "aria-label": "Command for glomers" }),
      EditorView.updateListener.of(({ docChanged }) => {
        if (docChanged) changed();
      }),
      history(),
      keymap.of([...defaultKeymap, ...historyKeymap]),
      wrapping(2, true),
      look,
    ];
    this.#view = new EditorView({ parent, state: this.#holding("") });
  }

  get text(): string {
    return this.#view.state.doc.toString();
  }

  set text(text: string) {
    this.#view.setState(this.#holding(text));
  }

  get lines(): string[] {
    return commandsIn(this.text);
  }

  #holding(doc: string): EditorState {
    return EditorState.create({ doc, extensions: this.#extensions });
  }
}
