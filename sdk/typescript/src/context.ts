// The state, timers and results of one event.

import { decode, encode } from "./json.js";

const MAX_TIMER_NAME = 128;
const MAX_RESULTS = 10_000;
const MAX_RESULT_BYTES = 16 << 20;
const LONE_SURROGATE = /\p{Surrogate}/u;

/** Throw Reject to refuse an event on purpose. The event goes to the operator's on_error. */
export class Reject extends Error {
  override name = "Reject";
}

/**
 * Throw Retry if the event cannot be handled now, for example while a database is away. Nothing of
 * the call counts. Weir pauses and sends its events again, for as long as it takes.
 */
export class Retry extends Error {
  override name = "Retry";
}

/**
 * Throw RetryKey if only this event's key must wait, for example while an account is locked. Nothing
 * of the event counts, and other keys go on. Weir tries again on the schedule of the operator's
 * retry, and applies on_error after the last try. Without a schedule, this is Retry.
 */
export class RetryKey extends Retry {
  override name = "RetryKey";
}

/** Where a result goes. */
export interface EmitOptions {
  /** Replaces the key of the event. */
  key?: string | Uint8Array;
  /** Are added to the headers of the event, and replace those with the same name. */
  headers?: Readonly<Record<string, string>>;
  /** One of the operator's branches. */
  to?: string;
}

/**
 * Gives a function the state and the timers of the event's key, and takes its results. S is the
 * type of the state, which is not checked, and R that of the results. A context is valid until the
 * function returns. If the function throws, none of its changes and results count.
 */
export interface Context<S = unknown, R = unknown> {
  /**
   * The state of the key, or null. Assign to it or change it in place; null deletes it. The state
   * is stored as JSON when the function returns. So the next event sees a Date as a string, and a
   * bigint within the safe range as a number.
   */
  state: S | null;
  /** The clock on which timers run, in epoch milliseconds: event time, or else the wall clock. */
  readonly now: number;
  /** Sends a copy of value downstream. null is a tombstone. */
  emit(value: R | null, options?: EmitOptions): void;
  /**
   * Asks for an event with this name at a time, given in epoch milliseconds or as a Date. The timer
   * replaces the key's timer of the same name. A time in the past fires at once.
   */
  setTimer(name: string, at: number | Date): void;
  /** Removes the key's timer with this name, if there is one. */
  cancelTimer(name: string): void;
}

/** A Context that records the effects of one event. */
export class Effects implements Context {
  readonly results: string[] = [];
  size = 0;
  timers: Map<string, number | null> | undefined;
  ended = false;
  readonly #index: number;
  readonly #stored: string;
  #state: unknown;
  #access: "none" | "read" | "assigned" = "none";

  /** stored is the JSON of the state, which no function can change in place. */
  constructor(
    index: number,
    readonly now: number,
    stored: string,
  ) {
    this.#index = index;
    this.#stored = stored;
  }

  get state(): unknown {
    if (this.#access === "none") {
      this.#state = decode(this.#stored);
      this.#access = "read";
    }
    return this.#state;
  }

  set state(state: unknown) {
    this.#checkOpen();
    this.#state = state;
    this.#access = "assigned";
  }

  /** Returns the JSON of the state if the function has assigned or changed it. */
  newState(): string | undefined {
    if (this.#access === "none") return undefined;
    const text = encode(this.#state);
    return this.#access === "assigned" || text !== this.#stored ? text : undefined;
  }

  emit(value: unknown, options?: EmitOptions): void {
    this.#checkOpen();
    const text = encode(value) + (options === undefined ? "" : routing(options));
    const size = this.size + Buffer.byteLength(text);
    if (size > MAX_RESULT_BYTES || this.results.length === MAX_RESULTS) {
      throw new RangeError(
        `the results of one event exceed ${MAX_RESULTS} records or ${MAX_RESULT_BYTES} bytes`,
      );
    }
    this.size = size;
    this.results.push(`{"value":${text},"of":${this.#index}}`);
  }

  setTimer(name: string, at: number | Date): void {
    const milliseconds = at instanceof Date ? at.getTime() : at;
    if (!Number.isSafeInteger(milliseconds)) {
      throw new RangeError("the time of a timer must be whole epoch milliseconds or a Date");
    }
    this.#changeTimer(name, milliseconds);
  }

  cancelTimer(name: string): void {
    this.#changeTimer(name, null);
  }

  #changeTimer(name: string, at: number | null): void {
    this.#checkOpen();
    quote("the name of a timer", name);
    if (name === "" || Buffer.byteLength(name) > MAX_TIMER_NAME) {
      throw new RangeError(`the name of a timer must have 1 to ${MAX_TIMER_NAME} bytes`);
    }
    (this.timers ??= new Map()).set(name, at);
  }

  #checkOpen(): void {
    if (this.ended) {
      throw new Error(
        "the function has returned, so its context can no longer be used; is an await missing?",
      );
    }
  }
}

/** Returns the optional members of a result, each after a comma. */
function routing({ key, headers, to, ...unknown }: EmitOptions): string {
  const [misspelled] = Object.keys(unknown);
  if (misspelled !== undefined)
    throw new TypeError(`emit has no option ${misspelled}; use key, headers or to`);
  let text = "";
  if (key instanceof Uint8Array) text += `,"key_base64":"${Buffer.from(key).toString("base64")}"`;
  else if (key !== undefined) text += `,"key":${quote("the key of a result", key)}`;
  const members = Object.entries(headers ?? {}).map(
    ([k, v]) => `${quote("a header", k)}:${quote("a header", v)}`,
  );
  if (members.length > 0) text += `,"headers":{${members.join(",")}}`;
  if (to !== undefined) text += `,"to":${quote("the name of a branch", to)}`;
  return text;
}

function quote(what: string, text: unknown): string {
  if (typeof text !== "string" || LONE_SURROGATE.test(text))
    throw new TypeError(`${what} must be a well-formed string`);
  return JSON.stringify(text);
}
