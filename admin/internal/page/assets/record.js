// Builds the table cells of a Kafka record.
import { html } from "./dom.js";
import { bytes, dateTime, unknown } from "./format.js";

/** @param {string | undefined} timestamp @param {string} position */
export const place = (timestamp, position) =>
  html("span", {}, timestamp ? dateTime(timestamp) : unknown, html("span", { class: "muted line" }, position));

/** @param {Weir.Excerpt | null} e */
export function excerpt(e) {
  if (!e) return html("span", { class: "muted" }, "null");
  const remarks = [e.base64 && "base64", e.truncated && `start of ${bytes(e.bytes)}`].filter(Boolean).join(", ");
  return html("span", {}, e.text, remarks && html("span", { class: "muted line" }, remarks));
}
