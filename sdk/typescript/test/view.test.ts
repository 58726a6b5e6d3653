// The client of a view, against the exchanges that all clients share.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";

import { View, ViewError, type ViewOptions } from "weir-sdk";

interface Exchange {
  query: string;
  body: string;
  status: number;
  type: string;
  reply: string[];
}

type Script = "get" | "pages" | "follow" | "failover" | "behind" | "second";

const file = new URL("../../../protocol/view-exchanges.json", import.meta.url);
const scripts = JSON.parse(readFileSync(file, "utf8")) as Record<Script, Exchange[]>;
const HANGS_UP = 0;
const BIG = 9007199254740993n;
const WAIT = { after: { topic: "orders", partition: 2, offset: 1041 }, timeoutMs: 500 };

const sorted = (query?: string) => [...new URLSearchParams(query)].sort();
const at = (checkpoint: number) => ({ checkpoint, ageMs: 300, incomplete: undefined });

async function serve(t: TestContext, script: Exchange[], options: ViewOptions = {}, before = "") {
  return new View("a/b", { url: before + (await listen(t, script)), token: "secret", ...options });
}

async function listen(t: TestContext, script: Exchange[]) {
  const requests: unknown[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      const { status, type, reply } = script[requests.length]!;
      const [path, query] = request.url!.split("?");
      requests.push([path, request.headers.authorization, sorted(query), body]);
      if (status === HANGS_UP) return void request.socket.destroy();
      response.writeHead(status, { "Content-Type": type });
      for (const byte of Buffer.from(reply.join(""))) response.write(Buffer.of(byte));
      response.end();
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close();
    const expected = script.map((e) => ["/api/v1/views/a%2Fb", "Bearer secret", sorted(e.query), e.body]);
    assert.deepEqual(requests, expected);
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

await test("get", async (t) => {
  const view = await serve(t, scripts.get, { convert: { total: "decimal" } });
  const row = { n: BIG, total: "12345678901234567890.10" };
  assert.deepEqual(await view.get("a/..", WAIT), { ...at(41), incomplete: "a window", row });
  assert.deepEqual(await view.get(["", BIG], { minCheckpoint: 7 }), { ...at(7), row: null });
  await assert.rejects(view.get("a"), ViewError);
});

await test("a decimal is not rounded", async (t) => {
  const view = await serve(t, scripts.get.slice(0, 1));
  await assert.rejects(view.get("a/..", WAIT), /too many digits/);
});

await test("failover", async (t) => {
  const broken = createServer((request) => request.socket.destroy());
  await once(broken.listen(0, "127.0.0.1"), "listening");
  t.after(() => broken.close());
  const view = await serve(t, scripts.failover, {}, `http://localhost:${(broken.address() as AddressInfo).port}, `);
  assert.deepEqual(await view.get("a"), { ...at(7), row: null });
  await assert.rejects(view.get("a"), { reason: "timeout" });
});

await test("a client leaves an instance that is behind", async (t) => {
  const view = await serve(t, scripts.second, { log: () => undefined }, `${await listen(t, scripts.behind)},`);
  assert.deepEqual(await view.get("a"), { ...at(7), row: null });
  const updates = view.follow();
  assert.equal((await updates.next()).value?.resume, "r1");
  assert.equal((await updates.next()).value?.resume, "r2");
  await updates.return();
});

await test("pages", async (t) => {
  const view = await serve(t, scripts.pages);
  const pages = view.pages({ order: "a& b", "n.gte": 5 }, { limit: 2, descending: true });
  assert.deepEqual((await pages.next()).value, { ...at(41), rows: [], next: "p2" });
  assert.deepEqual((await pages.next()).value, { ...at(42), rows: [{ n: 5 }], next: undefined });
  assert.ok((await pages.next()).done);
  await assert.rejects(view.list({ customer: undefined as never }), /a single value/);
  await assert.rejects(view.list({ customer: ["ann", "bob"] as never }), /a single value/);
});

await test("a read is repeated if its idle connection was closed", async (t) => {
  const [first, second] = scripts.pages as [Exchange, Exchange];
  const view = await serve(t, [first, { ...second, status: HANGS_UP }, second]);
  const pages = view.pages({ order: "a& b", "n.gte": 5 }, { limit: 2, descending: true });
  await pages.next();
  await setImmediate(); // the agent takes the connection back
  assert.deepEqual((await pages.next()).value?.rows, [{ n: 5 }]);
});

await test("follow", async (t) => {
  const log = t.mock.fn();
  const updates = (await serve(t, scripts.follow, { log })).follow({ paid: true });
  const first = [
    { key: ["a"], row: { n: 1 } },
    { key: ["é"], row: { n: 2 } },
  ];
  for (const expected of [
    { ...at(7), reset: true, changes: first, resume: "r1" },
    { ...at(8), reset: false, changes: [{ key: ["a"], row: null }], resume: "r2" },
    { ...at(9), reset: true, changes: [], resume: "r3" },
  ]) {
    assert.deepEqual((await updates.next()).value, expected);
  }
  await assert.rejects(updates.next(), { status: 401, reason: "unauthorized" });
  assert.equal(log.mock.callCount(), 3);
});

await test("a signal ends follow", async (t) => {
  const updates = (await serve(t, [])).follow({}, { signal: AbortSignal.abort() });
  await assert.rejects(updates.next(), { name: "AbortError" });
});
