// The panel of the cluster view that describes the selected message or node, and offers faults for it.

import { make, setText } from "./elements.js";
import { send } from "./frame.js";

export class Chosen {
  constructor(part) {
    this.part = part;
    /**
     * Whether the embedding page can rerun with a fault. Otherwise the panel shows the statements for a fault script.
     */
    this.canRerun = false;
  }

  /** Shows a selection, or the instructions if it is null. `lines` are texts from the node, such as a body. */
  show(selection) {
    const { part } = this;
    setText(
      part("invitation"),
      this.canRerun ? "Click a node or a message to add a fault there." : "Click a node or a message to inspect it.",
    );
    part("chosen").classList.toggle("empty", selection === null);
    const { title = "", summary = "", lines = [], faults = [], reason = "", hasDuration = false } = selection ?? {};
    setText(part("chosen-title"), title);
    setText(part("chosen-summary"), summary);
    setText(part("chosen-lines"), lines.join("\n"));
    setText(part("chosen-reason"), reason);
    part("chosen-lines").hidden = lines.length === 0;
    part("chosen-duration").hidden = !hasDuration || !this.canRerun || faults.length === 0;
    part("chosen-script").hidden = this.canRerun || faults.length === 0;
    this.faults = faults;
    // Keep the buttons while only the time changes, so that one can be pressed during playback.
    const offered = `${this.canRerun} ${faults.map((fault) => (this.canRerun ? fault.action : fault.line))}`;
    if (offered === this.offered) return;
    this.offered = offered;
    part("chosen-actions").replaceChildren(
      ...(this.canRerun ? faults.map((fault, index) => this.buttonOf(fault, index)) : []),
    );
    part("chosen-statements").replaceChildren(
      ...faults.flatMap(({ name, line }) => [make("dt", "", name), make("dd", "", make("code", "", line))]),
    );
  }

  buttonOf({ name }, index) {
    const button = Object.assign(make("button", "", name), { type: "button" });
    button.addEventListener("click", () => send("fault", this.faults[index]));
    return button;
  }
}
