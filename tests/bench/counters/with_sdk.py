"""A keyed count with Weir's SDK. Usage: with_sdk.py PORT."""

import sys

from weir_sdk import App, Context, Event

app = App()


@app.call("/count")
def count(ctx: Context[int], _event: Event[object]) -> None:
    total = (ctx.state or 0) + 1
    ctx.state = total
    ctx.emit({"count": total})


app.serve(port=int(sys.argv[1]))
