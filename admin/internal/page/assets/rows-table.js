// Turns a page of a view into a table.
import { html, note } from "./dom.js";
import { membersOf, parseExact, textOf } from "./exact.js";
import { clipped } from "./format.js";

const [maxColumns, maxCharacters] = [100, 1000];

/** Returns the rows of a reply, each with its cells by column. @param {string} reply */
export function rowsOf(reply) {
  const rows = membersOf(parseExact(reply)).get("rows");
  return Array.isArray(rows) ? rows.map(membersOf) : [];
}

/**
 * Returns the declared columns, and then those that only the rows have, as in a YAML pipeline.
 * @param {Weir.ServedView} view
 * @param {Map<string, Weir.Exact>[]} rows
 */
export function columnsOf(view, rows) {
  const declared = view.columns.map((column) => column.name);
  return [...new Set([...declared, ...rows.flatMap((row) => [...row.keys()])])];
}

/** @param {string[]} columns @param {Map<string, Weir.Exact>[]} rows */
export function rowsTable(columns, rows) {
  const shown = columns.slice(0, maxColumns);
  const head = html("tr", {}, ...shown.map((name) => html("th", { scope: "col" }, clipped(name, maxCharacters))));
  const body = rows.map((row) => html("tr", {}, ...shown.map((name) => cell(row.get(name) ?? "null"))));
  return [
    columns.length > maxColumns && note(`The table has the first ${maxColumns} of ${columns.length} columns.`),
    html("table", {}, html("thead", {}, head), html("tbody", {}, ...body)),
  ];
}

/** @param {Weir.Exact} value */
function cell(value) {
  if (value === "null") return html("td", { class: "data muted" }, html("i", {}, "NULL"));
  return html("td", { class: "data" }, clipped(textOf(value), maxCharacters));
}
