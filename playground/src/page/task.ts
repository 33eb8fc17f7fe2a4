/** The task beside the editor, with its hints, and the row of all challenges. */

import { make, markup, part } from "./elements.ts";
import { course, type Exercise, solved } from "./exercise.ts";
import { keep, recall } from "./notebook.ts";

const nextHint = part("hint");
/** The static content of the task pane, which introduces the sample program. */
const welcome = [...part("task").childNodes];

export function showTask(exercise: Exercise): void {
  const { challenge, name, from } = exercise;
  const task = part("task");
  task.scrollTop = 0;
  nextHint.hidden = true;
  if (challenge) {
    const title = make("h1", {}, make("small", {}, challenge.number), ` ${challenge.title}`);
    const hints = make("div");
    task.replaceChildren(title, markup(challenge.task), hints);
    if (from) title.after(make("p", { className: "from" }, `Continue with your program from ${from}, or start over.`));
    showHints(hints, challenge.number, challenge.hints);
    if (solved().includes(challenge.number)) task.append(make("h2", {}, "Going further"), markup(challenge.further));
  } else if (name === "start") {
    task.replaceChildren(...welcome);
  } else {
    task.replaceChildren(
      make("h1", {}, "A shared program"),
      make(
        "p",
        {},
        "This program has not run yet. Read it, then press Run. Your programs for the challenges are unchanged.",
      ),
    );
  }
}

/** Reveals hints one at a time. The button is outside the scrolling task, so that it is always visible. */
function showHints(container: HTMLElement, number: string, hints: string[]): void {
  const name = `hints.${number}`;
  const open = recall<number>(name) ?? 0;
  container.replaceChildren(...hints.slice(0, open).map((hint) => make("div", { className: "hints" }, markup(hint))));
  nextHint.hidden = open >= hints.length;
  nextHint.textContent = `Hint ${open + 1} of ${hints.length}`;
  nextHint.onclick = () => {
    keep(name, open + 1);
    showHints(container, number, hints);
    const latest = container.lastElementChild as HTMLElement;
    latest.tabIndex = -1;
    latest.focus();
  };
}

/** The list of challenges, for a user who has not chosen one. */
export function courseList(): HTMLElement {
  const done = solved();
  const items = course.map(({ number, title }) => {
    const link = make("a", { href: `#${number}` }, title);
    return make("li", {}, make("span", {}, number), link, done.includes(number) ? " ✓" : "");
  });
  return make("div", {}, make("h2", {}, "The challenges"), make("ul", { className: "challenges" }, ...items));
}

export function showCourse(current: Exercise): void {
  const done = solved();
  const links = course.map(({ number, title }) => {
    const isSolved = done.includes(number);
    const link = make("a", { href: `#${number}`, title, className: isSolved ? "solved" : "" }, number);
    link.setAttribute("aria-label", `${number}, ${title}${isSolved ? ", solved" : ""}`);
    if (number === current.challenge?.number) link.setAttribute("aria-current", "page");
    return link;
  });
  part("course").replaceChildren(...links);
  part("course").querySelector("[aria-current]")?.scrollIntoView({ block: "nearest", inline: "nearest" });
}
