// Decodes the columns of a single-file page, which are varint-encoded differences. `unpack` returns the format of
// /data/.

import { NEVER } from "./data.js";

/** Reads LEB128 varints. */
class Reader {
  constructor(bytes, at) {
    this.bytes = bytes;
    this.at = at;
  }

  next() {
    let [value, factor] = [0, 1];
    for (;;) {
      const byte = this.bytes[this.at++];
      value += (byte & 127) * factor;
      if (byte < 128) return value;
      factor *= 128;
    }
  }

  /** A zigzag-encoded number: its sign is the lowest bit. */
  signed() {
    const value = this.next();
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
  }
}

export function unpack(packed) {
  const bytes = new Uint8Array(packed);
  const length = new DataView(packed).getUint32(4, true);
  const head = JSON.parse(new TextDecoder().decode(bytes.subarray(8, 8 + length)));
  const { messages, operations } = head;
  const buffer = new ArrayBuffer(8 + length + 39 * messages + 31 * operations);
  new Uint8Array(buffer).set(bytes.subarray(0, 8 + length));
  const reader = new Reader(bytes, 8 + length);
  let at = 8 + length;
  /**
   * Reads the next column. Each number is relative to `before(row, last)`. If `lacking` is given, it replaces an
   * encoded 0.
   */
  const column = (type, rows, before, lacking) => {
    const array = new type(buffer, at, rows);
    at += array.byteLength;
    let last = 0;
    for (let row = 0; row < rows; row++) {
      if (lacking === undefined) last = before(row, last) + reader.signed();
      else {
        const value = reader.next();
        last = value === 0 ? lacking : before(row, last) + (value % 2 === 1 ? (value - 1) / 2 : -value / 2);
      }
      array[row] = last;
    }
    return array;
  };
  const previous = (_, last) => last;
  const following = (_, last) => last + 1;
  const none = () => 0;
  const sent = column(Float64Array, messages, previous);
  column(Float64Array, messages, (row) => sent[row], NaN);
  column(Float64Array, messages, following);
  const start = column(Float64Array, operations, previous);
  column(Float64Array, operations, (row) => start[row], NaN);
  const sentOrder = column(Uint32Array, messages, following);
  column(Uint32Array, messages, (row) => sentOrder[row], NEVER);
  const index = column(Uint32Array, operations, following);
  column(Uint32Array, operations, (row) => index[row], NEVER);
  column(Int32Array, operations, none);
  column(Uint16Array, messages, none);
  column(Uint16Array, messages, none);
  column(Uint16Array, messages, none);
  column(Uint16Array, operations, none);
  column(Uint8Array, messages, none);
  column(Uint8Array, operations, none);
  return buffer;
}
