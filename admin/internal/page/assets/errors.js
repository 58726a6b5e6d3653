// Lists what is wrong now, then the latest failures, then warnings.
import { html, note, show } from "./dom.js";
import { dateTime } from "./format.js";

const maxEntries = 50;

// The advice of the clocks covers these causes.
const lateCauses = ["late", "disorder", "fast_clock", "idleness", "added", "restored"];

/** @param {Weir.Status} s */
export function showErrors(s) {
  const failing = s.store.in_state_dir ? "State directory" : "Checkpoint store";
  const entries = [
    ...(s.store.error ? [entry("error", failing, s.store.error, s.store.failing_since)] : []),
    ...(s.services ?? []).flatMap(({ operator, outages = [] }) => outages.map((o) => entry("error", `Service of ${operator}, at ${o.instance}`, o.error))),
    ...(s.deliveries ?? []).flatMap((d) => (d.error ? entry("error", `Delivery of ${d.sink}, partition ${d.partition}`, d.error) : [])),
    ...s.failures.toReversed().map((f) => entry("error", `Attempt ${f.attempt} failed (${f.cause})`, f.error, f.time)),
    ...(s.warnings ?? []).map((text) => (s.past_warnings?.includes(text) ? entry("past", "Earlier warning", text) : entry("warning", "Likely mistake", text))),
    ...(s.clocks ?? []).flatMap((c) => (c.advice ? entry("warning", "Late records", c.advice) : [])),
    ...(s.notices ?? []).flatMap((n) => (n.warning && n.text && !lateCauses.includes(n.cause) ? entry("warning", `Records of ${n.node}`, n.text) : [])),
    ...(s.last_retry ? [entry("retry", "Last retried Kafka request", s.last_retry.error, s.last_retry.time)] : []),
  ];
  show("error-list", entries.length > 0 ? html("ul", { class: "entries" }, ...entries.slice(0, maxEntries)) : note("No errors or warnings."));
}

/** @param {string} level @param {string} subject @param {string} text @param {string} [time] */
function entry(level, subject, text, time) {
  return html("li", {},
    html("p", {}, html("span", { class: `badge ${level}` }, level), " ", html("strong", {}, subject), " ", html("span", { class: "muted" }, time && dateTime(time))),
    html("p", { class: "data" }, text));
}
