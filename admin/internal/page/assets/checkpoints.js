// Shows the latest checkpoints as a timeline of their phases, and as a table.
import { html, note, show, svg, table } from "./dom.js";
import { clock, duration, secondsBetween } from "./format.js";

const [kept, leastSlots] = [60, 20];
const [plotTop, plotHeight] = [18, 150];

/** @type {[string, (c: Weir.Checkpoint) => number][]} */
const phases = [
  ["barrier", (c) => c.barrier_seconds],
  ["manifest", (c) => c.manifest_seconds],
  ["queued", (c) => Math.max(0, c.total_seconds - c.barrier_seconds - c.manifest_seconds - c.commit_seconds)],
  ["commit", (c) => c.commit_seconds],
];

/** The page keeps what it has seen, because a new coordinator starts a new history. @type {Weir.Checkpoint[]} */
let history = [];

/** @param {Weir.Status} s */
export function showCheckpoints(s) {
  const known = s.checkpoints.history ?? [];
  history = [...history.filter((c) => c.id < (known[0]?.id ?? Infinity)), ...known].slice(-kept);
  const { interval_seconds: interval, committed, in_progress: [open] } = s.checkpoints;
  show("checkpoint-settings", [committed && `last committed: ${committed.id}`, interval && `interval: ${duration(interval)}`].filter(Boolean).join(" · "));
  show("timeline",
    history.length > 0 ? html("div", {}, timeline(), legend()) : note("No durations are known yet."),
    html("p", { class: "muted" }, open
      ? `In progress: ${open.id}, in ${open.phase} for ${duration(secondsBetween(open.since, s.time))}, ` +
        `acknowledged by ${open.acknowledged?.length ?? 0} of ${s.subtasks.length}.`
      : "No checkpoint is in progress."));
  show("checkpoint-table", table(["ID", "Committed", ...phases.map(([name]) => `${name}|number`), "total|number"],
    history.toReversed().map((c) => [String(c.id), clock(c.time), ...phases.map(([, of]) => duration(of(c))), duration(c.total_seconds)])));
}

function timeline() {
  const top = Math.max(...history.map((c) => c.total_seconds), 0.001);
  const step = 100 / Math.max(history.length, leastSlots);
  const [first, last, bottom] = [history[0], history.at(-1), plotTop + plotHeight];
  const label = `Durations of the last ${history.length} checkpoints. The longest took ${duration(top)}.`;
  return svg("svg", { class: "timeline", height: bottom + 20, role: "img", "aria-label": label },
    ...[plotTop, plotTop + plotHeight / 2, bottom].map((y) => svg("line", { x2: "100%", y1: y, y2: y })),
    svg("text", { y: plotTop - 6 }, duration(top)),
    svg("text", { y: bottom + 15 }, first && clock(first.time)),
    svg("text", { class: "end", x: `${history.length * step}%`, y: bottom + 15 }, history.length >= leastSlots / 2 && last && clock(last.time)),
    ...history.map((c, i) => bar(c, i * step, step, top, i > 0 && history[i - 1]?.attempt !== c.attempt)));
}

/** @param {Weir.Checkpoint} c @param {number} x @param {number} step @param {number} top @param {boolean} afterRestart */
function bar(c, x, step, top, afterRestart) {
  let y = plotTop + plotHeight;
  const parts = phases.map(([name, of]) => {
    const height = (plotHeight * of(c)) / top;
    y -= height;
    return svg("rect", { class: name, x: `${x + 0.12 * step}%`, width: `${0.76 * step}%`, y, height });
  });
  return svg("g", { class: "checkpoint" },
    svg("title", {}, `Checkpoint ${c.id}: ${phases.map(([name, of]) => `${name} ${duration(of(c))}`).join(", ")}`),
    ...parts,
    afterRestart && svg("line", { class: "restart", x1: `${x}%`, x2: `${x}%`, y1: plotTop, y2: plotTop + plotHeight }));
}

function legend() {
  const median = (/** @type {(c: Weir.Checkpoint) => number} */ of) => history.map(of).sort((a, b) => a - b)[history.length >> 1] ?? 0;
  const entries = phases.map(([name, of]) =>
    html("li", {}, html("span", { class: `swatch ${name}` }), `${name} `, html("strong", {}, duration(median(of)))));
  return html("ul", { class: "legend" },
    html("li", { class: "muted" }, "Medians"),
    ...entries,
    history[0]?.attempt !== history.at(-1)?.attempt && html("li", {}, html("span", { class: "swatch restart" }), "new attempt"));
}
