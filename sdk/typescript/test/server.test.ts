// The life of the built-in server, on a Unix socket.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { Agent } from "node:http";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { test, type TestContext } from "node:test";

import { App } from "weir-sdk";

import { callOf, post } from "./client.js";

const SERVICE = `
import { text } from "node:stream/consumers";
import { App } from "weir-sdk";
setInterval(() => {}, 1000); // like an open database pool
const wait = async (ctx) => { console.error("called"); ctx.emit(await text(process.stdin)); };
await new App().call("/f", wait).serve({ socket: process.argv[1] });
`;

async function start(t: TestContext) {
  const directory = mkdtempSync(`${tmpdir()}/weir-`);
  const socketPath = `${directory}/s`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", SERVICE, socketPath]);
  t.after(() => {
    child.kill("SIGKILL");
    rmSync(directory, { recursive: true });
  });
  const lines = createInterface(child.stderr)[Symbol.asyncIterator]();
  assert.equal((await lines.next()).value, `listening on ${socketPath}`);
  return { child, lines, socketPath, exited: once(child, "exit") };
}

await test("SIGTERM closes idle connections and finishes calls", async (t) => {
  const { child, lines, socketPath, exited } = await start(t);
  const agent = new Agent({ keepAlive: true });
  await post("http://service/f", callOf(), { socketPath, agent });
  const busy = post("http://service/f", callOf([1]), { socketPath });
  assert.equal((await lines.next()).value, "called");
  const [idle] = Object.values(agent.freeSockets).flat();
  assert.ok(idle);
  child.kill("SIGTERM");
  await once(idle, "close");
  child.stdin.end("done");
  assert.match((await busy).body, /"value":"done"/);
  assert.deepEqual(await exited, [0, null]);
  assert.ok(!existsSync(socketPath));
});

await test("only the socket of a dead process is replaced", async (t) => {
  const { child, socketPath: socket, exited } = await start(t);
  await assert.rejects(new App().serve({ socket }), /EADDRINUSE/);
  child.kill("SIGKILL");
  await exited;
  await (await new App().serve({ socket })).close();
});
