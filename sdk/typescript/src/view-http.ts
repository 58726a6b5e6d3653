// The requests and the server-sent events of one view.

import { type IncomingMessage, request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import { TLSSocket } from "node:tls";

import { decodeDigits } from "./json.js";
import { Addresses } from "./view-addresses.js";

/** Limits the characters of a reply, and of the events of one checkpoint. */
const MAX_LENGTH = 256 << 20;
/** How long an instance may be silent, beyond the wait that a request asks for. */
const MAX_SILENCE_MS = 45_000;
/** Ends the wait for an address that is silent, such as that of a deleted pod. */
const CONNECT_TIMEOUT_MS = 2000;

/** A refused read. reason is a word such as timeout. A read with status 503 can be repeated. */
export class ViewError extends Error {
  override name = "ViewError";

  constructor(
    readonly status: number,
    readonly reason: string,
    message: string,
  ) {
    super(message);
  }
}

/** A connection that could not be made, or has ended too early. */
class ConnectionError extends Error {
  constructor(cause: unknown) {
    super(`no connection to the job: ${String(cause)}`, { cause });
  }
}

/** Reports whether another request may succeed. */
export function isTemporary(error: unknown): boolean {
  if (error instanceof ViewError) return error.status >= 502 || error.status === 429;
  return error instanceof ConnectionError;
}

export type Query = [name: string, value: string][];

/** A GET, or a POST if it has a body. */
export interface ViewRequest {
  query: Query;
  body?: string | undefined;
  timeoutMs?: number | undefined;
  signal?: AbortSignal | undefined;
}

export interface ServerEvent {
  name: string;
  id: string;
  data: unknown;
}

/** The route of a view. Requests use the global agents of Node.js, and follow no redirect. */
export class Endpoint {
  readonly #url: string;
  readonly #headers: Record<string, string>;
  readonly #addresses = new Addresses();

  constructor(url: string, view: string, token: string | undefined) {
    if (!/^https?:\/\//.test(url)) {
      throw new TypeError("the url is invalid, expected one such as http://127.0.0.1:8470");
    }
    this.#url = `${url.replace(/\/$/, "")}/api/v1/views/${encodeURIComponent(view)}`;
    this.#headers = token ? { Authorization: `Bearer ${token}` } : {};
    this.#headers["Weir-Failover"] = "1";
  }

  /** Returns a reply, as decodeDigits reads it. */
  async call(request: ViewRequest): Promise<unknown> {
    return decodeDigits(await textOf(await this.#open(request, "application/json")));
  }

  /** Opens a stream, which yields each whole event until an exception. */
  async events(request: ViewRequest): Promise<AsyncGenerator<ServerEvent>> {
    return this.#eventsOf(await this.#open(request, "text/event-stream"));
  }

  async *#eventsOf(response: IncomingMessage): AsyncGenerator<ServerEvent> {
    let [name, id, data, length] = ["", "", "", 0];
    for await (const line of linesOf(response)) {
      const value = line.slice(line.indexOf(":") + 1).trim();
      if (line.startsWith("event:")) name = value;
      else if (line.startsWith("id:")) id = value;
      else if (line.startsWith("data:")) data += value;
      else if (data && !line.trim()) {
        yield { name, id, data: decodeDigits(data) };
        length = name === "changes" ? length + data.length : 0;
        [name, id, data] = ["", "", ""];
      }
      checkLength(length + data.length);
    }
    throw new ConnectionError("the stream has ended");
  }

  async #open(request: ViewRequest, mediaType: string): Promise<IncomingMessage> {
    const response = await this.#send(request, mediaType);
    const status = response.statusCode ?? 0;
    if (status === 200 && response.headers["content-type"]?.startsWith(mediaType)) return response;
    throw refusal(status, await textOf(response));
  }

  #send(read: ViewRequest, mediaType: string): Promise<IncomingMessage> {
    const { query, body, timeoutMs = 0, signal } = read;
    const send = this.#url.startsWith("https") ? httpsRequest : httpRequest;
    return new Promise<IncomingMessage>((resolve, reject) => {
      const request = send(`${this.#url}?${new URLSearchParams(query).toString()}`, {
        method: body ? "POST" : "GET",
        headers: { ...this.#headers, Accept: mediaType, "Content-Type": "application/json" },
        timeout: timeoutMs + MAX_SILENCE_MS,
        lookup: this.#addresses.lookup,
        signal,
      });
      const connectLimit = setTimeout(() => {
        if (request.socket?.connecting) request.destroy(new Error("the connection attempt has timed out"));
      }, CONNECT_TIMEOUT_MS);
      request.on("socket", (socket) => this.#addresses.watch(socket));
      request.on("close", () => clearTimeout(connectLimit));
      let answered = false;
      request.on("response", (response) => {
        answered = true;
        resolve(response);
      });
      request.on("timeout", () => request.destroy(new Error("the instance is silent")));
      request.on("error", (error: NodeJS.ErrnoException) => {
        const closedWhileIdle = request.reusedSocket && !answered && error.code === "ECONNRESET";
        const untrusted = request.socket instanceof TLSSocket && request.socket.authorizationError;
        if (closedWhileIdle) resolve(this.#send(read, mediaType));
        else reject(signal?.aborted || untrusted ? error : new ConnectionError(error));
      });
      request.end(body);
    });
  }
}

async function* chunksOf(response: IncomingMessage): AsyncGenerator<string> {
  try {
    yield* response.setEncoding("utf8") as AsyncIterable<string>;
  } catch (error) {
    throw new ConnectionError(error);
  }
}

async function textOf(response: IncomingMessage): Promise<string> {
  let text = "";
  for await (const chunk of chunksOf(response)) {
    text += chunk;
    checkLength(text.length);
  }
  return text;
}

async function* linesOf(response: IncomingMessage): AsyncGenerator<string> {
  let unfinished = "";
  for await (const chunk of chunksOf(response)) {
    const lines = chunk.split("\n");
    lines[0] = unfinished + lines[0];
    unfinished = lines.pop() ?? "";
    checkLength(unfinished.length);
    yield* lines;
  }
}

function checkLength(length: number): void {
  if (length > MAX_LENGTH) {
    throw new RangeError("the rows of one checkpoint exceed 256 MiB; use a narrower filter");
  }
}

function refusal(status: number, text: string): ViewError {
  const unexpected = `unexpected response ${status}; is the url the http.listen of a job?`;
  try {
    const { reason, error } = JSON.parse(text) as { reason?: string; error?: string };
    return new ViewError(status, reason ?? "", error ?? unexpected);
  } catch {
    return new ViewError(status, "", unexpected);
  }
}
