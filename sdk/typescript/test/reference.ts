// The reference handler of sdk/protocol/calls/README.md.

import { setImmediate } from "node:timers/promises";

import {
  App,
  type AppOptions,
  type Context,
  type EmitOptions,
  type Event,
  Reject,
  Retry,
  RetryKey,
} from "weir-sdk";

function invalid(kind: string): unknown {
  const cycle: unknown[] = [];
  cycle.push(cycle);
  return { nan: NaN, set: new Set([1]), cycle }[kind];
}

function operations(ctx: Context): Record<string, (...args: never[]) => unknown> {
  return {
    set: (value: unknown) => (ctx.state = value),
    add: (n: number) => (ctx.state = BigInt((ctx.state ?? 0) as number | bigint) + BigInt(n)),
    push: (value: unknown) => (ctx.state as unknown[]).push(value),
    emit: (value: unknown, options?: EmitOptions) => ctx.emit(value, options),
    emit_state: () => ctx.emit(ctx.state),
    emit_binary_key: (digits: string) => ctx.emit(1, { key: Buffer.from(digits, "hex") }),
    timer: (name: string, at: number) => ctx.setTimer(name, at),
    cancel: (name: string) => ctx.cancelTimer(name),
    reject: (text: string) => raise(new Reject(text)),
    retry: () => raise(new Retry("the database is away")),
    retry_key: (text: string) => raise(new RetryKey(text)),
    throw: () => raise(new Error("thrown")),
    emit_invalid: (kind: string) => ctx.emit(invalid(kind)),
    set_invalid: (kind: string) => (ctx.state = invalid(kind)),
    set_text: (n: number) => (ctx.state = "é".repeat(n)),
    emit_texts: (count: number, n: number) =>
      Array.from({ length: count }, () => ctx.emit("é".repeat(n))),
    timers: (length: number) => Array.from({ length }, (_, i) => ctx.setTimer(String(i), 5000)),
  };
}

function raise(error: Error): never {
  throw error;
}

function describe(ctx: Context, event: Event): object {
  const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
  const unlessEmpty = (members: [string, string][]): unknown =>
    members.length > 0 ? Object.fromEntries(members) : undefined;
  const { key, time, id, timer, value } = event;
  return {
    key,
    time,
    now: ctx.now,
    id,
    timer,
    tries: event.tries,
    ...(value instanceof Uint8Array ? { bytes: hex(value) } : { value: value ?? undefined }),
    tombstone: event.kind === "tombstone" || undefined,
    headers: unlessEmpty(Object.entries(event.headers)),
    binary_headers: unlessEmpty(
      Object.entries(event.binaryHeaders).map(([name, v]) => [name, hex(v)]),
    ),
    binary_key: event.binaryKey && hex(event.binaryKey),
  };
}

function call(ctx: Context, event: Event): void {
  if (event.timer === "throw") throw new Error("thrown");
  if (!Array.isArray(event.value)) return ctx.emit(describe(ctx, event));
  for (const [name, ...args] of event.value as [string, ...never[]][]) {
    (operations(ctx)[name] ?? raise(new Reject(`unknown operation ${name}`)))(...args);
  }
}

function deliver(event: Event): void {
  const expected = (event.value as { checkpoint?: number } | null)?.checkpoint;
  if (expected !== event.checkpoint) throw new Error("another checkpoint");
  if (event.value === "reject") throw new Reject("refused");
  if (event.value === "retry") throw new Retry("the database is away");
  if (event.value === "throw") throw new Error("thrown");
}

/** Returns the handlers below /plain and /async. */
export function reference(options: AppOptions): App {
  return new App(options)
    .call("/plain/call", call)
    .deliver("/plain/deliver", deliver)
    .call("/async/call", (ctx, event) => setImmediate().then(() => call(ctx, event)))
    .deliver("/async/deliver", (event) => setImmediate().then(() => deliver(event)));
}
