// The built-in server.

import { once } from "node:events";
import { lstatSync, unlinkSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { type AddressInfo, connect } from "node:net";

const IDLE_MS = 600_000;
const SHUTDOWN_MS = 20_000;
const SIGNALS = ["SIGTERM", "SIGINT"] as const;

/** Where the built-in server listens. */
export interface ServeOptions {
  /** The default is 127.0.0.1. */
  host?: string;
  /** The default is 8080, and 0 selects a free port. */
  port?: number;
  /** The path of a Unix socket, instead of host and port. */
  socket?: string;
}

/** A running server. */
export interface Service {
  /** The URL without a path, or the path of the Unix socket. */
  readonly address: string;
  /** Refuses new connections, closes the idle ones, and gives calls 20 seconds to finish. */
  close(): Promise<void>;
}

export async function serve(listener: RequestListener, options: ServeOptions): Promise<Service> {
  const server = createServer({ noDelay: true, keepAliveTimeout: IDLE_MS }, (request, response) => {
    response.on("close", () => {
      if (!server.listening) server.closeIdleConnections();
    });
    listener(request, response);
  });
  const address = await listen(server, options);
  const close = async (): Promise<void> => {
    for (const signal of SIGNALS) process.off(signal, stop);
    const deadline = setTimeout(() => server.closeAllConnections(), SHUTDOWN_MS);
    await new Promise((resolve) => server.close(resolve));
    clearTimeout(deadline);
  };
  // Without other listeners the signal would have ended the process, even one with open pools.
  const stop = (signal: NodeJS.Signals): void => {
    const alone = process.listenerCount(signal) === 1;
    void close().then(() => alone && process.exit());
  };
  for (const signal of SIGNALS) process.prependListener(signal, stop);
  console.error(`listening on ${address}`);
  return { address, close };
}

async function listen(
  server: Server,
  { host = "127.0.0.1", port = 8080, socket }: ServeOptions,
): Promise<string> {
  if (socket !== undefined) await removeStale(socket);
  await once(server.listen(socket === undefined ? { host, port } : { path: socket }), "listening");
  return (
    socket ??
    `http://${host.includes(":") ? `[${host}]` : host}:${(server.address() as AddressInfo).port}`
  );
}

/** Removes the socket file of a killed process. Any other file stays, and listening fails. */
async function removeStale(path: string): Promise<void> {
  if (!lstatSync(path, { throwIfNoEntry: false })?.isSocket()) return;
  const probe = connect(path);
  try {
    await once(probe, "connect");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ECONNREFUSED") unlinkSync(path);
  } finally {
    probe.destroy();
  }
}
