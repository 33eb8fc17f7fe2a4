/** `Buffer`, with UTF-8 conversion delegated to the interpreter, which is about a hundred times faster. */

import { Buffer } from "buffer/";
import { host } from "./host.ts";

const isUtf8 = (encoding: unknown): boolean =>
  encoding === undefined || encoding === null || /^utf-?8$/i.test(String(encoding));

export const asBuffer = (bytes: Uint8Array): Buffer => Object.setPrototypeOf(bytes, Buffer.prototype);

const { from } = Buffer;
Buffer.from = ((value: unknown, encoding?: unknown, length?: unknown) =>
  typeof value === "string" && isUtf8(encoding)
    ? asBuffer(host.encode(value))
    : (from as (...values: unknown[]) => Buffer)(value, encoding, length)) as typeof Buffer.from;

const slowToString = Buffer.prototype.toString;
Buffer.prototype.toString = function (this: Buffer, encoding?: BufferEncoding, start?: number, end?: number): string {
  if (!isUtf8(encoding)) return slowToString.call(this, encoding, start, end);
  return host.decode(start === undefined && end === undefined ? this : this.subarray(start, end));
};

const { byteLength } = Buffer;
Buffer.byteLength = ((value: string | Uint8Array, encoding?: BufferEncoding) =>
  typeof value === "string" && isUtf8(encoding)
    ? host.encode(value).length
    : byteLength(value as string, encoding)) as typeof byteLength;

export class TextEncoder {
  readonly encoding = "utf-8";

  encode(text = ""): Uint8Array {
    return host.encode(String(text));
  }
}

export class TextDecoder {
  readonly encoding = "utf-8";

  constructor(label = "utf-8") {
    if (!/^(utf-?8|unicode-1-1-utf-8)$/i.test(label)) {
      throw new RangeError(`The "${label}" encoding is not supported in the playground`);
    }
  }

  decode(bytes?: ArrayBuffer | ArrayBufferView): string {
    if (!bytes) return "";
    const view = ArrayBuffer.isView(bytes)
      ? new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength)
      : new Uint8Array(bytes);
    return host.decode(view).replace(/^\uFEFF/, "");
  }
}

export { Buffer };
