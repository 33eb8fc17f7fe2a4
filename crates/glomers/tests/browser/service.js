// A user of the page in `service.rs`. Each function throws if the page does not respond as expected.

const part = (name) => document.querySelector(`[data-part=${name}]`);
const lines = (selector = "") => [...part("log-lines").querySelectorAll(`.line${selector}`)];
const selected = () => lines("[aria-selected=true]")[0];
const press = (key) => document.activeElement.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true }));
const isUnfiltered = () => /^([\d,]+) of \1 lines$/.test(part("log-count").textContent);
const frame = () => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)));
const FAULTS = ".is-fault, .is-recovery";

async function expect(holds) {
  for (let tries = 0; !holds(); tries++) {
    if (tries === 600) throw new Error(`expected ${holds}, with:\n${lines().map((line) => line.textContent).join("\n")}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

function isInView(line) {
  const { left, top } = line.getBoundingClientRect();
  return line.contains(document.elementFromPoint(left + 20, top + 10));
}

function search(text) {
  part("log-text").value = text;
  part("log-text").dispatchEvent(new Event("input", { bubbles: true }));
}

async function seeFirstScreen() {
  await expect(() => part("tabs").querySelector("[aria-pressed=true]").value === "logs");
  await expect(() => selected()?.matches(".is-fault") && isInView(selected()));
  const charges = () => lines().filter((line) => isInView(line) && line.textContent.includes("charging mango"));
  await expect(() => charges().length === 2 && charges()[1].textContent.includes("+ repeated"));
  await expect(() => isInView(part("log-legend")) && document.documentElement.scrollHeight <= innerHeight);
}

async function findPayloads() {
  search("SwordFish");
  await expect(() => !isUnfiltered() && lines(".is-fault").length === 1);
  lines(".is-request")[0]?.click();
  return {
    password: lines(`:not(${FAULTS})`).length > 0,
    markup: part("log-row").textContent.includes("<img src=x onerror=document.title='owned'></script>"),
    note: part("log-notes").textContent !== "",
    injected: document.title.includes("owned") || document.images.length > 0,
    controls: /[\u0007\u001b\u202e]/.test(part("log-panel").textContent),
  };
}

async function useKeys() {
  press("/");
  await expect(() => document.activeElement === part("log-text"));
  // In the search field, a letter is not a command.
  press("t");
  press("Enter");
  await expect(() => document.activeElement === part("log-lines") && part("log-traffic").checked);
  press("Home");
  press("ArrowDown");
  await expect(() => selected().ariaPosInSet === "2");
  const banners = () => lines().filter((line) => line.textContent.includes("banner")).length;
  await expect(() => banners() < 12);
  for (let at = 2; at < lines(":has(u)")[0].ariaPosInSet; at++) press("ArrowDown");
  press("Enter");
  await expect(() => banners() >= 12);
  press("l");
  await expect(() => selected().matches(".is-fault") && isInView(selected()));
  press("l");
  await expect(() => part("log-count").textContent === "No later fault");
  press("n");
  await expect(() => selected().matches(".added, .repeated, .missing, .stopped"));
  press("j");
  press("t");
  await expect(() => lines(".is-request").length === 0 && selected().matches(".is-fault"));
  press("d");
  await expect(() => !part("log-lines").textContent.includes("apple") && lines(".repeated").length > 0);
  press("Escape");
  await expect(() => isUnfiltered() && selected().matches(".is-fault") && isInView(selected()));
}

async function usePointer() {
  const axis = part("log-axis");
  const { left, width } = axis.getBoundingClientRect();
  axis.setPointerCapture = () => {};
  const drag = (from, to) => {
    for (const [type, share] of Object.entries({ pointerdown: from, pointermove: to, pointerup: to }))
      axis.dispatchEvent(new PointerEvent(type, { clientX: left + share * width }));
  };
  const fault = Number(selected().ariaPosInSet);
  // The run lasts 15 s, and the kill is at 1 s.
  drag(0.02, 0.02);
  await expect(() => Number(selected().ariaPosInSet) < fault && isUnfiltered());
  drag(0.04, 0.02);
  await expect(() => !isUnfiltered() && lines(".is-fault").length === 1 && lines(".repeated").length === 0);
  press("Escape");
  for (const box of part("log-hosts").querySelectorAll("input")) box.click();
  await expect(() => lines(".is-log").length === 0 && lines(".is-fault").length === 1);
}

async function followLinks() {
  const step = (text) => [...document.querySelectorAll(".outline button")].find(({ title }) => title.includes(text));
  step("kill").click();
  await expect(() => selected().matches(".is-fault"));
  // The filter hides this step's row.
  step("charging").click();
  await expect(() => selected().textContent.includes("charging") && isUnfiltered());
  document.querySelector(".headline a:last-of-type").click();
  await expect(() => selected().matches(".is-operation") && selected().textContent.includes("charged twice"));
  location.hash = "t500000000";
  await expect(() => selected().textContent.startsWith("0.4") && isInView(selected()));
  location.hash = "host-till";
  await expect(() => part("log-hosts").querySelectorAll(":checked").length === 1 && isInView(selected()));
  await expect(() => document.querySelectorAll("a[href$='?payloads=true']").length === 2);
}

/** Scrolls a list that is taller than any element can be. */
async function scrollFar() {
  const { List } = await import("/scripts/list.js");
  const element = part("log-lines").cloneNode();
  part("log-lines").replaceWith(element);
  const [list, length] = [new List(element, String, () => {}), 2_000_000];
  list.show({ length, get: (index) => index });
  const visible = () => lines().filter(isInView).map((line) => Number(line.textContent));
  const scrollBy = (pixels) => {
    element.scrollTop += pixels;
    return frame();
  };
  await scrollBy(element.scrollHeight / 2);
  const [middle] = visible();
  await expect(() => Math.abs(middle - length / 2) < 1000);
  await scrollBy(100);
  await expect(() => visible()[0] === middle + 5);
  await scrollBy(element.scrollHeight);
  await expect(() => visible().at(-1) === length - 1);
  for (const [start, pixels, end] of [[600, -1000, 0], [length - 600, 1000, length - 1]]) {
    list.select(start);
    await expect(() => visible().includes(start));
    for (let turn = 0; turn < 20; turn++) await scrollBy(pixels);
    await expect(() => visible().includes(end));
  }
}
