"""Adds up each customer's orders, and closes the total after a minute without one."""

import os
from typing import TypedDict

from weir_sdk import App, Context, Event, Reject


class Order(TypedDict):
    cents: int


app = App()


@app.call("/totals")
def totals(ctx: Context[int], event: Event[Order]) -> None:
    if event.timer == "idle":
        ctx.emit({"total": ctx.state, "closed": True})
        ctx.state = None
        return
    if event.value is None or type(event.value.get("cents")) is not int:
        raise Reject("cents must be an integer")
    ctx.state = (ctx.state or 0) + event.value["cents"]
    ctx.emit({"total": ctx.state})
    ctx.set_timer("idle", ctx.now + 60_000)


if __name__ == "__main__":
    app.serve(port=int(os.environ.get("SERVICE_PORT", "8080")))
