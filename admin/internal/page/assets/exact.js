// Reads JSON without changing its values. JSON.parse alone would round large numbers and decimals.
import { parse } from "./api.js";

const scalars = /"[^"\\]*(?:\\.[^"\\]*)*"|[^\s"{}[\],:]+/g;

/** Parses JSON, and leaves each scalar and each name as its source text. @param {string} json */
export const parseExact = (json) => /** @type {Weir.Exact} */ (parse(json.replace(scalars, (text) => JSON.stringify(text))));

/** Returns the members of an object by name. Other values have none. @param {Weir.Exact} value */
export function membersOf(value) {
  const members = typeof value === "string" || Array.isArray(value) ? [] : Object.entries(value);
  return new Map(members.map(([name, member]) => [textOf(name), member]));
}

/** Returns the content of a string, and the JSON of any other value. @param {Weir.Exact} value */
export function textOf(value) {
  const json = jsonOf(value);
  return json.startsWith('"') ? String(parse(json)) : json;
}

/** @param {Weir.Exact} value @returns {string} */
function jsonOf(value) {
  if (typeof value === "string") return value;
  if (Array.isArray(value)) return `[${value.map(jsonOf).join(",")}]`;
  return `{${Object.entries(value).map(([name, member]) => `${name}:${jsonOf(member)}`).join(",")}}`;
}
