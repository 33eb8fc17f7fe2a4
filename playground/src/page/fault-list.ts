/** The list of manual faults below the report. */

import { button, make, part } from "./elements.ts";
import type { Listed } from "./faults.ts";

/** Lists faults with a note, or hides the list if there are none. `remove` receives the lines to remove. */
export function listFaults(faults: Listed[], note: string, remove: (lines: string[]) => void): void {
  const items = faults.map(({ line, label }) => {
    const cross = button("×", () => remove([line]), { ariaLabel: `Remove: ${label}`, title: "Remove" });
    return make("li", { title: line }, label, cross);
  });
  const all = button("Remove all", () => remove(faults.map(({ line }) => line)));
  const title = make("p", {}, make("strong", {}, "Manual faults. "), note);
  part("faults").replaceChildren(
    title,
    make("ul", {}, ...items, ...(faults.length > 1 ? [make("li", { className: "all" }, all)] : [])),
  );
  part("faults").hidden = faults.length === 0;
}
