// How the client of a view chooses among instances. The resolver and the clock are fakes.

import assert from "node:assert/strict";
import dns from "node:dns";
import { once } from "node:events";
import { createServer } from "node:http";
import { syncBuiltinESMExports } from "node:module";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";

import { View } from "weir-sdk";

const REPLY = JSON.stringify({ checkpoint: 1, epoch: "e", age_ms: 0, behind: true, rows: [null] });

/** Starts an instance that is behind. Each request needs a new connection, and fails unless answers is true. */
async function instance(t: TestContext, host: string, port = 0, answers = () => true) {
  const state = { port, requests: 0 };
  const server = createServer((request, response) => {
    state.requests++;
    if (!answers()) return void request.socket.destroy();
    response.writeHead(200, { "Content-Type": "application/json", Connection: "close" }).end(REPLY);
  });
  await once(server.listen(port, host), "listening");
  t.after(() => server.close());
  state.port = (server.address() as AddressInfo).port;
  return state;
}

function fakeClock(t: TestContext) {
  const clock = { now: 0 };
  t.mock.method(performance, "now", () => clock.now);
  return clock;
}

/** Reads often enough to draw each address. */
async function readOften(view: View) {
  for (let i = 0; i < 40; i++) await view.get(1);
}

// Only Linux has several loopback addresses by default.
await test("an address that was down goes last for a while", { skip: process.platform !== "linux" }, async (t) => {
  const found = () => ["127.0.0.2", "127.0.0.3"].map((address) => ({ address, family: 4 }));
  const { port } = await instance(t, "127.0.0.2");
  const { lookup } = dns;
  const fake = t.mock.method(dns, "lookup", (host: string, options: object, done: (...result: unknown[]) => void) => {
    if (host === "job.test") setImmediate(done, null, found());
    else lookup(host, options, done);
  });
  syncBuiltinESMExports();
  t.after(() => {
    fake.mock.restore();
    syncBuiltinESMExports();
  });
  const [clock, view] = [fakeClock(t), new View("v", { url: `http://job.test:${port}` })];
  await readOften(view);

  const back = await instance(t, "127.0.0.3", port);
  await readOften(view);
  assert.equal(back.requests, 0);
  clock.now += 5000;
  await readOften(view);
  assert.ok(back.requests > 0);
});

await test("an instance that is behind is not left for a silent one", async (t) => {
  const clock = fakeClock(t);
  const silent = await instance(t, "127.0.0.1", 0, () => {
    clock.now += 2000;
    return false;
  });
  const all = [silent, await instance(t, "127.0.0.1"), await instance(t, "127.0.0.1")];
  const view = new View("v", { url: all.map(({ port }) => `http://127.0.0.1:${port}`).join() });
  await readOften(view);
  assert.deepEqual(
    all.map(({ requests }) => requests),
    [1, 20, 20],
  );
  clock.now += 30_000;
  await readOften(view);
  assert.equal(silent.requests, 2);
});
