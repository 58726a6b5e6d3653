"""The functions of main.go, as a service. Usage: service.py PORT."""

import sys

from weir_sdk import App, Context, Event

app = App()


@app.scalar_function("/lowered")
def lowered(text: str) -> str:
    return text.lower()


@app.call("/numbered")
def numbered(ctx: Context[int], _event: Event[object]) -> None:
    ctx.state = (ctx.state or 0) + 1
    ctx.emit({"n": ctx.state})


app.serve(port=int(sys.argv[1]))
