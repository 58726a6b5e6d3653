// Draws the operators of each SQL statement as one node.
import { sum } from "./format.js";

/** Many queries have these verbs, so a view names them only if it has no others. */
const minorVerbs = ["map", "filter", "flat_map", "retime"];

/** Returns the graph with one node for each view. @param {Weir.Graph} graph @returns {Weir.Graph} */
export function byViews(graph) {
  const boxes = new Map(graph.nodes.map((n) => [n.id, n]));
  for (const view of graph.views ?? []) {
    const box = boxOf(view, view.nodes.flatMap((id) => boxes.get(id) ?? []));
    for (const id of view.nodes) boxes.set(id, box);
  }

  /** @type {Map<string, Weir.Edge>} */
  const edges = new Map();
  for (const e of graph.edges) {
    const edge = { ...e, from: boxes.get(e.from)?.id ?? e.from, to: boxes.get(e.to)?.id ?? e.to };
    if (edge.from !== edge.to) edges.set(JSON.stringify(edge), edge);
  }
  return { nodes: [...new Set(boxes.values())], edges: [...edges.values()] };
}

/** @param {Weir.View} view @param {Weir.Node[]} steps @returns {Weir.Node} */
function boxOf(view, steps) {
  const major = steps.filter((n) => !minorVerbs.includes(n.verb ?? ""));
  const labels = new Set((major.length > 0 ? major : steps).map((n) => n.label ?? n.verb));
  return {
    id: `view/${view.nodes[0]}`,
    name: view.name,
    kind: "operator",
    label: `${view.kind}: ${[...labels].join(", ")}`,
    keyed: steps.some((n) => n.keyed),
    steps,
  };
}

/** Returns the name of the view or the table that a step belongs to. @param {Weir.Graph | undefined} graph @param {string} step */
export function viewOf(graph, step) {
  if (!graph?.views?.length) return step;

  const owner = step.split(".")[0] ?? step;
  return graph.views.find((view) => view.nodes.includes(owner))?.name ?? owner;
}

/** Returns the part of a graph that consists of some steps. @param {Weir.Graph} graph @param {Weir.Node[]} steps */
export function inside(graph, steps) {
  const ids = new Set(steps.map((n) => n.id));
  return { nodes: steps, edges: graph.edges.filter((e) => ids.has(e.from) && ids.has(e.to)) };
}

/**
 * Returns the load of a view. It counts the records that enter and leave, and none between its steps.
 * @param {Weir.Status} s
 * @param {Weir.Node[]} steps
 * @returns {Weir.Load | undefined}
 */
export function loadOfSteps(s, steps) {
  const ids = new Set(steps.map((n) => n.id));
  const loads = (s.loads ?? []).filter((l) => ids.has(l.node));
  if (!loads[0]) return undefined;

  const edges = (s.graph?.edges ?? []).filter((e) => e.kind === "records" && ids.has(e.from) !== ids.has(e.to));
  const senders = (s.loads ?? []).filter((l) => edges.some((e) => e.from === l.node && !e.branch));
  const inputs = senders.filter((l) => !ids.has(l.node));
  const outputs = senders.filter((l) => ids.has(l.node));
  // A load does not tell the branches of its node apart, so their readers count those records.
  const branchReaders = loads.filter((l) => edges.some((e) => e.to === l.node && e.branch));

  /** @type {(list: Weir.Load[], field: Exclude<keyof Weir.Load, "node">) => number[]} */
  const values = (list, field) => list.map((l) => l[field] ?? 0);
  return {
    ...loads[0],
    records_in: sum([...values(inputs, "records_out"), ...values(branchReaders, "records_in")]),
    in_per_second: sum([...values(inputs, "out_per_second"), ...values(branchReaders, "in_per_second")]),
    records_out: sum(values(outputs, "records_out")),
    out_per_second: sum(values(outputs, "out_per_second")),
    rejected: sum(values(loads, "rejected")),
    late: sum(values(loads, "late")),
    busy: Math.min(1, sum(values(loads, "busy"))),
    backpressured: Math.max(...values(loads, "backpressured")),
    service_wait: Math.max(...values(loads, "service_wait")),
    kafka_wait: Math.max(...values(loads, "kafka_wait")),
    state_wait: Math.max(...values(loads, "state_wait")),
  };
}
