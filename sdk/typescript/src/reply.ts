// Collects the effects of the events that succeed, and writes the reply.

import { inspect } from "node:util";

import { Effects, Reject, Retry, type RetryKey } from "./context.js";
import { encode } from "./json.js";
import { CallError, type Event } from "./request.js";

const MAX_STATE_BYTES = 1 << 20;
const MAX_TIMERS = 64;
const MAX_REPLY_BYTES = 32 << 20;
const MAX_ERROR_LENGTH = 1000;

/** Receives each unexpected exception, and each Retry. */
export type Log = (message: string, error: unknown) => void;

/** The part of a reply that all of its keys share. */
export interface Reply {
  readonly eventTime: boolean;
  readonly log: Log;
  /** The bytes of the results so far. */
  size: number;
}

/** The reply for one key. Each event passes begin, and then commit, reject or postpone. */
export class Outcome {
  readonly #reply: Reply;
  #state: string;
  #changed = false;
  #handled = 0;
  #retry = "";
  readonly #results: string[] = [];
  readonly #rejections: string[] = [];
  #timers: Map<string, number | null> | undefined;
  /** When each timer that was set in this entry fires. */
  #due: Map<string, number> | undefined;

  constructor(reply: Reply, state: unknown) {
    this.#reply = reply;
    this.#state = encode(state);
  }

  /** Returns the context for an event, or undefined if a new timer must fire before the event. */
  begin(now: number): Effects | undefined {
    if (this.#reply.size > MAX_REPLY_BYTES) {
      throw new CallError(500, `the reply exceeds ${MAX_REPLY_BYTES} bytes; lower call.batch`);
    }
    if (this.#reply.eventTime && this.#due && now > Math.min(...this.#due.values()))
      return undefined;
    return new Effects(this.#handled, now, this.#state);
  }

  /** Takes all effects of an event, or throws and takes none. */
  commit(effects: Effects): void {
    const state = effects.newState();
    if (state !== undefined && Buffer.byteLength(state) > MAX_STATE_BYTES) {
      throw new RangeError(`the state exceeds ${MAX_STATE_BYTES} bytes`);
    }
    if (effects.timers) this.#commitTimers(effects.timers, effects.now);
    if (state !== undefined) {
      this.#state = state;
      this.#changed = true;
    }
    this.#results.push(...effects.results);
    this.#reply.size += effects.size;
    effects.ended = true;
    this.#handled++;
  }

  #commitTimers(changes: Map<string, number | null>, now: number): void {
    const due = new Map(this.#due);
    for (const [name, at] of changes) {
      if (at === null) due.delete(name);
      else due.set(name, Math.max(at, now));
    }
    if (due.size > MAX_TIMERS) {
      throw new RangeError(`the key would have ${due.size} timers, expected at most ${MAX_TIMERS}`);
    }
    this.#due = due;
    this.#timers ??= new Map();
    for (const [name, at] of changes) this.#timers.set(name, at);
  }

  /** Sends an event to on_error. For Retry, ends the whole call instead. */
  reject(effects: Effects, event: Event, error: unknown): void {
    if (error instanceof Retry) {
      effects.ended = true;
      throw notNow(event, error, this.#reply.log);
    }
    const unexpected = error instanceof Reject ? undefined : true;
    if (unexpected) this.#reply.log(`the function failed on ${describe(event)}`, error);
    const text = shorten(messageOf(error));
    this.#rejections.push(encode({ of: this.#handled, error: text, unexpected }));
    effects.ended = true;
    this.#handled++;
  }

  /** Asks for another try of an event, which must be the last that begins in this entry. */
  postpone(effects: Effects, error: RetryKey): void {
    this.#retry = `,"retry":${encode({ of: this.#handled, error: shorten(error.message) })}`;
    effects.ended = true;
  }

  /** Returns the entry as JSON. */
  finish(): string {
    let text = this.#changed ? `,"state":${this.#state}` : "";
    if (this.#results.length > 0) text += `,"emit":[${this.#results.join(",")}]`;
    if (this.#timers) text += `,"timers":${encode(Object.fromEntries(this.#timers))}`;
    if (this.#rejections.length > 0) text += `,"reject":[${this.#rejections.join(",")}]`;
    text += this.#retry;
    if (this.#reply.eventTime && this.#handled > 0) text += `,"handled":${this.#handled}`;
    return `{${text.slice(1)}}`;
  }
}

/** Returns the answer to Retry. Its reason may quote a record, so only the log has it. */
export function notNow(event: Event, error: Retry, log: Log): CallError {
  const message = `the function asked for a retry of ${describe(event)}`;
  log(message, error);
  return new CallError(503, message);
}

/** Names an event for the log, without its key and value. */
export function describe(event: Event): string {
  if (event.kind === "timer") return `the timer ${JSON.stringify(event.timer)}`;
  return event.id ? `the record ${event.id}` : "a record";
}

function shorten(reason: string): string {
  return Buffer.from(reason.slice(0, MAX_ERROR_LENGTH)).toString();
}

function messageOf(error: unknown): string {
  if (error instanceof Reject) return error.message || "rejected";
  return error instanceof Error ? `${error.name}: ${error.message}` : inspect(error);
}
