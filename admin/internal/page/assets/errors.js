// Lists what is wrong now, then the latest failures, then warnings.
import { html, note, show } from "./dom.js";
import { dateTime } from "./format.js";
import { lettersLink } from "./letters.js";
import { viewOf } from "./views.js";

const maxEntries = 50;

// The advice of the clocks covers these causes.
const lateCauses = ["late", "disorder", "fast_clock", "idleness", "added", "restored"];

/** @param {Weir.Status} s */
export function showErrors(s) {
  const failing = s.store.in_state_dir ? "State directory" : "Checkpoint store";
  const entries = [
    ...(s.store.error ? [entry("error", failing, s.store.error, when(s.store.failing_since))] : []),
    ...(s.services ?? []).flatMap(({ operator, outages = [] }) => outages.map((o) => entry("error", `Service of ${viewOf(s.graph, operator)}, at ${o.instance}`, o.error))),
    ...(s.deliveries ?? []).flatMap((d) => (d.error ? entry("error", `Delivery of ${d.sink}, partition ${d.partition}`, d.error) : [])),
    ...s.failures.toReversed().map((f) => entry("error", `Attempt ${f.attempt} failed (${f.cause})`, f.error, when(f.time))),
    ...(s.warnings ?? []).map((text) => (s.past_warnings?.includes(text) ? entry("past", "Earlier warning", text) : entry("warning", "Likely mistake", text))),
    ...(s.clocks ?? []).flatMap((c) => clockEntry(s, c) ?? []),
    ...(s.notices ?? []).flatMap((n) => noticeEntry(s, n) ?? []),
    ...(s.last_retry ? [entry("retry", "Last retried Kafka request", s.last_retry.error, when(s.last_retry.time))] : []),
  ];
  show("error-list", entries.length > 0 ? html("ul", { class: "entries" }, ...entries.slice(0, maxEntries)) : note("No errors or warnings."));
}

/** @param {Weir.Status} s @param {Weir.Clock} c */
function clockEntry(s, c) {
  if (!c.advice) return undefined;
  const kept = s.graph?.edges.some((e) => e.kind === "late" && e.from === c.source.split("/")[0]);
  return entry("warning", "Late records", c.advice, kept && lettersLink());
}

/** @param {Weir.Status} s @param {Weir.Notice} n */
function noticeEntry(s, n) {
  if (!n.warning || !n.text || lateCauses.includes(n.cause)) return undefined;
  return entry("warning", `Records of ${viewOf(s.graph, n.node)}`, n.text, n.cause === "dead_letter" && lettersLink());
}

/** @param {string | undefined} time */
const when = (time) => time && dateTime(time);

/** @param {string} level @param {string} subject @param {string} text @param {Element | string | false} [remark] */
function entry(level, subject, text, remark) {
  return html("li", {},
    html("p", {}, html("span", { class: `badge ${level}` }, level), " ", html("strong", {}, subject), " ", html("span", { class: "muted" }, remark)),
    html("p", { class: "data" }, text));
}
