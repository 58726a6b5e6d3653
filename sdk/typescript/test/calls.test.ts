// The recorded calls and the HTTP rules, on the built-in server and on Express.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import type { RequestOptions } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";

import express, { type RequestHandler } from "express";

import { callOf, post } from "./client.js";
import { reference } from "./reference.js";

interface Case {
  name: string;
  path?: string;
  request?: unknown;
  body?: string;
  status?: number;
  reply?: unknown;
  error?: string;
}

// The tests hold a long integer as a string with a mark, so that they do not rely on the SDK's JSON.
const parse = (text: string): unknown => JSON.parse(text.replace(/(?<=\w": ?)-?\d{16,}/g, '"#$&"'));
const stringify = (value: unknown): string => JSON.stringify(value).replace(/"#(-?\d+)"/g, "$1");

const directory = new URL("../../../protocol/calls/", import.meta.url);
const cases = readdirSync(directory)
  .filter((name) => name.endsWith(".json"))
  .flatMap((name) => parse(readFileSync(new URL(name, directory), "utf8")) as Case[]);
const app = reference({ token: "secret", maxRequestBytes: 1 << 16, log: () => undefined });

async function check(url: string, c: Case): Promise<void> {
  const { status, body } = await post(url + (c.path ?? "/call"), c.body ?? stringify(c.request));
  assert.equal(status, c.status ?? 200, body);
  if (c.error) return assert.ok((parse(body) as { error: string }).error.includes(c.error), body);
  const reply = parse(body) as { keys: { reject?: { error?: string; unexpected?: boolean }[] }[] };
  for (const rejection of reply.keys
    .flatMap((entry) => entry.reject ?? [])
    .filter((r) => r.unexpected)) {
    assert.ok(rejection.error);
    delete rejection.error;
  }
  assert.deepEqual(reply, c.reply);
}

async function checkAll(t: TestContext, url: string, selected: Case[]): Promise<void> {
  assert.ok(selected.length > 0);
  for (const prefix of ["/plain", "/async"]) {
    for (const c of selected) await t.test(`${prefix}: ${c.name}`, () => check(url + prefix, c));
  }
}

async function checkStatuses(url: string): Promise<void> {
  const probe = callOf();
  const long = probe + " ".repeat(4 << 20);
  const requests: [number, string, string | Buffer, RequestOptions?][] = [
    [200, "/plain/call?a=b", probe],
    [400, "/plain/call", Buffer.from('{"version":1,"keys":[],"x":"\xff"}', "latin1")],
    [401, "/plain/call", probe, { headers: { authorization: "Bearer secre" } }],
    [401, "/plain/call", probe, { headers: { authorization: "Digest secret" } }],
    [404, "/other", probe],
    [405, "/plain/call", "", { method: "GET" }],
    [413, "/plain/call", long],
    [413, "/plain/call", long, { headers: { "transfer-encoding": "chunked" } }],
    [415, "/plain/call", long, { headers: { "content-type": "application/x-protobuf" } }],
  ];
  for (const [want, path, body, options] of requests) {
    assert.equal((await post(url + path, body, options)).status, want);
  }
}

/** Yields copies of a JSON value in which one part is replaced. */
function* mutations(value: unknown): Generator {
  yield* [null, true, -1, 0.5, `#${10n ** 30n}`, "", "\ud800", [], [null], {}, { a: 1 }];
  if (typeof value !== "object" || value === null) return;
  for (const [name, part] of Object.entries(value)) {
    for (const m of mutations(part)) yield Array.isArray(value) ? [m] : { ...value, [name]: m };
  }
}

async function startExpress(t: TestContext, ...before: RequestHandler[]): Promise<string> {
  const api = express().use("/weir", ...before, app.handler);
  api.post("/weir/own", (_, response) => void response.send("own"));
  const server = api.listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/weir`;
}

await test("the built-in server", async (t) => {
  const service = await app.serve({ port: 0 });
  t.after(() => service.close());
  assert.match(service.address, /^http:\/\/127\.0\.0\.1:/);
  await checkAll(t, service.address, cases);
  await checkStatuses(service.address);
  await t.test("each part of a request may have any type", async () => {
    const statuses = new Set<number | undefined>();
    for (const request of mutations(cases.find((c) => c.name === "every field at once")?.request)) {
      statuses.add((await post(`${service.address}/plain/call`, stringify(request))).status);
    }
    assert.deepEqual(statuses, new Set([200, 400]));
  });
});

await test("Express", async (t) => {
  const url = await startExpress(t);
  await checkAll(t, url, cases);
  await checkStatuses(url);
  assert.equal((await post(`${url}/own`, "")).body, "own");
});

await test("Express after express.raw", async (t) => {
  await checkAll(
    t,
    await startExpress(t, express.raw({ type: "*/*" })),
    cases.filter((c) => c.body !== ""),
  );
});

await test("Express after express.json, which rounds long integers", async (t) => {
  const refused = { status: 500, error: "mount Weir's handler before it" };
  const selected = cases
    .filter((c) => c.body === undefined)
    .map((c) => (/\d{16}/.test(stringify(c.request)) ? { ...c, ...refused } : c));
  await checkAll(t, await startExpress(t, express.json()), selected);
});
