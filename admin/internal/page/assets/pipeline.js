// Shows the graph and the details of the selected node, and handles selection.
import { byId, html, note, show } from "./dom.js";
import { bytes, count, dateTime, duration, exact, percent, sum } from "./format.js";
import { drawGraph } from "./graph.js";
import { contains, kindOf, lagOf, loadOf, owns, watermarkOf } from "./node.js";
import { scriptChanges, sqlOf } from "./script.js";
import { storedBytes } from "./storage.js";
import { byViews, inside } from "./views.js";

const container = byId("graph", HTMLElement);
const panel = byId("node", HTMLElement);

/** @type {Weir.Status | undefined} */
let last;
/** The ID of the node that the user has selected. Without one, the details are of the bottleneck. */
let selected = "";
/** The ID of the step that the user has selected in an open view. */
let selectedStep = "";

/** @param {Weir.Status} s */
export function showPipeline(s) {
  const newBottleneck = s.diagnosis.node !== last?.diagnosis.node;
  last = s;

  const graph = s.graph && byViews(s.graph);
  show("graph", graph ? drawGraph(s, graph, container.clientWidth, selected) : note("The pipeline is not loaded yet."));

  const node = graph?.nodes.find((n) => contains(n, selected || s.diagnosis.node));
  const step = node?.steps?.find((n) => n.id === (selectedStep || s.diagnosis.node));
  show("node", node && details(s, node), node && drawSteps(s, node), node && sqlOf(node), step && details(s, step));

  if (newBottleneck && !container.contains(document.activeElement)) revealBottleneck();
}

/** @param {Weir.Status} s @param {Weir.Node} n */
function drawSteps(s, n) {
  if (!s.graph || !n.steps) return undefined;

  const drawing = drawGraph(s, inside(s.graph, n.steps), container.clientWidth, selectedStep, n);
  return html("div", { id: "steps", class: "scrolls" }, drawing);
}

/** Scrolls a wide graph sideways to the bottleneck. The page itself does not move. */
function revealBottleneck() {
  const [node, frame] = [container.querySelector(".bottleneck")?.getBoundingClientRect(), container.getBoundingClientRect()];
  if (node && (node.left < frame.left || node.right > frame.right)) container.scrollLeft += node.left - frame.left - frame.width / 2;
}

/** @param {Weir.Status} s @param {Weir.Node} n */
function details(s, n) {
  const facts = [...loadFacts(s, n), ...stateFacts(s, n), ...serviceFacts(s, n), ...deliveryFacts(s, n)].filter(([, value]) => value);
  const wait = s.operators?.find((o) => owns(n, o.operator) && o.wait)?.wait?.text;
  return html("div", { class: "details" },
    html("h3", {}, n.name, " ", html("span", { class: "muted" }, kindOf(n))),
    html("dl", {}, ...facts.map(([name, value]) => html("div", {}, html("dt", {}, name), html("dd", {}, value || "")))),
    wait && html("p", { class: "muted" }, wait));
}

/** A fact without a value is left out. @typedef {[string, string | false | 0 | undefined]} Fact */

/** @param {Weir.Status} s @param {Weir.Node} n @returns {Fact[]} */
function loadFacts(s, n) {
  const l = loadOf(s, n);
  if (!l) return [["Topic", n.topic]];
  return [
    ["Topic", n.topic],
    ["Records in", (n.kind === "operator" || n.kind === "source") && exact(l.records_in)],
    ["Records out", exact(l.records_out)],
    ["Lag", n.kind === "source" && exact(lagOf(s, n))],
    ["Rejected", l.rejected && exact(l.rejected)],
    ["Late", l.late && exact(l.late)],
    ["Busy", percent(l.busy)],
    ["Backpressured", percent(l.backpressured)],
    ["Waits for service", l.service_wait && percent(l.service_wait)],
    ["Waits for Kafka", l.kafka_wait && percent(l.kafka_wait)],
    ["Waits for state", l.state_wait && percent(l.state_wait)],
  ];
}

/** @param {Weir.Status} s @param {Weir.Node} n @returns {Fact[]} */
function stateFacts(s, n) {
  const states = s.states.filter((state) => owns(n, state.operator));
  const buffered = sum((s.operators ?? []).filter((o) => owns(n, o.operator)).map((o) => o.buffered_bytes ?? 0));
  const watermark = watermarkOf(s, n)?.time;
  return [
    ["Defined at", !n.steps && (s.operators ?? []).find((o) => owns(n, o.operator))?.place],
    ["Watermark", watermark && dateTime(watermark)],
    ["Stored state", states.length > 0 && bytes(storedBytes(states))],
    ["State in memory", states.length > 0 && bytes(sum(states.map((state) => state.bytes)))],
    ["Buffered", buffered && bytes(buffered)],
  ];
}

/** @param {Weir.Status} s @param {Weir.Node} n @returns {Fact[]} */
function serviceFacts(s, n) {
  const service = s.services?.find(({ operator }) => operator === (n.kind === "sink" ? `${n.name}.deliver` : n.id));
  if (!service) return [];
  return [
    ["Calls", exact(service.calls)],
    ["Retries", exact(service.retries)],
    ["Call latency", service.calls && `${duration(service.latency.sum_seconds / service.calls)} mean, ${duration(service.latency.max_seconds)} max`],
  ];
}

/** @param {Weir.Status} s @param {Weir.Node} n @returns {Fact[]} */
function deliveryFacts(s, n) {
  const partitions = (s.deliveries ?? []).filter((d) => n.kind === "sink" && d.sink === n.name);
  if (partitions.length === 0) return [];
  const rejected = sum(partitions.map((d) => d.rejected ?? 0));
  const buffered = sum(partitions.map((d) => d.buffered ?? 0));
  return [
    ["Not delivered", count(sum(partitions.map((d) => d.lag)), "offset")],
    ["Waiting for the next files", buffered && count(buffered, "offset")],
    ["Rejected", rejected && count(rejected, "record")],
  ];
}

function redraw() {
  if (last) showPipeline(last);
}

/** @param {Event} event */
const nodeAt = ({ target }) => (target instanceof Element && target.closest("[data-node]")?.getAttribute("data-node")) || "";

/** Passes the chosen node to select, or "" for none. @param {HTMLElement} area @param {(id: string) => void} select */
function onSelect(area, select) {
  area.addEventListener("click", (event) => {
    if (event.target instanceof SVGElement || event.target === area) select(nodeAt(event));
  });
  area.addEventListener("keydown", (event) => {
    if (event.key === "Escape") select("");
    if ((event.key === "Enter" || event.key === " ") && nodeAt(event)) {
      event.preventDefault();
      select(nodeAt(event));
    }
  });
}

onSelect(container, (id) => {
  selected = id === selected ? "" : id;
  selectedStep = "";
  redraw();
  if (selected) panel.scrollIntoView({ block: "nearest" });
});
onSelect(panel, (id) => {
  selectedStep = id === selectedStep ? "" : id;
  redraw();
  if (selectedStep) panel.lastElementChild?.scrollIntoView({ block: "nearest" });
});
addEventListener("resize", redraw);
scriptChanges.addEventListener("change", redraw);
