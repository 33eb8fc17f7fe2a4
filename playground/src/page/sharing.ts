/** Links to a program, and the program as a project. */

import { archive } from "./archive.ts";
import { make } from "./elements.ts";
import type { Exercise } from "./exercise.ts";
import { encode, MAX_CHARACTERS } from "./link.ts";
import { notify } from "./outcome.ts";

/** Shows a link to the current program, and copies it if the browser allows that. */
export async function share({ draft }: Exercise): Promise<void> {
  const fragment = encode(draft);
  if (!fragment) {
    notify(
      `This program is too long for a link of ${MAX_CHARACTERS} characters. Press Download to share it as a file.`,
    );
    return;
  }
  const address = new URL(`#${fragment}`, location.href).href;
  const isCopied = await navigator.clipboard?.writeText(address).then(
    () => true,
    () => false,
  );
  const field = make("input", { value: address, readOnly: true, ariaLabel: "The link" });
  notify(`${isCopied ? "Link copied" : "Copy this link"}. It contains the program and its command. `, field);
  field.select();
}

export function download({ challenge, name, draft }: Exercise): void {
  const title = challenge
    ? `Challenge ${challenge.number}: ${challenge.title}`
    : "A program from the Glomers playground";
  const address = URL.createObjectURL(new Blob([archive(title, draft)], { type: "application/zip" }));
  make("a", { href: address, download: `glomers-${name}.zip` }).click();
  // The browser may not have read it yet.
  setTimeout(() => URL.revokeObjectURL(address), 60_000);
}
