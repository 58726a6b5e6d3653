// Tells how old the figures are while nothing replaces them: when the instance is unreachable, and
// when the page is frozen or hidden.
import { html } from "./dom.js";
import { duration } from "./format.js";

/** Figures of this age have missed an update. */
const staleSeconds = 3;

/** The time at which the page last showed a status. */
let shown = Infinity;

/** @param {number} time */
const secondsSince = (time) => (Date.now() - time) / 1000;

/** Notes that the page shows a new status. */
export function resetAge() {
  shown = Date.now();
  showAges();
}

/** Returns an element with the age of a time, which keeps growing. @param {number} time */
export const ageOf = (time) => html("span", { "data-since": time }, duration(secondsSince(time)));

function showAges() {
  // page.css puts this text beside each heading and each headline figure.
  const seconds = secondsSince(shown);
  document.body.style.setProperty("--age", seconds < staleSeconds ? null : `"as of ${duration(seconds)} ago"`);

  for (const element of document.querySelectorAll("[data-since]")) {
    element.textContent = duration(secondsSince(Number(element.getAttribute("data-since"))));
  }
}

setInterval(showAges, 1000);
document.addEventListener("visibilitychange", showAges);
