// Shows the stored state of each operator or view, and the free space of the disks.
import { html, note, show, table } from "./dom.js";
import { bytes, duration, percent, sum, unknown } from "./format.js";
import { viewOf } from "./views.js";

const stateColumns = ["Stored|number", "Growth|number", "In memory|number"];
const diskColumns = ["Directory", "Instance|wraps", "Free|number", "Size|number", "Full in|number"];

/** @param {Weir.Status} s */
export function showStorage(s) {
  /** @type {Map<string, Weir.State[]>} */
  const byOperator = new Map(s.states.map((state) => [viewOf(s.graph, state.operator), []]));
  for (const state of s.states) byOperator.get(viewOf(s.graph, state.operator))?.push(state);
  const operators = [...byOperator].sort(([, a], [, b]) => storedBytes(b) - storedBytes(a));
  const columns = [s.graph?.views?.length ? "View or table|wraps" : "Operator|wraps", ...stateColumns];
  show("state-table", operators.length > 0 ? table(columns, operators.map(stateRow)) : note("No state."));

  const disks = (s.disks ?? []).toSorted((a, b) => Number(b.low) - Number(a.low));
  show("disk-table", disks.length > 0 ? table(diskColumns, disks.map(diskRow)) : note("Not known."));
}

/** @param {Weir.State[]} states */
export const storedBytes = (states) => sum(states.map((state) => state.stored_bytes ?? 0));

/** @param {[string, Weir.State[]]} entry */
function stateRow([operator, states]) {
  const change = sum(states.map((state) => state.growth_bytes ?? 0));
  const seconds = Math.max(...states.map((state) => state.growth_seconds ?? 0));
  const growth = seconds < 1 ? unknown : `${change < 0 ? "−" : "+"}${bytes(Math.abs(change))} in ${duration(seconds)}`;
  return [operator, bytes(storedBytes(states)), growth, bytes(sum(states.map((state) => state.bytes)))];
}

/** @param {Weir.Disk} d */
function diskRow(d) {
  return [
    html("span", { title: d.path }, d.setting, " ", d.low && html("span", { class: "badge warning" }, "low")),
    d.instance,
    `${bytes(d.free_bytes)} (${percent(d.free_bytes / d.size_bytes)})`,
    bytes(d.size_bytes),
    d.full_in_seconds ? duration(d.full_in_seconds) : unknown,
  ];
}
