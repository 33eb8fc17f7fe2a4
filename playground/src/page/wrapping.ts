/** Line wrapping with a hanging indent. */

import { countColumn, type Extension, type Range } from "@codemirror/state";
import { Decoration, type DecorationSet, EditorView, ViewPlugin, type ViewUpdate } from "@codemirror/view";

/** The maximum hanging indent in characters, for narrow screens. */
const MAX_INDENT = 16;

/** Words that fit into a row of a narrow screen. */
const WORDS = /(?<!\S)\S{2,28}(?!\S)/g;
const word = Decoration.mark({ class: "word" });

/**
 * Wraps lines, indenting continuation rows by `characters`. With `keepsWords`, rows break only at spaces, not after
 * hyphens.
 */
export function wrapping(characters: number, keepsWords = false): Extension {
  const decorate = (view: EditorView): DecorationSet => {
    const found: Range<Decoration>[] = [];
    for (const { from, to } of view.visibleRanges) {
      for (let at = from; at <= to; ) {
        const line = view.state.doc.lineAt(at);
        const indent = countColumn(line.text, view.state.tabSize, line.text.search(/\S|$/));
        const style = `--indent: ${Math.min(MAX_INDENT, indent + characters)}ch`;
        found.push(Decoration.line({ attributes: { style } }).range(line.from));
        for (const { 0: text, index } of keepsWords ? line.text.matchAll(WORDS) : []) {
          found.push(word.range(line.from + index, line.from + index + text.length));
        }
        at = line.to + 1;
      }
    }
    return Decoration.set(found);
  };
  const plugin = ViewPlugin.fromClass(
    class {
      decorations: DecorationSet;

      constructor(view: EditorView) {
        this.decorations = decorate(view);
      }

      update({ docChanged, viewportChanged, view }: ViewUpdate): void {
        if (docChanged || viewportChanged) this.decorations = decorate(view);
      }
    },
    { decorations: ({ decorations }) => decorations },
  );
  const look = EditorView.theme({
    ".cm-line": { paddingLeft: "calc(6px + var(--indent, 0ch))", textIndent: "calc(-1 * var(--indent, 0ch))" },
    ".word": { whiteSpace: "nowrap" },
  });
  return [EditorView.lineWrapping, plugin, look];
}
