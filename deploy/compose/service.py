"""Totals the page views of each user. Usage: service.py HOST:PORT."""

import sys
from typing import TypedDict

from weir_sdk import App, Context, Event, Reject


class View(TypedDict):
    id: str
    latency_ms: int


class Total(TypedDict):
    views: int
    time: int


app = App()


@app.call("/totals")
def totals(ctx: Context[Total], event: Event[View]) -> None:
    view = event.value
    if view is None:
        raise Reject("a page view needs a value")
    before = ctx.state or {"views": 0, "time": 0}
    total: Total = {"views": before["views"] + 1, "time": before["time"] + view["latency_ms"]}
    ctx.state = total
    ctx.emit({**total, "last": view["id"]})


if __name__ == "__main__":
    host, _, port = sys.argv[1].rpartition(":")
    app.serve(host=host, port=int(port))
