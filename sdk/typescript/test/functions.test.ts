// The behavior that is particular to JavaScript, and so not in the recorded calls.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate, setTimeout } from "node:timers/promises";

import { App, type CallFunction, type CallOptions, type Context, Retry } from "weir-sdk";

import { callOf, post } from "./client.js";

async function send(app: App, body: string): Promise<string> {
  const service = await app.serve({ port: 0 });
  return (await post(`${service.address}/f`, body).finally(() => service.close())).body;
}

function run<E, S>(
  fn: CallFunction<E, S>,
  body = callOf([1]),
  options?: CallOptions,
): Promise<string> {
  return send(new App().call("/f", fn, options), body);
}

await test("a value that JSON would change fails its event and is logged", async () => {
  const values = [
    2 ** 53,
    undefined,
    [undefined],
    new Array(1),
    new Map(),
    new Date(NaN),
    () => 1,
    Promise.resolve(),
  ];
  const logged: string[] = [];
  const app = new App({ log: (message) => logged.push(message) });
  app.call<number>("/f", (ctx, event) => ctx.emit(values[event.value ?? 0]));
  assert.doesNotMatch(await send(app, callOf([...values.keys()])), /"emit"/);
  assert.deepEqual(
    logged,
    Array<string>(values.length).fill("the function failed on the record t/0/1"),
  );
});

await test("only integers beyond the safe range are bigints", async () => {
  const seen: unknown[] = [];
  const text =
    '[9007199254740991, 9007199254740992,-9007199254740993,1234567890123456.5,1e300,"\\":9007199254740993"]';
  await run((_, event) => void seen.push(event.value), callOf([text]));
  assert.deepEqual(seen, [
    [2 ** 53 - 1, 2n ** 53n, -(2n ** 53n) - 1n, 1234567890123456.5, 1e300, '":9007199254740993'],
  ]);
});

await test("a runtime that hides the digits of a number rounds no integer", async (t) => {
  const parse = JSON.parse.bind(JSON);
  t.mock.method(JSON, "parse", (text: string, revive?: (key: string, value: unknown) => unknown) =>
    parse(text, revive && ((key: string, value: unknown) => revive(key, value))) as unknown,
  );
  const seen: unknown[] = [];
  const answer = await run((_, event) => void seen.push(event.value), callOf(["9007199254740993"]));
  assert.deepEqual(seen, []);
  assert.match(answer, /needs Node.js 26/);
});

await test("random values pass through unchanged", async () => {
  let seed = 1;
  const random = (n: number): number => (seed = (seed * 48271) % 2147483647) % n;
  const times = (n: number, part: (i: number) => string): string[] =>
    Array.from({ length: random(n) }, (_, i) => part(i));
  const integer = (): string =>
    ["", "-"][random(2)] + "1" + times(30, () => String(random(10))).join("");
  const string = (): string =>
    JSON.stringify(
      times(6, () => ['"', "\\", ":", ",", "[", "é"][random(7)] ?? integer()).join(""),
    );
  const array = (): string => `[${times(4, value).join()}]`;
  const object = (): string =>
    `{${times(4, (i) => `"k${i}${string().slice(1)}:${value()}`).join()}}`;
  const value = (): string => ([string, array, object][random(5)] ?? integer)();
  const values = Array.from({ length: 1000 }, value);
  const reply = await run((ctx, event) => ctx.emit(event.value), callOf(values));
  assert.equal(
    reply,
    `{"keys":[{"emit":[${values.map((v, i) => `{"value":${v},"of":${i}}`).join()}]}]}`,
  );
});

await test("the next event of a call reads state as the next call would", async () => {
  const seen: unknown[] = [];
  const store = (ctx: Context): void => {
    seen.push(ctx.state);
    ctx.state = { at: new Date(0), n: 5n, gone: undefined };
    ctx.setTimer("a", new Date(7));
  };
  assert.match(await run(store, callOf([1, 2])), /"timers":{"a":7}/);
  assert.deepEqual(seen, [null, { at: "1970-01-01T00:00:00.000Z", n: 5 }]);
});

await test("a context ends with its event", async () => {
  const contexts: Context[] = [];
  await run((ctx: Context) => void contexts.push(ctx));
  const [ctx] = contexts;
  assert.ok(ctx);
  assert.throws(() => ctx.emit(1), /has returned/);
  assert.throws(() => ctx.setTimer("a", 1), /has returned/);
  assert.throws(() => (ctx.state = 1), /has returned/);
});

await test("after Retry no event starts, and the answer waits for those that run", async () => {
  const finished: unknown[] = [];
  const lookup: CallFunction = async (_, event) => {
    if (event.value === 1) throw new Retry("card 4242");
    await setTimeout(20);
    finished.push(event.value);
  };
  const app = new App({ log: () => undefined }).call("/f", lookup, { concurrency: 2 });
  const reply = await send(app, callOf([2, 3], [1], [4]));
  assert.equal(reply, '{"error":"the function asked for a retry of the record t/0/1"}');
  assert.deepEqual(finished, [2]);
});

await test("async keys overlap up to the bound", async () => {
  const running = new Set<unknown>();
  let most = 0;
  const lookup: CallFunction = async (ctx, event) => {
    assert.ok(!running.has(event.key));
    most = Math.max(most, running.add(event.key).size);
    for (let i = Number(event.key); i < 10; i++) await setImmediate(); // so that later keys finish first
    running.delete(event.key);
    ctx.emit(event.value);
  };
  const keys = Array.from({ length: 10 }, (_, i) => [i, i + 100]);
  const reply = await run(lookup, callOf(...keys), { concurrency: 3 });
  const entries = keys.map((values) => ({ emit: values.map((value, of) => ({ value, of })) }));
  assert.deepEqual(JSON.parse(reply), { keys: entries });
  assert.equal(most, 3);
});

await test("deliver keeps the order and stops at an exception", async () => {
  const seen: unknown[] = [];
  const app = new App({ log: () => seen.push("logged") }).deliver<number>(
    "/f",
    async ({ value }) => {
      for (let i = value ?? 0; i < 5; i++) await setImmediate();
      assert.notEqual(value, 3);
      seen.push(value);
    },
  );
  assert.match(await send(app, callOf([1], [2], [3], [4])), /failed on the record/);
  assert.deepEqual(seen, [1, 2, "logged"]);
});

await test("mistakes in the setup are refused", () => {
  const nothing = (): void => undefined;
  const app = new App().call("/f", nothing);
  assert.throws(() => app.deliver("/f", nothing), /already/);
  assert.throws(() => app.call("g", nothing), /slash/);
  assert.throws(() => app.call("/g", nothing, { concurrency: 0 }), /concurrency/);
  assert.throws(
    () =>
      app.deliver("/g", function* () {
        yield 1;
      }),
    /yield/,
  );
  assert.throws(() => new App({ token: undefined }), /token/);
});

await test("the functions of a SQL script get their arguments, and return or yield", async () => {
  const values = async (app: App): Promise<unknown[][]> => {
    const body = await send(app, callOf(['{"n":2}']));
    const reply = JSON.parse(body) as { keys: { emit: { value: unknown }[] }[] };
    return reply.keys.map((entry) => entry.emit.map((result) => result.value));
  };
  const twice = ({ n }: { n: number }): Promise<number> => Promise.resolve(2 * n);
  function* rows({ n }: { n: number }): Iterable<object> {
    for (let i = 0; i < n; i++) yield { i };
  }

  assert.deepEqual(await values(new App().scalarFunction("/f", twice)), [[4]]);
  assert.deepEqual(await values(new App().scalarFunction("/f", () => undefined)), [[null]]);
  assert.deepEqual(await values(new App().tableFunction("/f", rows)), [[{ i: 0 }, { i: 1 }]]);
});

await test("a function of a SQL script gets the conversions that it asks for", async () => {
  const body = callOf([
    '{"price":1234.567890123456789010,"rate":[0.50],"data":"/wA=",' +
      '"row":{"times":["2026-03-01T10:00:00.5","2026-03-01",null],"n":9007199254740993}}',
  ]);
  let got: unknown;
  const echo = (args: unknown): unknown => (got = args);

  const args = { price: "decimal", data: "bytes", row: { times: ["date"] } } as const;
  const reply = await send(new App().scalarFunction("/f", echo, { args }), body);
  assert.deepEqual(got, {
    price: "1234.567890123456789010",
    rate: [0.5],
    data: Buffer.from([255, 0]),
    row: {
      times: [new Date("2026-03-01T10:00:00.500Z"), new Date("2026-03-01T00:00:00Z"), null],
      n: 9007199254740993n,
    },
  });
  assert.match(reply, /"data":"\/wA=","row":\{"times":\["2026-03-01T10:00:00.500Z"/);

  assert.match(await send(new App().scalarFunction("/f", echo), body), /"price":1234.567890123457,/);
  const quiet = new App({ log: () => undefined });
  const mistaken = quiet.scalarFunction("/f", echo, { args: { price: "bytes" } });
  assert.match(await send(mistaken, body), /"reject"/);
});
