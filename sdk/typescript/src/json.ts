// JSON that never rounds an integer, and refuses the values that JSON.stringify would change.

const LONG_NUMBER = /[:,[]\s*-?\d{16}|^-?\d{16}/;
const INTEGER = /^-?\d+$/;

/** Parses JSON. An integer beyond Number.MAX_SAFE_INTEGER becomes a bigint. */
export function decode(text: string): unknown {
  return LONG_NUMBER.test(text) ? parseNumbers(text, isUnsafeInteger, BigInt) : JSON.parse(text);
}

/** A number with a fraction or an exponent, as it was written. */
export class Digits {
  constructor(readonly text: string) {}
}

/** As decode, with Digits for each number that is not written as an integer. */
export function decodeDigits(text: string): unknown {
  return parseNumbers(
    text,
    (token) => !INTEGER.test(token) || isUnsafeInteger(token),
    (token) => (INTEGER.test(token) ? BigInt(token) : new Digits(token)),
  );
}

function isUnsafeInteger(token: string): boolean {
  return INTEGER.test(token) && !Number.isSafeInteger(Number(token));
}

/** Parses JSON, and leaves the selected numbers to read. */
function parseNumbers(
  text: string,
  selects: (token: string) => boolean,
  read: (token: string) => unknown,
): unknown {
  return JSON.parse(text, (_, value: unknown, context?: { source?: string }) => {
    if (typeof value !== "number") return value;
    // An old Node.js hides the digits, and has already rounded the number.
    if (context?.source === undefined) throw new Error("Weir's SDK needs Node.js 26 or newer");
    return selects(context.source) ? read(context.source) : value;
  });
}

/** Reports whether the result of JSON.parse has a number that may be a rounded integer. */
export function hasUnsafeNumber(value: unknown): boolean {
  if (typeof value === "number") return Math.abs(value) > Number.MAX_SAFE_INTEGER;
  return typeof value === "object" && value !== null && Object.values(value).some(hasUnsafeNumber);
}

/** Returns the JSON of a value. Members that are undefined are left out. */
export function encode(value: unknown): string {
  switch (typeof value) {
    case "string":
      return JSON.stringify(value);
    case "number":
      return encodeNumber(value);
    case "bigint":
    case "boolean":
      return String(value);
    case "object":
      return value === null ? "null" : encodeObject(value);
    default:
      throw new TypeError(`${typeof value} has no JSON form`);
  }
}

function encodeNumber(value: number): string {
  if (!Number.isFinite(value)) throw new RangeError(`${value} has no JSON form`);
  // From 1e21 on, a number has an exponent, so no reader takes it for an exact integer.
  if (Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) < 1e21) {
    throw new RangeError("an integer beyond 2^53 - 1 may have been rounded; compute with bigint");
  }
  return String(value);
}

function encodeObject(value: object): string {
  if (Array.isArray(value)) return `[${Array.from(value, encode).join(",")}]`;
  if (value instanceof Date) return `"${value.toISOString()}"`; // throws for an invalid date
  const { toJSON } = value as { toJSON?: unknown };
  if (typeof toJSON === "function") return encode(toJSON.call(value));
  const kind = Object.prototype.toString.call(value);
  if (kind !== "[object Object]") {
    throw new TypeError(`${kind.slice(8, -1)} has no JSON form; use plain objects and arrays`);
  }
  let members = "";
  for (const [name, member] of Object.entries(value)) {
    if (member !== undefined) members += `,${JSON.stringify(name)}:${encode(member)}`;
  }
  return `{${members.slice(1)}}`;
}
