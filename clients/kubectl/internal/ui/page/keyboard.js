// Keyboard shortcuts. The browser itself handles Enter and Space on a lock's row.

/** @param {HTMLInputElement} filter @param {() => void} nextScale */
export function listenToKeys(filter, nextScale) {
  addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const action =
      event.target instanceof HTMLInputElement
        ? actionInsideInput(event, filter)
        : actionOutsideInput(event.key, filter, nextScale);
    if (action) {
      event.preventDefault();
      action();
    }
  });
}

/** @param {KeyboardEvent} event @param {HTMLInputElement} filter */
function actionInsideInput({ target, key }, filter) {
  if (target !== filter) return undefined;
  if (key === "Enter") return () => moveFocus(1);
  if (key !== "Escape") return undefined;
  return () => {
    filter.value = "";
    filter.dispatchEvent(new Event("input"));
    filter.blur();
  };
}

/** @param {string} key @param {HTMLInputElement} filter @param {() => void} nextScale */
function actionOutsideInput(key, filter, nextScale) {
  if (key === "/") return () => filter.focus();
  if (key === "j") return () => moveFocus(1);
  if (key === "k") return () => moveFocus(-1);
  return key === "t" ? nextScale : undefined;
}

/** @param {number} step */
function moveFocus(step) {
  const all = [...document.querySelectorAll("summary")];
  const present = all.findIndex((summary) => summary.parentElement?.contains(document.activeElement));
  all[Math.min(all.length - 1, Math.max(0, present + step))]?.focus();
}
