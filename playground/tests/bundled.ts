/**
 * The bundled nodes, which run inside Glomers both in a page and natively, with the options for a short test of each.
 */

const WORDS: Record<string, string> = {
  echo: "-w echo",
  "unique-ids": "-w unique-ids --rate 100 --nemesis partition",
  broadcast: "-w broadcast --nemesis partition",
  "g-set": "-w g-set --nemesis partition",
  "pn-counter": "-w pn-counter --nemesis partition",
  "g-counter": "-w g-counter --nemesis kill",
  kafka: "-w kafka --node-count 2 --concurrency 2n --rate 100",
  "lin-kv": "-w lin-kv --concurrency 10 --rate 50 --nemesis partition --nemesis-interval 2",
  "txn-list-append": "-w txn-list-append --rate 50",
  "txn-rw-register": "-w txn-rw-register --node-count 2 --rate 50",
};

export const BUNDLED = Object.keys(WORDS);

/** The arguments that test a bundled node. `program` is the path of `glomers`. */
export function commandFor(node: string, program: string): string[] {
  const options = ["--virtual", "--time-limit", "5", "--seed", "7", "--bin", program];
  return ["test", ...(WORDS[node] ?? "").split(" "), ...options, "--", "node", node];
}
