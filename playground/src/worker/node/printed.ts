/** Output that the host has not taken yet. */

import { PRINTED_STDERR, PRINTED_STDOUT } from "../javascript/border.ts";
import { mailbox } from "./timers.ts";

const printed: [string[], string[]] = [[], []];

export function print(stream: 1 | 2, text: string): void {
  (printed[stream - 1] as string[]).push(text);
  mailbox[stream === 1 ? PRINTED_STDOUT : PRINTED_STDERR] = 1;
}

export function take(stream: 1 | 2): string {
  const texts = printed[stream - 1] as string[];
  const text = texts.length === 1 ? (texts[0] as string) : texts.join("");
  printed[stream - 1] = [];
  mailbox[stream === 1 ? PRINTED_STDOUT : PRINTED_STDERR] = 0;
  return text;
}
