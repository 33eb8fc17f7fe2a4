// A pixel buffer for hundreds of thousands of marks, where one canvas call per mark would be too slow.

import { LEFT } from "./lanes.js";

/** Each pane's buffer is reused, since allocating one per frame would be slower than painting it. */
const canvases = new WeakMap();

export class Layer {
  /** An empty layer that covers a pane's plot area, at the screen's resolution. */
  constructor({ context, width, height, rgb }) {
    this.scale = context.canvas.width / width;
    this.size = [width - LEFT, height];
    this.width = Math.max(1, Math.round((width - LEFT) * this.scale));
    this.height = Math.round(height * this.scale);
    this.context = context;
    this.rgb = rgb;
    let kept = canvases.get(context);
    if (kept?.image.width !== this.width || kept.image.height !== this.height) {
      const image = new ImageData(this.width, this.height);
      kept = {
        image,
        pixels: new Uint32Array(image.data.buffer),
        canvas: new OffscreenCanvas(this.width, this.height),
      };
      canvases.set(context, kept);
    }
    this.image = kept.image;
    this.pixels = kept.pixels;
    this.canvas = kept.canvas;
    this.pixels.fill(0);
  }

  /** A color in the buffer's format, with an opacity from 0 to 1. */
  ink(color, opacity = 1) {
    const [red, green, blue] = this.rgb(color);
    return ((Math.round(255 * opacity) << 24) | (blue << 16) | (green << 8) | red) >>> 0;
  }

  /** Fills a rectangle in device pixels, clipped to the layer. */
  fill(left, top, right, bottom, ink) {
    const [from, to, last] = [Math.max(left, 0), Math.min(right, this.width), Math.min(bottom, this.height)];
    if (from >= to) return;
    for (let line = Math.max(top, 0); line < last; line++) {
      for (let at = line * this.width + from, end = line * this.width + to; at < end; at++) this.pixels[at] = ink;
    }
  }

  /** Copies the layer to the pane. */
  draw() {
    this.canvas.getContext("2d").putImageData(this.image, 0, 0);
    this.context.drawImage(this.canvas, LEFT, 0, ...this.size);
  }
}
