// Reads and checks the body of a call.

/** The whole call fails with an HTTP status. */
export class CallError extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

interface Common {
  /** The key. It is null if the record has none, or if the key is not UTF-8. */
  readonly key: string | null;
  /** The bytes of a key that is not UTF-8. */
  readonly binaryKey: Uint8Array | undefined;
  /** The event time, else the Kafka timestamp, or the time of the timer, in epoch milliseconds. */
  readonly time: number;
  /** An idempotency key for effects outside Weir. It is absent if a replay could change it. */
  readonly id: string | undefined;
  /** How often RetryKey has postponed the event. It is absent at the first try. */
  readonly tries?: number | undefined;
  /** For a delivered record, a checkpoint that includes it. Pass it to a read of a View. */
  readonly checkpoint?: number | undefined;
  /** The record's headers whose values are UTF-8. */
  readonly headers: Readonly<Record<string, string>>;
  /** The record's other headers. */
  readonly binaryHeaders: Readonly<Record<string, Uint8Array>>;
}

/**
 * A record, a tombstone or a timer. E is the type of a record's value, which is not checked. With
 * the format raw, the value is a Uint8Array.
 */
export type Event<E = unknown> = Common &
  (
    | { readonly kind: "record"; readonly value: E; readonly timer: undefined }
    | { readonly kind: "tombstone"; readonly value: null; readonly timer: undefined }
    | { readonly kind: "timer"; readonly value: null; readonly timer: string }
  );

/** One key's state and events. Each event comes with its time on the clock of the timers. */
export interface Entry {
  state: unknown;
  events: { event: Event; now: number }[];
}

export interface Call {
  eventTime: boolean;
  /** Whether the reply may postpone an event. */
  retriesKeys: boolean;
  entries: Entry[];
}

type Fields = Record<string, unknown>;

const NONE = Object.freeze({});
const NOT_BASE64 = /[^A-Za-z0-9+/=]|=[^=]|===/;

export function parse(call: unknown): Call {
  if (!isObject(call) || !Array.isArray(call.keys)) {
    throw new CallError(400, "the body must be an object with the array keys");
  }
  if (call.version !== 1) {
    throw new CallError(400, "version must be 1; a newer protocol needs a newer SDK");
  }
  const now = call.now ?? undefined;
  if (now !== undefined && !isInteger(now)) throw new CallError(400, "now must be an integer");
  const raw = call.raw === true;
  const entries = call.keys.map((fields, i) => parseEntry(fields, `keys[${i}]`, now, raw));
  shareCheckpoint(call.checkpoint ?? undefined, entries);
  return { eventTime: now === undefined, retriesKeys: call.retry === true, entries };
}

function shareCheckpoint(checkpoint: unknown, entries: Entry[]): void {
  if (checkpoint === undefined) return;
  if (!isInteger(checkpoint)) throw new CallError(400, "checkpoint must be an integer");
  for (const { events } of entries) {
    for (const { event } of events) Object.assign(event, { checkpoint });
  }
}

function parseEntry(fields: unknown, place: string, now: number | undefined, raw: boolean): Entry {
  if (!isObject(fields) || !Array.isArray(fields.events) || fields.events.length === 0) {
    throw new CallError(400, `${place}: expected an object with at least one element in events`);
  }
  const key = fields.key ?? null;
  if (key !== null && typeof key !== "string") {
    throw new CallError(400, `${place}.key: expected a string or null`);
  }
  let binaryKey: Uint8Array | undefined;
  if (key === null && "key_base64" in fields) {
    if (!isBase64(fields.key_base64))
      throw new CallError(400, `${place}.key_base64: expected base64`);
    binaryKey = Buffer.from(fields.key_base64, "base64");
  }
  const events = fields.events.map((item: unknown, i) => {
    const problem = problemOf(item, raw);
    if (problem) throw new CallError(400, `${place}.events[${i}]: ${problem}`);
    const checked = item as EventFields;
    const event = toEvent(checked, key, binaryKey, raw);
    return { event, now: now ?? checked.due ?? event.time };
  });
  return { state: fields.state ?? null, events };
}

interface EventFields {
  id?: string;
  time: number | bigint;
  due?: number;
  tries?: number;
  value?: unknown;
  timer?: string;
  headers?: Record<string, string>;
  headers_base64?: Record<string, string>;
}

function problemOf(item: unknown, raw: boolean): string | undefined {
  if (!isObject(item)) return "expected an object";
  // A producer can give a record any 64-bit timestamp.
  if (
    !(isInteger(item.time) || typeof item.time === "bigint") ||
    ("due" in item && !isInteger(item.due))
  ) {
    return "time and due must be integers";
  }
  const binary = item.headers_base64 ?? NONE;
  if (binary !== NONE && !(isObject(binary) && Object.values(binary).every(isBase64))) {
    return "headers_base64 must be an object of base64 strings";
  }
  if (!("value" in item)) {
    return typeof item.timer === "string" ? undefined : "expected a value or the name of a timer";
  }
  return raw && item.value !== null && !isBase64(item.value)
    ? "a raw value must be base64"
    : undefined;
}

function toEvent(
  f: EventFields,
  key: string | null,
  binaryKey: Uint8Array | undefined,
  raw: boolean,
): Event {
  const kind = f.value === undefined ? "timer" : f.value === null ? "tombstone" : "record";
  return {
    kind,
    key,
    binaryKey,
    value: raw && kind === "record" ? Buffer.from(f.value as string, "base64") : (f.value ?? null),
    timer: kind === "timer" ? f.timer : undefined,
    time: Number(f.time),
    id: f.id,
    tries: f.tries,
    headers: f.headers ?? NONE,
    binaryHeaders: f.headers_base64 ? decodeHeaders(f.headers_base64) : NONE,
  } as Event;
}

function decodeHeaders(headers: Record<string, string>): Record<string, Uint8Array> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, v]) => [name, Buffer.from(v, "base64")]),
  );
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function isInteger(value: unknown): value is number {
  return Number.isInteger(value);
}

export function isBase64(value: unknown): value is string {
  return typeof value === "string" && value.length % 4 === 0 && !NOT_BASE64.test(value);
}
