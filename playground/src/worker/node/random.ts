/** Random numbers, derived from the node's seed. */

import { asBuffer } from "./buffer.ts";

/** The four words of Chris Doty-Humphrey's generator sfc32. */
let a = 1;
let b = 2;
let c = 3;
let count = 4;

export function seedWith(seed: string): void {
  const bits = BigInt.asUintN(64, BigInt(seed));
  [a, b, c, count] = [Number(bits & 0xffffffffn) | 0, Number(bits >> 32n) | 0, 0x9e3779b9 | 0, 1];
  for (let round = 0; round < 12; round++) word();
}

function word(): number {
  const sum = (((a + b) | 0) + count) | 0;
  count = (count + 1) | 0;
  a = b ^ (b >>> 9);
  b = (c + (c << 3)) | 0;
  c = (((c << 21) | (c >>> 11)) + sum) | 0;
  return sum >>> 0;
}

/** A number from 0 to 1 with 53 random bits. */
export const random = (): number => ((word() >>> 5) * 2 ** 26 + (word() >>> 6)) / 2 ** 53;

function fill<T extends ArrayBufferView>(array: T): T {
  const bytes = new Uint8Array(array.buffer, array.byteOffset, array.byteLength);
  for (let index = 0; index < bytes.length; index++) bytes[index] = word() >>> 24;
  return array;
}

const randomBytes = (length: number) => asBuffer(fill(new Uint8Array(length)));

function randomUUID(): string {
  const bytes = randomBytes(16);
  bytes[6] = ((bytes[6] ?? 0) & 0x0f) | 0x40;
  bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80;
  return bytes.toString("hex").replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

function randomInt(from: number, to?: number): number {
  const [least, end] = to === undefined ? [0, from] : [from, to];
  return least + Math.floor(random() * (end - least));
}

export const webcrypto = { randomUUID, getRandomValues: fill };
export const crypto = { randomBytes, randomInt, randomFillSync: fill, ...webcrypto, webcrypto };
