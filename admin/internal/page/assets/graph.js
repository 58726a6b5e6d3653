// Draws the pipeline graph.
import { svg } from "./dom.js";
import { clipped, clippedName, count, rate, short, sum } from "./format.js";
import { layOut } from "./layout.js";
import { conditionOf, kindOf, lagOf, loadOf, watermarkAge, watermarkOf } from "./node.js";

/** @import { Slot } from "./layout.js" */

const [width, height, margin] = [196, 108, 8];
/** The space between two layers is wide if an edge has its label there, or if the graph has room. */
const [wideGap, tightGap] = [72, 28];
/** A graph shrinks to this scale before it scrolls. In less room than narrow it runs downward. */
const [leastScale, narrow] = [0.75, 900];

/**
 * @param {Weir.Status} s
 * @param {Weir.Graph} graph
 * @param {number} room
 * @param {string} selected
 * @param {Weir.Node} [parent] is the view whose steps are drawn.
 */
export function drawGraph(s, graph, room, selected, parent) {
  let view = arrange(graph, false, wideGap);
  if (view.width > room) view = arrange(graph, false, tightGap);
  if (room < narrow && view.width * leastScale > room) view = arrange(graph, true, tightGap);
  const scale = Math.max(leastScale, Math.min(1, room / view.width));
  const attributes = {
    viewBox: `0 0 ${view.width} ${view.height}`, width: Math.floor(view.width * scale), height: Math.floor(view.height * scale),
    role: "group", "aria-label": parent ? `Steps of ${parent.name}` : "Pipeline graph",
  };
  return svg("svg", attributes,
    !parent && definitions(),
    svg("g", { "aria-hidden": "true" }, ...graph.edges.map((edge, i) => drawEdge(s, graph, edge, view.points(i)))),
    svg("g", {}, ...graph.nodes.map((n) => drawNode(s, graph, n, view.corner(n.id), n.id === selected))));
}

/** @param {Weir.Edge} edge */
const labelOf = (edge) => edge.branch ?? (edge.kind === "records" ? "" : edge.kind);

/** Gives the layout coordinates. @param {Weir.Graph} graph @param {boolean} downward @param {number} leastGap */
function arrange(graph, downward, leastGap) {
  const [length, breadth] = downward ? [height, width] : [width, height];
  const layout = layOut(graph, breadth);
  const labeled = new Set(graph.edges.filter(labelOf).map((e) => layout.nodes.get(e.from)?.layer));
  const gaps = Array.from({ length: layout.layers - 1 }, (_, layer) => (labeled.has(layer) ? wideGap : leastGap));

  /** @type {(along: number, across: number) => [number, number]} */
  const point = (along, across) => (downward ? [across + margin, along + margin] : [along + margin, across + margin]);
  const start = (/** @type {Slot} */ slot) => slot.layer * length + sum(gaps.slice(0, slot.layer));
  const [right, bottom] = point(layout.layers * length + sum(gaps), layout.breadth);
  return {
    width: right + margin,
    height: bottom + margin,
    corner(/** @type {string} */ id) {
      const slot = layout.nodes.get(id);
      return slot ? point(start(slot), slot.across - breadth / 2) : point(0, 0);
    },
    /** Returns the four points of a curve for each gap between layers that an edge crosses. */
    points(/** @type {number} */ edge) {
      const path = layout.paths[edge] ?? [];
      return path.slice(1).map((to, i) => {
        const [from, end] = [path[i]?.across ?? 0, start(to)];
        const gap = gaps[to.layer - 1] ?? leastGap;
        const middle = end - gap / 2;
        return [point(end - gap, from), point(middle, from), point(middle - 4, to.across), point(end - 1, to.across)];
      });
    },
  };
}

function definitions() {
  const arrow = { id: "arrow", viewBox: "0 0 8 8", refX: 8, refY: 4, markerWidth: 8, markerHeight: 8, markerUnits: "userSpaceOnUse", orient: "auto" };
  return svg("defs", {},
    svg("marker", arrow, svg("path", { d: "M0 0L8 4L0 8z" })),
    svg("pattern", { id: "hatch", width: 6, height: 6, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" },
      svg("rect", { width: 3, height: 6 })));
}

/** @param {Weir.Status} s @param {Weir.Graph} graph @param {Weir.Edge} edge @param {[number, number][][]} curves */
function drawEdge(s, graph, edge, curves) {
  const held = [edge.from, edge.to].every((id) => graph.nodes.some((n) => n.id === id && conditionOf(s, n).name !== "normal"));
  const d = curves.map(([first, ...rest], i) => `${i ? "L" : "M"}${first?.join()}C${rest.join(" ")}`).join("");
  const [[x0, y0] = [0, 0], , , [x1, y1] = [0, 0]] = curves[0] ?? [];
  const label = labelOf(edge);
  const shared = graph.edges.filter((e) => e.from === edge.from && e.to === edge.to);
  return svg("g", { class: `edge ${edge.kind}${held && edge.kind === "records" ? " held" : ""}` },
    svg("path", { d, "marker-end": "url(#arrow)" }),
    svg("text", { x: (x0 + x1) / 2, y: (y0 + y1) / 2 - 4 + 13 * shared.indexOf(edge) }, clippedName(label, 10)));
}

/** Returns the two lines of figures of a node. @param {Weir.Status} s @param {Weir.Node} n @returns {[string, string]} */
function figuresOf(s, n) {
  const load = loadOf(s, n);
  const watermark = watermarkOf(s, n);
  const time = watermark && `watermark ${watermarkAge(watermark, s.time)}`;
  const topic = n.topic && `topic ${n.topic}`;
  if (n.kind === "source") return [`${rate(load?.in_per_second)} · lag ${short(lagOf(s, n))}`, time ?? topic ?? ""];
  if (n.kind === "operator") return [`${rate(load?.in_per_second)} → ${rate(load?.out_per_second)}`, time ?? (n.keyed ? "keyed state" : "no state")];
  return [rate(load?.out_per_second), n.kind === "sink" ? (topic ?? "") : `${short(load?.records_out ?? 0)} written`];
}

/** The shapes that mark the conditions: a warning triangle, and a pause sign. */
const icons = { bottleneck: "M6 0L12.5 11.5H-0.5z", backpressured: "M2 1h3v10H2zM7 1h3v10H7z", normal: "" };

/** @param {Weir.Status} s @param {Weir.Graph} graph @param {Weir.Node} n @param {[number, number]} corner @param {boolean} selected */
function drawNode(s, graph, n, corner, selected) {
  const condition = conditionOf(s, n);
  const [flow, detail] = figuresOf(s, n);
  const inputs = graph.edges.filter((e) => e.to === n.id).map((e) => graph.nodes.find(({ id }) => id === e.from)?.name);
  const steps = n.steps && condition.name === "normal" && `${count(n.steps.length, "step")} ${selected ? "▾" : "▸"}`;
  const label = [`${n.name}, ${kindOf(n)}`, inputs.length > 0 && `reads ${inputs.join(" and ")}`, condition.text, flow, detail];
  const attributes = {
    class: `node ${n.kind} ${condition.name}`, transform: `translate(${corner.join()})`, "data-node": n.id,
    tabindex: 0, role: "button", "aria-pressed": String(selected), "aria-label": label.filter(Boolean).join(". "),
  };
  return svg("g", attributes,
    svg("title", {}, `${n.name}, ${kindOf(n)}`, n.topic && `, topic ${n.topic}`),
    svg("rect", { class: "ring", x: -4, y: -4, width: width + 8, height: height + 8, rx: 10 }),
    svg("rect", { class: "box", width, height, rx: 7 }),
    svg("path", { class: "foot", d: `M0 84H${width}V${height - 7}q0 7 -7 7H7q-7 0 -7 -7z` }),
    svg("rect", { class: "share", y: 81, width: Math.round(condition.share * width), height: 3 }),
    svg("rect", { class: "outline", width, height, rx: 7 }),
    svg("text", { class: "name", x: 10, y: 20 }, clippedName(n.name, 20)),
    svg("text", { class: "kind", x: 10, y: 36 }, clipped(kindOf(n), 27)),
    svg("text", { class: "flow", x: 10, y: 56 }, flow),
    svg("text", { class: "detail", x: 10, y: 73 }, clippedName(detail, 27)),
    svg("path", { class: "icon", d: icons[condition.name], transform: "translate(10 90)" }),
    svg("text", { class: "condition", x: condition.name === "normal" ? 10 : 28, y: 100 }, condition.text),
    svg("text", { class: "opens", x: width - 10, y: 100 }, steps));
}
