/** The logs of all nodes, merged in time order. */

/** A line of a log. `seconds` counts from the start of the nodes. */
export type Line = { seconds: number; node: string; text: string };

/** Lines with equal times stay in their node's order. A line without a time has that of the line before it. */
export function merged(logs: [node: string, text: string][]): Line[] {
  const lines = logs.flatMap(([node, log]) => {
    let seconds = 0;
    return (log === "" ? [] : log.replace(/\n$/, "").split("\n")).map((line) => {
      const [prefix = "", time = seconds] = line.match(/^\[(\d+\.\d+)\] ?/) ?? [];
      seconds = Number(time);
      return { seconds, node, text: line.slice(prefix.length) };
    });
  });
  return lines.sort((left, right) => left.seconds - right.seconds);
}
