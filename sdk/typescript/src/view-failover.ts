// Repeats the requests of a view on other instances.

import { setTimeout as sleep } from "node:timers/promises";

import { type Endpoint, isTemporary, ViewError } from "./view-http.js";
import type { Query, ServerEvent, ViewRequest } from "./view-http.js";

/** The server's default timeout. */
const DEFAULT_WAIT_MS = 10_000;
/** How often each URL is tried unless an instance answers 503. A URL can have several instances. */
const QUICK_ROUNDS = 5;
const [MIN_PAUSE_MS, MAX_PAUSE_MS] = [10, 500];
/** A route counts as silent for SILENT_MS if a connection took SLOW_FAILURE_MS to fail. */
const [SLOW_FAILURE_MS, SILENT_MS] = [500, 30_000];

type Send<T> = (endpoint: Endpoint, leftMs: number) => Promise<T>;

/** The routes of a view. A request begins with the route that has answered last. */
export class Instances {
  readonly #endpoints: Endpoint[];
  readonly #silentUntil = new Map<number, number>();
  #preferred = 0;

  constructor(endpoints: Endpoint[]) {
    this.#endpoints = endpoints;
  }

  /** Returns a reply, as decodeDigits reads it. */
  call(request: ViewRequest): Promise<unknown> {
    return this.#failOver(request, async (endpoint, leftMs) => {
      const limit: Query = request.timeoutMs === undefined ? [] : [["timeout", `${leftMs}ms`]];
      const reply = await endpoint.call({ ...request, query: [...request.query, ...limit] });
      if ((reply as { behind?: boolean }).behind) this.#leaveBehind(endpoint);
      return reply;
    });
  }

  /** Returns the events of the first stream that opens. */
  events(request: ViewRequest): Promise<AsyncGenerator<ServerEvent>> {
    return this.#failOver(request, async (endpoint) => this.#leaveAtEnd(endpoint, await endpoint.events(request)));
  }

  /** An instance that is behind ends its streams. */
  async *#leaveAtEnd(endpoint: Endpoint, events: AsyncGenerator<ServerEvent>): AsyncGenerator<ServerEvent> {
    try {
      yield* events;
    } catch (error) {
      this.#leave(endpoint);
      throw error;
    }
  }

  /** Begins requests with the route after endpoint, and returns its index. */
  #leave(endpoint: Endpoint): number {
    this.#preferred = (this.#endpoints.indexOf(endpoint) + 1) % this.#endpoints.length;
    return this.#preferred;
  }

  /** Leaves an instance that is behind, but not for a silent one, which would delay a read. */
  #leaveBehind(endpoint: Endpoint): void {
    const [at, count] = [this.#endpoints.indexOf(endpoint), this.#endpoints.length];
    const following = this.#endpoints.map((_, step) => (at + step + 1) % count);
    this.#preferred = following.find((i) => (this.#silentUntil.get(i) ?? 0) <= performance.now()) ?? at;
  }

  /** Tries each route in turn. After a 503, it goes on until the timeout. */
  async #failOver<T>({ timeoutMs = DEFAULT_WAIT_MS, signal }: ViewRequest, send: Send<T>): Promise<T> {
    const [deadline, count] = [performance.now() + timeoutMs, this.#endpoints.length];
    let [at, left, pause] = [this.#preferred, timeoutMs, MIN_PAUSE_MS];
    let unavailable: unknown;
    for (let tries = 1; ; tries++) {
      const began = performance.now();
      try {
        return await send(this.#endpoints[at]!, left);
      } catch (error) {
        const refusal = error instanceof ViewError ? error : undefined;
        if (!isTemporary(error) && refusal?.reason !== "unknown_view") throw error; // a roll may be adding it
        const now = performance.now();
        if (!refusal && now - began >= SLOW_FAILURE_MS) this.#silentUntil.set(at, now + SILENT_MS);
        at = this.#leave(this.#endpoints[at]!);
        left = Math.max(Math.floor(deadline - performance.now()), 0);
        if (refusal?.reason === "timeout") throw error;
        if (refusal?.status === 503) unavailable = error;
        if (tries % count > 0) continue;

        left = Math.floor(deadline - performance.now() - pause);
        if (left <= 0 || (!unavailable && tries === QUICK_ROUNDS * count)) throw unavailable ?? error;
      }
      await sleep(pause, undefined, { signal });
      pause = Math.min(2 * pause, MAX_PAUSE_MS);
    }
  }
}
