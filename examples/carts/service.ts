// Reports a cart that has items and no activity for 30 minutes of event time.

import { App, Reject } from "weir-sdk";

const ABANDONED_AFTER_MS = 30 * 60_000;

type Action = { type: "add" | "remove"; item: string } | { type: "checkout" };

const app = new App();

app.call<Action, string[], { items: string[] }>("/carts", (ctx, event) => {
  let items = ctx.state ?? [];
  if (event.kind === "timer") {
    ctx.emit({ items });
    ctx.state = null;
    return;
  }
  const action = event.value;
  if (action?.type === "checkout") items = [];
  else if (typeof action?.item !== "string") throw new Reject("expected a checkout or an item");
  else if (action.type === "add") items = [...new Set(items).add(action.item)];
  else if (action.type === "remove") items = items.filter((item) => item !== action.item);
  else throw new Reject("the type must be add, remove or checkout");

  if (items.length === 0) {
    ctx.state = null;
    ctx.cancelTimer("abandoned");
  } else {
    ctx.state = items;
    ctx.setTimer("abandoned", ctx.now + ABANDONED_AFTER_MS);
  }
});

await app.serve({ port: Number(process.env.SERVICE_PORT ?? 8080) });
