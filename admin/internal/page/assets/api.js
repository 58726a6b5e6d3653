// Calls the HTTP API of the instance that served the page.
import { clipped } from "./format.js";

/** An answer other than 200. */
export class Refusal extends Error {}

/** @typedef {{token?: string, body?: string, timeout?: number}} Options */

/**
 * Returns the text of an answer. The URL is relative, so a path prefix is kept.
 * @param {string} route
 * @param {Options} options
 */
export async function request(route, { token, body, timeout = 20_000 } = {}) {
  const response = await fetch(`api/v1/${route}`, {
    method: body === undefined ? "GET" : "POST",
    headers: token ? { Authorization: `Bearer ${token}` } : {},
    body,
    redirect: "error",
    signal: AbortSignal.timeout(timeout),
  });
  const text = await response.text();
  if (response.ok) return text;
  const plain = response.headers.get("Content-Type")?.startsWith("text/plain") && clipped(text.trim(), 300);
  throw new Refusal(errorIn(text) || plain || `HTTP status ${response.status}`);
}

/** @param {string} text @returns {unknown} */
export const parse = (text) => JSON.parse(text);

/** @param {string} text */
function errorIn(text) {
  try {
    return /** @type {{error?: string}} */ (parse(text)).error;
  } catch {
    return undefined; // the answer is not JSON
  }
}

/** Describes why a request failed. @param {unknown} error */
export const explain = (error) => (error instanceof Refusal ? error.message : "the instance did not answer");

/** @param {string} token */
export const status = async (token) => /** @type {Weir.Status} */ (parse(await request("job", { token, timeout: 5000 })));

export const savepoints = async () =>
  /** @type {{savepoints: Weir.Savepoint[]}} */ (parse(await request("savepoints"))).savepoints;

/** @param {string} token */
export const access = async (token) => /** @type {Weir.Access} */ (parse(await request("access", { token })));

/** @param {string} token */
export const script = async (token) =>
  /** @type {{script: Weir.Script | null}} */ (parse(await request("script", { token }))).script;

/** @param {string} token */
export const deadLetters = async (token) =>
  /** @type {{dead_letters: Weir.DeadLetter[]}} */ (parse(await request("dead-letters", { token }))).dead_letters;

/** @param {string} token @param {string} sink */
export async function sinkRecords(token, sink) {
  const text = await request(`sinks/${encodeURIComponent(sink)}/records`, { token });
  return /** @type {{records: Weir.SinkRecord[]}} */ (parse(text)).records;
}

/** @param {string} token */
export const views = async (token) =>
  /** @type {{views: Weir.ServedView[]}} */ (parse(await request("views", { token }))).views;
