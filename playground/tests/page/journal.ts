/** The journals of the page's runs, decoded by the report's own modules. */

import { inflateRawSync } from "node:zlib";
import type { Page } from "playwright-core";

export type Message = { type: string; from: string; to: string; sent: number; end: number; fate: string };
export type Journal = { nodes: string[]; messages: Message[]; events: { what: string; time: number; node?: string }[] };

/** The part of `decode`'s result that is used here. */
type Decoded = {
  head: {
    kinds: string[];
    hosts: { name: string; role: string }[];
    events: { what: string; time_ns: number; host?: number }[];
  };
  messages: Record<"kind" | "src" | "dest" | "sent" | "end" | "fate", ArrayLike<number>> & { count: number };
};

const assets = (name: string) => import(new URL(`../../../crates/report/assets/page/${name}`, import.meta.url).href);
const [{ decode, FIRST_REASON }, { unpack }] = await Promise.all([assets("data.js"), assets("packed.js")]);

/** Listens to what the Worker sends the page. Returns a function that gets the journal of the latest run. */
export async function recordJournals(page: Page): Promise<() => Promise<Journal>> {
  await page.evaluate(`addEventListener("message", ({ data }) => {
    if (data.kind === "files") window.latestReport = new TextDecoder().decode(data.files["report.html"]);
  })`);
  return async () => {
    const base64 = await page.evaluate<string>(`latestReport.match(/data-section="columns">([^<]*)/)[1]`);
    const packed = new Uint8Array(inflateRawSync(Buffer.from(base64, "base64")));
    const { head, messages }: Decoded = decode(await new Response(unpack(packed.buffer)).arrayBuffer());
    const nameOf = (host = -1) => head.hosts[host]?.name ?? "";
    return {
      nodes: head.hosts.filter(({ role }) => role === "node").map(({ name }) => name),
      events: head.events.map(({ what, time_ns, host }) => ({ what, time: time_ns, node: nameOf(host) })),
      messages: Array.from({ length: messages.count }, (_, row) => ({
        type: head.kinds[messages.kind[row] ?? -1] ?? "",
        from: nameOf(messages.src[row]),
        to: nameOf(messages.dest[row]),
        sent: messages.sent[row] ?? 0,
        end: messages.end[row] ?? 0,
        fate: (messages.fate[row] ?? 0) >= FIRST_REASON ? "dropped" : "not dropped",
      })),
    };
  };
}
