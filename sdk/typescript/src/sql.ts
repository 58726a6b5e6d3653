// Converts the arguments and the results of the functions of a SQL script.

import { Digits } from "./json.js";
import { isBase64 } from "./request.js";

/**
 * What an argument becomes: "decimal" a string with all digits, "bytes" a Uint8Array, and "date" a
 * Date. A list with one element describes the values of an ARRAY or a MAP, and an object a ROW.
 */
export type Conversion = "decimal" | "bytes" | "date" | readonly [Conversion] | Conversions;

/** The conversions of some arguments, or of some fields of a ROW, by name. */
export interface Conversions {
  readonly [name: string]: Conversion;
}

type Convert = (value: unknown) => unknown;

const SCALARS = new Map<string, Convert>([
  ["decimal", (value) => (value instanceof Digits ? value.text : String(value))],
  ["bytes", toBytes],
  ["date", toDate],
]);

const WITHOUT_OFFSET = /[T ][\d:.]+$/;

/** Reports whether a conversion needs the result of decodeDigits. */
export function needsDigits(conversion: Conversion): boolean {
  if (typeof conversion === "string") return conversion === "decimal";
  return Object.values(conversion).some(needsDigits);
}

/** Returns the function that applies a conversion. Null stays null. rest gets the other members. */
export function converter(conversion: Conversion, rest: Convert = withNumbers): Convert {
  const convert = typeof conversion === "string" ? SCALARS.get(conversion) : nested(conversion, rest);
  if (!convert) {
    throw new TypeError(`${JSON.stringify(conversion)} is no conversion; use decimal, bytes or date`);
  }
  return (value) => (value === null ? null : convert(value));
}

function nested(conversion: readonly [Conversion] | Conversions, rest: Convert): Convert {
  const parts = new Map(Object.entries(conversion).map(([name, part]) => [name, converter(part, rest)]));
  const element = Array.isArray(conversion) ? parts.get("0") : undefined;
  return (value) => {
    if (!hasParts(value)) throw new TypeError("an argument is no ARRAY, MAP or ROW");
    return mapParts(value, (part, name) => (element ?? parts.get(name) ?? rest)(part));
  };
}

function toBytes(value: unknown): Uint8Array {
  if (!isBase64(value)) throw new TypeError("an argument is not of type BYTES");
  return Buffer.from(value, "base64");
}

/** Reads a time without an offset in UTC, in which a returned Date is also written. */
function toDate(value: unknown): Date {
  const date = new Date(typeof value === "string" ? value.replace(WITHOUT_OFFSET, "$&Z") : NaN);
  if (Number.isNaN(date.getTime())) throw new TypeError("an argument is no DATE or timestamp");
  return date;
}

function withNumbers(value: unknown): unknown {
  if (value instanceof Digits) return Number(value.text);
  return hasParts(value) ? mapParts(value, withNumbers) : value;
}

/** As withNumbers, but throws instead of dropping digits. */
export function withExactNumbers(value: unknown): unknown {
  if (!(value instanceof Digits)) return hasParts(value) ? mapParts(value, withExactNumbers) : value;
  const number = Number(value.text);
  if (significantDigits(String(number)) !== significantDigits(value.text)) {
    throw new RangeError('a value has too many digits for a number; set convert: { COLUMN: "decimal" }');
  }
  return number;
}

function significantDigits(number: string): string {
  return number.replace(/e.*|[-.]/gi, "").replace(/^0+|0+$/g, "");
}

/** Returns a result with base64 in place of its bytes. */
export function withBase64(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString("base64");
  return hasParts(value) ? mapParts(value, withBase64) : value;
}

/** Reports whether the JSON of a value consists of its elements or members. */
function hasParts(value: unknown): value is object {
  if (Object.prototype.toString.call(value) !== "[object Object]") return Array.isArray(value);
  return !(value instanceof Digits) && typeof (value as { toJSON?: unknown }).toJSON !== "function";
}

function mapParts(value: object, convert: (part: unknown, name: string) => unknown): unknown {
  if (Array.isArray(value)) return value.map((part) => convert(part, ""));
  return Object.fromEntries(Object.entries(value).map(([name, v]) => [name, convert(v, name)]));
}
