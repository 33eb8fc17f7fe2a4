// A list of any length: only the lines in view are elements. Lines are text nodes, never markup.

import { plain } from "./data.js";
import { make } from "./elements.js";

const LINE = 20;
/** Browsers limit the height of an element, some to less than 10 million pixels on a dense screen. */
const MAX_HEIGHT = 4e6;
/** A scroll by more pixels than this is a drag of the scroll bar. */
const JUMP = 2000;

/** Maps an offset in `0…from` to `0…to`. Offsets near an end keep their distance from it. */
const rescale = (offset, from, to) =>
  offset + (to - from) * Math.min(Math.max((offset - 2 * JUMP) / (from - 4 * JUMP) || 0, 0), 1);

/**
 * A virtual list. `items` has `length` and `get(index)`, and `text(item)` returns a line's text or element.
 * `choose(item)` is called when the user selects one.
 */
export class List {
  constructor(element, text, choose) {
    this.element = element;
    this.text = text;
    this.choose = choose;
    this.items = { length: 0 };
    this.length = 0;
    this.selected = -1;
    /** The pixels above the view, and how many of them the element's `scrollTop` omits. */
    this.top = 0;
    this.shift = 0;
    /** The elements of the lines in view, by their index. */
    this.lines = new Map();
    this.sizer = make("div", "sizer");
    this.sizer.setAttribute("role", "presentation");
    element.append(this.sizer);
    element.addEventListener("scroll", () => this.scrolled());
    // A list in a hidden tab has no height.
    new ResizeObserver(() => this.select(this.selected)).observe(element);
    element.addEventListener("click", (event) => {
      const line = event.target.closest(".line");
      if (line) this.select(line.ariaPosInSet - 1, true);
    });
    element.addEventListener("keydown", (event) => this.press(event));
  }

  show(items) {
    this.items = items;
    this.length = items.length;
    this.selected = -1;
    this.lines.clear();
    this.element.replaceChildren(this.sizer);
    this.sizer.style.height = `${Math.min(this.length * LINE, MAX_HEIGHT)}px`;
    this.scrollTo(0);
  }

  /** The largest `top`, and the largest `scrollTop`. */
  get limits() {
    const height = this.length * LINE;
    return [height, Math.min(height, MAX_HEIGHT)].map((all) => Math.max(0, all - this.element.clientHeight));
  }

  scrollTo(top) {
    const [virtual, real] = this.limits;
    this.top = Math.min(Math.max(top, 0), virtual);
    const [ideal, kept] = [rescale(this.top, virtual, real), this.top - this.shift];
    // The scroll bar may drift, but must not reach an end before the lines do.
    if (Math.abs(ideal - kept) > Math.min(kept, real - kept, real / 100)) this.shift = Math.round(this.top - ideal);
    if (Math.abs(this.top - this.shift - this.element.scrollTop) >= 1) this.element.scrollTop = this.top - this.shift;
    this.draw();
  }

  /** The scroll bar spans all lines, while the wheel moves pixel by pixel, so that it skips none. */
  scrolled() {
    const [virtual, real] = this.limits;
    const { scrollTop } = this.element;
    if (Math.abs(scrollTop + this.shift - this.top) > JUMP)
      this.shift = Math.round(rescale(scrollTop, real, virtual) - scrollTop);
    this.scrollTo(scrollTop + this.shift);
  }

  press(event) {
    const page = Math.floor(this.element.clientHeight / LINE);
    const steps = { ArrowDown: 1, ArrowUp: -1, PageDown: page, PageUp: -page, Home: -this.length, End: this.length };
    if (!(event.key in steps) || this.length === 0 || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    event.stopPropagation();
    this.select(Math.min(Math.max(this.selected + steps[event.key], 0), this.length - 1), true);
  }

  /** Selects a line and scrolls it into view. `isChosen` is true if the user selected it. */
  select(at, isChosen = false) {
    this.selected = at;
    const [y, room] = [at * LINE, this.element.clientHeight - LINE];
    if (at < 0 || room < 0 || (this.top <= y && y <= this.top + room)) this.scrollTo(this.top);
    else if (isChosen) this.scrollTo(y < this.top ? y : y - room);
    else this.scrollTo(y - LINE * Math.round(room / LINE / 3));
    if (isChosen && at >= 0) this.choose(this.items.get(at));
  }

  add(at) {
    const content = this.text(this.items.get(at));
    const line = typeof content === "string" ? make("div", "", plain(content)) : content;
    line.classList.add("line");
    line.id = `${this.element.dataset.part}-${at}`;
    Object.assign(line, { role: "option", ariaSetSize: this.length, ariaPosInSet: at + 1 });
    (this.lines.get(at - 1) ?? this.sizer).after(line);
    this.lines.set(at, line);
    return line;
  }

  draw() {
    const first = Math.max(0, Math.floor(this.top / LINE) - 10);
    const last = Math.min(this.length, first + Math.ceil(this.element.clientHeight / LINE) + 20);
    for (const [at, line] of this.lines) {
      if (first <= at && at < last) continue;
      line.remove();
      this.lines.delete(at);
    }
    for (let at = first; at < last; at++) {
      const line = this.lines.get(at) ?? this.add(at);
      line.style.top = `${at * LINE - this.shift}px`;
      line.ariaSelected = at === this.selected;
    }
    if (this.selected >= first && this.selected < last)
      this.element.setAttribute("aria-activedescendant", `${this.element.dataset.part}-${this.selected}`);
    else this.element.removeAttribute("aria-activedescendant");
  }
}
