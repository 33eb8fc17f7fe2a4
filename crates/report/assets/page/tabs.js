// The tabs of the run page. Without scripts, all panels are shown one below the other.

/** @param {string} name */
export function showTab(name) {
  for (const panel of document.querySelectorAll("section[data-panel]"))
    panel.classList.toggle("shown", panel.getAttribute("data-panel") === name);
  for (const tab of document.querySelectorAll(".tabs button"))
    tab.ariaPressed = String(tab.getAttribute("value") === name);
}
