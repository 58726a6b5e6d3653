import { once } from "node:events";
import { type IncomingMessage, request, type RequestOptions } from "node:http";
import { text } from "node:stream/consumers";

/** Posts JSON. An option replaces the default of the same name. */
export async function post(url: string, body: string | Buffer, options: RequestOptions = {}) {
  const headers = {
    "content-type": "application/json; charset=utf-8",
    authorization: "Bearer secret",
  };
  const sent = request(url, {
    method: "POST",
    ...options,
    headers: { ...headers, ...options.headers },
  });
  // A refusal can arrive during the upload, which would then fail when the test closes its server.
  const [responded] = await Promise.all([once(sent, "response"), once(sent.end(body), "finish")]);
  const [response] = responded as [IncomingMessage];
  return { status: response.statusCode, body: await text(response) };
}

/** Returns a call with one entry for each list of JSON texts. */
export function callOf(...keys: (string | number)[][]): string {
  const entries = keys.map((values, i) => {
    const events = values.map((value) => `{"id":"t/0/1","time":1,"value":${value}}`);
    return `{"key":"${i}","state":null,"events":[${events.join()}]}`;
  });
  return `{"version":1,"now":1,"keys":[${entries.join()}]}`;
}
