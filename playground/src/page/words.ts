/** Command lines, as a shell reads them. */

/** An optional prefix of a command: a prompt, variable assignments, and `glomers` or `maelstrom`. */
const BEFORE = /^(?:\$\s+)?(?:\w+=\S*\s+)*(?:(?:\S*\/)?(?:glomers|maelstrom)(?:\s+|$))?/;

/** Extracts commands, without the program's name, from text that was copied from a terminal or a page. */
export function commandsIn(text: string): string[] {
  const lines = text.replace(/\\[ \t]*\r?\n/g, " ").split("\n");
  const isCommand = (line: string) => line !== "" && !line.startsWith("#");
  return lines.map((line) => line.trim().replace(BEFORE, "")).filter(isCommand);
}

/** The words of a line, with quotes and backslashes. An open quote ends with the line. */
export function split(line: string): string[] {
  const words: string[] = [];
  let word: string | undefined;
  let quote = "";
  for (let at = 0; at < line.length; at++) {
    const character = line.charAt(at);
    if (character === "\\" && quote !== "'" && at + 1 < line.length) {
      word = (word ?? "") + line.charAt(++at);
    } else if (quote) {
      if (character === quote) quote = "";
      else word += character;
    } else if (character === "'" || character === '"') {
      quote = character;
      word ??= "";
    } else if (/\s/.test(character)) {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else {
      word = (word ?? "") + character;
    }
  }
  if (word !== undefined) words.push(word);
  return words;
}

/** One line that a shell splits into these words. */
export function join(words: string[]): string {
  return words.map((word) => (/^[\w./:=,%+@-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(" ");
}

/** A number with its noun: `1 file`, `2 files`. */
export const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? "" : "s"}`;
