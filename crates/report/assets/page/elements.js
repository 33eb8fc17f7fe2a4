// Creates elements. Their content is always text or other elements, never markup.

export function make(tag, className, ...children) {
  const element = document.createElement(tag);
  if (className) element.className = className;
  element.append(...children);
  return element;
}

/** A list of names and values. Pairs without a value are skipped. */
export function definitions(pairs) {
  const given = pairs.filter(([, value]) => value !== null && value !== undefined);
  return make("dl", "", ...given.flatMap(([name, value]) => [make("dt", "", name), make("dd", "", String(value))]));
}

/** Sets an element's text, unless it has that text already. */
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/** The page's colors in the current color scheme. */
export function colorsOf(element) {
  const styles = getComputedStyle(element);
  const names = ["text", "muted", "grid", "paper", "ok", "info", "fail", "fault", "cause", "consequence"];
  const colors = Object.fromEntries(names.map((name) => [name, styles.getPropertyValue(`--${name}`).trim()]));
  colors.open = colors.info;
  return colors;
}

/** Clears a canvas, and sizes it for the screen's resolution. */
export function prepare(element, width, height, colors) {
  const scale = window.devicePixelRatio || 1;
  const [wide, tall] = [Math.round(width * scale), Math.round(height * scale)];
  if (element.width !== wide || element.height !== tall) {
    [element.width, element.height] = [wide, tall];
    element.style.height = `${height}px`;
  }
  const context = element.getContext("2d");
  context.setTransform(scale, 0, 0, scale, 0, 0);
  context.clearRect(0, 0, width, height);
  const rgb = (color) => [1, 3, 5].map((at) => parseInt(color.slice(at, at + 2), 16));
  return { context, width, height, colors, rgb };
}
