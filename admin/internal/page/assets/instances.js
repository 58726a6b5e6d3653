// Shows the instances of the job and what each owns.
import { html, show, table } from "./dom.js";
import { bytes, clipped, exact, percent, ranges, unknown } from "./format.js";

const columns = ["Instance", "Role", "Subtask IDs", "Partition IDs|wraps", "Key groups|number", "Busiest subtask|number", "Revision|code", "Version|code"];

/** @param {Weir.Status} s */
export function showInstances(s) {
  show("instance-table", table(columns, (s.members ?? [alone(s)]).map((m) => row(s, m))));
}

/** Describes an instance that knows of no others. @param {Weir.Status} s @returns {Weir.Member} */
function alone(s) {
  /** @type {Map<string, number[]>} */
  const partitions = new Map(s.sources.map((p) => [p.source, []]));
  for (const p of s.sources) partitions.get(p.source)?.push(p.partition);
  return {
    instance: s.instance, role: s.subtasks.length > 0 ? "coordinator" : unknown, revision: s.revision, version: s.version,
    subtasks: s.subtasks.map((t) => t.subtask), partitions: Object.fromEntries(partitions),
  };
}

/** @param {Weir.Status} s @param {Weir.Member} m */
function row(s, m) {
  const busy = s.subtasks.filter((t) => m.subtasks.includes(t.subtask)).map((t) => t.busy ?? 0);
  const partitions = Object.entries(m.partitions ?? {}).map(([source, list]) => `${source}: ${clipped(ranges(list), 60)}`);
  const otherRevision = Boolean(m.revision && s.revision && m.revision !== s.revision);
  return [
    html("span", {}, html("strong", {}, m.instance), " ", html("span", { class: "muted" }, m.address, m.instance === s.instance && " (this one)")),
    m.stopping ? `${m.role}, stopping` : m.role,
    html("span", {}, ranges(m.subtasks) || unknown, m.preload && progress(m.preload)),
    m.left_out ?? (partitions.join("; ") || unknown),
    m.key_groups === undefined ? (m.subtasks.length > 0 ? "all" : unknown) : exact(m.key_groups),
    busy.length > 0 ? percent(Math.max(...busy)) : unknown,
    html("span", {}, m.revision ?? unknown, " ", otherRevision && html("span", { class: "badge warning" }, "not the job's")),
    m.version ?? unknown,
  ];
}

/** @param {Weir.Preload} p */
function progress(p) {
  const state = p.error ? "failing" : `${bytes(p.bytes - p.missing_bytes)} of ${bytes(p.bytes)}`;
  return html("div", { class: "muted" }, `${p.move ? "preloads" : "standby for"} ${ranges(p.subtasks)}: ${state}`);
}
