// Lines of text that are decoded on demand: a million strings would take several times the memory.

const NEWLINE = 10;
/** A search yields to the browser after this many lines. */
const BATCH = 10_000;

const decoder = new TextDecoder();

export class Lines {
  constructor(bytes) {
    let count = bytes.length > 0 && bytes.at(-1) !== NEWLINE ? 1 : 0;
    for (let at = bytes.indexOf(NEWLINE); at >= 0; at = bytes.indexOf(NEWLINE, at + 1)) count++;
    /** The offset of each line, plus a sentinel after the last newline. */
    this.starts = new Uint32Array(count + 1).fill(bytes.length + 1, 1);
    this.bytes = bytes;
    this.length = count;
    for (let line = 1, at = bytes.indexOf(NEWLINE); at >= 0; at = bytes.indexOf(NEWLINE, at + 1))
      this.starts[line++] = at + 1;
  }

  get(line, end = line + 1) {
    return decoder.decode(this.bytes.subarray(this.starts[line], this.starts[end] - 1));
  }

  /** The numbers of the matching lines, or null if `isStale` cancels the search. */
  async search(passes, isStale = () => false) {
    const found = [];
    for (let line = 0; line < this.length; ) {
      if (line > 0) await new Promise((resolve) => setTimeout(resolve));
      if (isStale()) return null;
      for (const text of this.get(line, Math.min(line + BATCH, this.length)).split("\n")) {
        if (passes(text, line)) found.push(line);
        line++;
      }
    }
    return Uint32Array.from(found);
  }
}
