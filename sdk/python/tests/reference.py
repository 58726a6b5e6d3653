"""The reference handler of sdk/protocol/calls/README.md."""

import asyncio

from weir_sdk import App, Reject, Retry, RetryKey


def invalid(kind):
    cycle = []
    cycle.append(cycle)
    return {"nan": float("nan"), "set": {1}, "cycle": cycle}[kind]


def apply(ctx, operation):
    match operation:
        case ["set", value]:
            ctx.state = value
        case ["add", n]:
            ctx.state = (ctx.state or 0) + n
        case ["push", value]:
            ctx.state.append(value)
        case ["emit", value]:
            ctx.emit(value)
        case ["emit", value, options]:
            ctx.emit(value, **options)
        case ["emit_state"]:
            ctx.emit(ctx.state)
        case ["emit_binary_key", digits]:
            ctx.emit(1, key=bytes.fromhex(digits))
        case ["timer", name, at]:
            ctx.set_timer(name, at)
        case ["cancel", name]:
            ctx.cancel_timer(name)
        case ["reject", text]:
            raise Reject(text)
        case ["retry"]:
            raise Retry("the database is away")
        case ["retry_key", text]:
            raise RetryKey(text)
        case ["throw"]:
            raise RuntimeError("thrown")
        case ["emit_invalid", kind]:
            ctx.emit(invalid(kind))
        case ["set_invalid", kind]:
            ctx.state = invalid(kind)
        case ["set_text", n]:
            ctx.state = "é" * n
        case ["emit_texts", count, n]:
            for _ in range(count):
                ctx.emit("é" * n)
        case ["timers", n]:
            for i in range(n):
                ctx.set_timer(str(i), 5000)
        case _:
            raise Reject(f"unknown operation {operation}")


def describe(ctx, event):
    raw = isinstance(event.value, bytes)
    optional = {
        "id": event.id,
        "value": None if raw else event.value,
        "bytes": event.value.hex() if raw else None,
        "tombstone": event.tombstone or None,
        "tries": event.tries or None,
        "timer": event.timer,
        "headers": event.headers or None,
        "binary_headers": {k: v.hex() for k, v in event.binary_headers.items()} or None,
        "binary_key": event.key_bytes.hex() if event.key is None and event.key_bytes else None,
    }
    present = {name: value for name, value in optional.items() if value is not None}
    return {"key": event.key, "time": event.time, "now": ctx.now, **present}


def call(ctx, event):
    if event.timer == "throw":
        raise RuntimeError("thrown")
    if not isinstance(event.value, list):
        ctx.emit(describe(ctx, event))
        return
    for operation in event.value:
        apply(ctx, operation)


def deliver(event):
    if isinstance(event.value, dict) and event.value["checkpoint"] != event.checkpoint:
        raise RuntimeError("another checkpoint")
    if event.value == "reject":
        raise Reject("refused")
    if event.value == "retry":
        raise Retry("the database is away")
    if event.value == "throw":
        raise RuntimeError("thrown")


def as_async(function):
    async def wrapper(*args):
        await asyncio.sleep(0)
        function(*args)

    return wrapper


def reference(**options):
    """Return the handlers below /plain, /async and /decimals."""
    app = App(**options)
    for prefix, wrap in ("/plain", lambda f: f), ("/async", as_async), ("/decimals", lambda f: f):
        app.call(prefix + "/call", decimals=prefix == "/decimals")(wrap(call))
        app.deliver(prefix + "/deliver")(wrap(deliver))
    return app
