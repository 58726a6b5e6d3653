// Shows the lag of each source as a chart over its partitions, and the worst partitions as a table.
import { byId, html, note, show, svg, table } from "./dom.js";
import { count, exact, short, sum, unknown } from "./format.js";

/** With more partitions than maxBars, a bar shows the greatest lag of several. */
const maxBars = 100;
const [maxRows, maxCharts] = [50, 6];

const filter = byId("lag-filter", HTMLInputElement);

/** @type {Weir.Status | undefined} */
let last;

/** @param {Weir.Status} s */
export function showLag(s) {
  last = s;
  const partitions = s.sources.filter(matches).sort((a, b) => a.source.localeCompare(b.source) || a.partition - b.partition);
  const sources = [...new Set(partitions.map((p) => p.source))];
  const top = partitions.reduce((most, p) => Math.max(most, p.lag), 1);
  show("lag-charts", ...sources.slice(0, maxCharts).map((name) => chart(name, partitions.filter((p) => p.source === name), top)));
  if (partitions.length === 0) {
    show("lag-table", note(s.sources.length > 0 ? "No partition matches the filter." : "No partitions are being read."));
    return;
  }
  const worst = partitions.toSorted((a, b) => b.lag - a.lag).slice(0, maxRows);
  show("lag-table",
    table(["Source", "Partition|number", "Lag|number", "Position|number", "Instance"],
      worst.map((p) => [p.source, String(p.partition), p.high_watermark < 0 || p.unavailable_seconds ? unknown : exact(p.lag), exact(p.position), readerOf(s, p)])),
    partitions.length > maxRows && note(`These are the ${maxRows} of ${exact(partitions.length)} partitions with the greatest lag. The filter finds the others.`));
}

/** A number in the filter selects a partition, and another word a source or topic. @param {Weir.Partition} p */
function matches(p) {
  return filter.value.split(/[\s,]+/).every((word) =>
    /^\d+$/.test(word) ? Number(word) === p.partition : p.source.includes(word) || p.topic.includes(word));
}

/** @param {Weir.Status} s @param {Weir.Partition} p */
function readerOf(s, p) {
  if (!s.members) return s.instance;
  return s.members.find((m) => m.partitions?.[p.source]?.includes(p.partition))?.instance ?? unknown;
}

/** @param {string} source @param {Weir.Partition[]} partitions @param {number} top is the lag of a full bar. */
function chart(source, partitions, top) {
  const perBar = Math.ceil(partitions.length / maxBars);
  const bars = Math.ceil(partitions.length / perBar);
  const step = 100 / Math.max(bars, 12);
  const bar = (/** @type {number} */ i) => {
    const worst = partitions.slice(i * perBar, (i + 1) * perBar).reduce((a, b) => (b.lag > a.lag ? b : a));
    const size = Math.max(4, (100 * worst.lag) / top);
    return svg("rect", { class: worst.lag ? "lagging" : "level", x: `${i * step}%`, width: `${0.8 * step}%`, y: `${100 - size}%`, height: `${size}%` },
      svg("title", {}, `partition ${worst.partition}: ${exact(worst.lag)}`));
  };
  const summary = `${short(sum(partitions.map((p) => p.lag)))} in ${count(partitions.length, "partition")}`;
  return html("div", { class: "lag" },
    html("p", {}, html("strong", {}, source), html("span", { class: "muted" }, summary)),
    svg("svg", { "aria-hidden": "true" }, ...Array.from({ length: bars }, (_, i) => bar(i))));
}

filter.addEventListener("input", () => last && showLag(last));
