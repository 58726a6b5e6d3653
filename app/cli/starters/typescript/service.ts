// Adds up each customer's orders, and closes the total after a minute without one.

import { App, Reject } from "./weir-sdk/index.js";

interface Order {
  cents: number;
}

const app = new App();

// The type parameters are the event and the state.
app.call<Order, number>("/totals", (ctx, event) => {
  if (event.timer === "idle") {
    ctx.emit({ total: ctx.state, closed: true });
    ctx.state = null;
    return;
  }
  if (event.value === null || !Number.isInteger(event.value.cents)) {
    throw new Reject("cents must be an integer");
  }
  ctx.state = (ctx.state ?? 0) + event.value.cents;
  ctx.emit({ total: ctx.state });
  ctx.setTimer("idle", ctx.now + 60_000);
});

await app.serve({ port: Number(process.env.SERVICE_PORT ?? 8080) });
