/** Encodes a program and its commands in a URL fragment, which browsers never send to a server. */

import { deflateSync, inflateSync, strFromU8, strToU8 } from "fflate";
import { type Context, type Draft, isDraft } from "./project.ts";

/** The prefix of a fragment that holds a program. */
const MARK = "program=";

/** The maximum length of a fragment: some mail and chat programs truncate or reject longer URLs. */
export const MAX_CHARACTERS = 16_000;

/** The maximum size of the unpacked text. */
const MAX_BYTES = 1 << 20;

/** The fragment for a program, or null if it would be too long. */
export function encode({ files, commands }: Draft, context: Context = {}): string | null {
  const packed = deflateSync(strToU8(JSON.stringify({ commands, files, ...context })), { level: 9 });
  const text = btoa(strFromU8(packed, true)).replace(/\+/g, "-").replace(/\//g, "_").replace(/=+$/, "");
  return text.length + MARK.length > MAX_CHARACTERS ? null : MARK + text;
}

/** The program of a fragment, or null if it has none. Throws if the program is damaged. */
export function decode(fragment: string): Draft | null {
  if (!fragment.startsWith(MARK)) return null;
  const { files, commands } = unpack(fragment);
  return { files, commands };
}

/** The context of a fragment that has a program. Links of earlier releases have none. */
export function contextOf(fragment: string): Context {
  const { origin, time } = unpack(fragment);
  return { origin: typeof origin === "string" ? origin : undefined, time: typeof time === "number" ? time : undefined };
}

function unpack(fragment: string): Draft & { origin?: unknown; time?: unknown } {
  const packed = atob(fragment.slice(MARK.length).replace(/-/g, "+").replace(/_/g, "/"));
  const bytes = inflateSync(strToU8(packed, true), { out: new Uint8Array(MAX_BYTES) });
  const value: unknown = JSON.parse(strFromU8(bytes));
  if (!isDraft(value)) throw new Error("it contains no program");
  return value;
}
