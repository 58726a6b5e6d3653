// Shows the headline figures, each with its course since the page was opened.
import { html, show, svg } from "./dom.js";
import { duration, rate, short, sum, unknown } from "./format.js";
import { loadOf } from "./node.js";

/** The number of values that a trend keeps. */
const trendLength = 90;

/** @type {Map<string, number[]>} */
const trends = new Map();

/** @param {Weir.Status} s */
export function showFigures(s) {
  /** @type {(kind: string, field: "in_per_second" | "out_per_second") => number | undefined} */
  const rateOf = (kind, field) =>
    s.loads && sum((s.graph?.nodes ?? []).filter((n) => n.kind === kind).map((n) => loadOf(s, n)?.[field] ?? 0));
  const lag = s.sources.length > 0 && !s.sources.some((p) => p.unavailable_seconds) ? sum(s.sources.map((p) => p.lag)) : undefined;
  const waiting = s.subtasks.length > 0 ? sum(s.subtasks.map((t) => t.waiting)) : undefined;
  show("figures",
    figure("Records in", rateOf("source", "in_per_second"), rate),
    figure("Records out", rateOf("sink", "out_per_second"), rate),
    figure("Lag", lag, short),
    figure("Waiting in the job", waiting, short),
    figure("Age of last commit", s.checkpoints.committed?.age_seconds, duration));
}

/** @param {string} name @param {number | undefined} value @param {(value: number) => string} format */
function figure(name, value, format) {
  const trend = [...(trends.get(name) ?? []), ...(value === undefined ? [] : [value])].slice(-trendLength);
  trends.set(name, trend);
  return html("div", {},
    html("dt", {}, name),
    html("dd", {}, html("span", {}, value === undefined ? unknown : format(value)), sparkline(trend)));
}

/** @param {number[]} values */
function sparkline(values) {
  const top = Math.max(...values, Number.MIN_VALUE);
  const points = values.map((v, i) => `${(100 * i) / Math.max(values.length - 1, 1)},${(28 - 26 * (v / top)).toFixed(1)}`).join(" ");
  return svg("svg", { class: "trend", viewBox: "0 0 100 30", preserveAspectRatio: "none", "aria-hidden": "true" },
    values.length > 1 && svg("polygon", { points: `0,30 ${points} 100,30` }), svg("polyline", { points }));
}
