// Shows the latest committed records of the chosen sink.
import { changes, session } from "./access.js";
import * as api from "./api.js";
import { byId, html, note, show, table } from "./dom.js";
import { excerpt, place } from "./record.js";

/** Each request makes the instance read from Kafka, so the page refreshes only a list that is in view. */
const pauseMillis = 5000;

const sink = byId("result-sink", HTMLSelectElement);
const list = byId("results", HTMLElement);

/** Counts the requests, so that a slow answer does not replace a later one. */
let requests = 0;
/** The time of the next refresh. It is 0 if the list must be read even while it is out of view. */
let due = 0;

/** @param {Weir.Status} s */
export function showResults(s) {
  if (!s.graph) return;
  const names = s.graph.nodes.filter((n) => n.kind === "sink").map((n) => n.name);
  show("result-sink", ...names.map((name) => html("option", { value: name }, name)));
  refresh();
}

function refresh() {
  const { top, bottom } = list.getBoundingClientRect();
  const inView = top < innerHeight && bottom > 0;
  if (!session.allowed) show("results", note("Locked."));
  else if (sink.value && (due === 0 || (inView && performance.now() >= due))) void load();
}

async function load() {
  const mine = ++requests;
  due = Infinity;
  const content = await read();
  if (mine !== requests) return;
  show("results", content);
  due = performance.now() + pauseMillis;
}

async function read() {
  try {
    const records = await api.sinkRecords(session.token, sink.value);
    const rows = records.map((r) => [place(r.timestamp, r.position), excerpt(r.key), excerpt(r.value)]);
    return rows.length > 0 ? table(["Record", "Key|data", "Value|data"], rows) : note("No committed records.");
  } catch (error) {
    return note(`The records cannot be shown: ${api.explain(error)}`);
  }
}

for (const target of [sink, changes]) {
  target.addEventListener("change", () => {
    [requests, due] = [requests + 1, 0];
    show("results");
    refresh();
  });
}
