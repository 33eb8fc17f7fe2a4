// The controls below the ring: play and pause, the speed, and the time axis of the whole run as a slider.

import { colorsOf, prepare, setText } from "./elements.js";
import { FLIGHT } from "./playback.js";
import { drawAxis } from "./series.js";
import { View } from "./view.js";

/** With reduced motion, playback advances in jumps, this many milliseconds apart. */
const JUMP_MS = 1000;
/** A frame advances playback by at most this many milliseconds, so that a hidden tab does not skip ahead. */
const MAX_FRAME_MS = 100;
const AXIS_HEIGHT = 44;

export class Player {
  /**
   * `advance(seconds)` moves the playback, and returns false at its end. `seek(time)` reports a move of the slider, and
   * `paused()` the end of playing.
   */
  constructor(part, { advance, seek, paused }) {
    this.part = part;
    this.advance = advance;
    this.paused = paused;
    this.frame = null;
    this.calm = matchMedia("(prefers-reduced-motion: reduce)");
    const slider = part("slider");
    slider.addEventListener("input", () => seek(Math.round(this.view.time(slider.valueAsNumber, Number(slider.max)))));
  }

  get isPlaying() {
    return this.frame !== null;
  }

  /** Whether messages must not be animated. */
  get isStill() {
    return this.calm.matches;
  }

  /** Draws the axis. It marks the `steps` of a failure and the `changes` of state. */
  drawAxis(run, steps, changes) {
    const canvas = this.part("scrubber");
    this.view = new View(run.head.end_ns, () => {}, run.head.start_ns);
    this.width = canvas.parentElement.clientWidth;
    drawAxis(prepare(canvas, this.width, AXIS_HEIGHT, colorsOf(canvas)), { run, view: this.view, steps, changes }, 0);
  }

  showTime(time) {
    const { part, view } = this;
    const text = `${(Math.abs(time) < 5e5 ? 0 : time / 1e9).toFixed(3)} s`;
    setText(part("clock"), text);
    part("playhead").style.transform = `translateX(${view.x(time, this.width).toFixed(1)}px)`;
    const slider = part("slider");
    slider.value = view.x(time, Number(slider.max));
    // A screen reader would announce every change.
    if (!this.isPlaying) slider.setAttribute("aria-valuetext", text);
  }

  play() {
    if (this.isPlaying) return;
    let last = null;
    const tick = (now) => {
      this.frame = requestAnimationFrame(tick);
      last ??= now;
      if (this.isStill && now - last < JUMP_MS) return;
      const seconds = this.isStill ? FLIGHT : Math.min(now - last, MAX_FRAME_MS) / 1000;
      last = now;
      if (!this.advance(seconds * Number(this.part("speed").value))) this.pause();
    };
    this.frame = requestAnimationFrame(tick);
    this.showButton();
  }

  pause() {
    if (!this.isPlaying) return;
    cancelAnimationFrame(this.frame);
    this.frame = null;
    this.showButton();
    this.paused();
  }

  showButton() {
    this.part("play").classList.toggle("playing", this.isPlaying);
    this.part("play").setAttribute("aria-label", this.isPlaying ? "Pause the playback" : "Play");
  }

  /** Selects the next higher or lower speed. */
  changeSpeed(step) {
    const speed = this.part("speed");
    speed.selectedIndex = Math.min(Math.max(speed.selectedIndex + step, 0), speed.length - 1);
  }
}
