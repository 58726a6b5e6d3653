// Looks up the state of one key in the last committed checkpoint.
import { changes, session } from "./access.js";
import * as api from "./api.js";
import { byId, html, note, show } from "./dom.js";
import { clipped, dateTime, indented } from "./format.js";
import { viewOf } from "./views.js";

const maxCharacters = 200_000;

const operator = byId("lookup-operator", HTMLSelectElement);
const key = byId("lookup-key", HTMLInputElement);

/** Counts the lookups, so that a slow answer does not replace a later one. */
let lookups = 0;

/** @param {Weir.Status} s */
export function showLookup(s) {
  if (!s.graph) return;
  const steps = s.graph.nodes.filter((n) => n.keyed || n.table).map((n) => n.name);
  // The name of a view stands for its last step with state. The earlier ones keep their own names.
  const lastSteps = new Map(steps.map((step) => [viewOf(s.graph, step), step]));
  const names = steps.map((step) => (lastSteps.get(viewOf(s.graph, step)) === step ? viewOf(s.graph, step) : step));
  show("lookup-operator", ...names.map((name) => html("option", { value: name }, name)));
}

async function lookUp() {
  if (!session.allowed) return note("Locked.");
  const name = operator.value;
  try {
    // The key goes into the body, so it reaches no access log.
    const text = await api.request(`state/${encodeURIComponent(name)}`, { token: session.token, body: JSON.stringify({ keys: [key.value] }) });
    const { checkpoint, taken, entries, keyed_by: form } = /** @type {Weir.Lookup} */ (api.parse(text));
    const where = `checkpoint ${checkpoint} of ${dateTime(taken)}`;
    const hint = form ? ` ${name} is keyed by ${form}: give all these parts, and no others.` : "";
    if (!entries[0]) return note(`Nothing was found for this key in ${where}.${hint}`);
    const entry = text.slice(text.indexOf("[", text.indexOf('"entries":')) + 1, text.lastIndexOf("]"));
    return html("div", {}, note(`From ${where}:`), html("pre", { class: "data scrolls tall", tabindex: 0, role: "region", "aria-label": "State" }, clipped(indented(clipped(entry, maxCharacters)), maxCharacters)));
  } catch (error) {
    return note(`The lookup failed: ${api.explain(error).replace("keys[0]: ", "")}`);
  }
}

byId("lookup-form", HTMLFormElement).addEventListener("submit", (event) => {
  event.preventDefault();
  const mine = ++lookups;
  void lookUp().then((result) => mine === lookups && show("lookup-result", result));
});

changes.addEventListener("change", () => {
  lookups++;
  show("lookup-result");
});
