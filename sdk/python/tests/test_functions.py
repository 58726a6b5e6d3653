"""The behavior that is particular to Python, and so not in the recorded calls."""

import asyncio
import io
import json
import sys
import unittest
from datetime import UTC, datetime
from decimal import Decimal

from weir_sdk import App


def post(app, *keys):
    """Send one entry for each list of JSON texts, and return the text of the reply."""
    entries = [",".join(f'{{"id":"t/0/1","time":1,"value":{v}}}' for v in vs) for vs in keys]
    entries = [f'{{"key":"{i}","state":null,"events":[{e}]}}' for i, e in enumerate(entries)]
    body = f'{{"version":1,"now":1,"keys":[{",".join(entries)}]}}'.encode()
    environ = {
        "REQUEST_METHOD": "POST",
        "PATH_INFO": "/f",
        "CONTENT_TYPE": "application/json",
        "CONTENT_LENGTH": str(len(body)),
        "wsgi.input": io.BytesIO(body),
    }
    return b"".join(app.wsgi(environ, lambda *_: None)).decode()


def run(function, *keys, **options):
    app = App()
    app.call("/f", **options)(function)
    return post(app, *keys)


class TestFunctions(unittest.TestCase):
    def failure(self, function, *values, **options):
        with self.assertLogs("weir_sdk", "ERROR") as logs:
            [entry] = json.loads(run(function, values or [1], **options))["keys"]
        self.assertIn("t/0/1", logs.output[0])
        self.assertEqual(list(entry), ["reject"])
        return entry["reject"][0]["error"]

    def test_decimals_keep_their_digits(self):
        def add(ctx, event):
            ctx.state = (ctx.state or 0) + event.value
            ctx.emit({1: (ctx.state,)})

        reply = run(add, ["0.10", "12345678901234567890.20"], decimals=True)
        self.assertIn('"state":12345678901234567890.30,', reply)
        self.assertIn('"value":{"1":[0.10]}', reply)

    def test_a_decimal_is_never_stored_as_a_float(self):
        def store(ctx, event):
            ctx.state = Decimal(event.value)

        self.assertIn("decimals=True", self.failure(store, '"0.1"'))
        self.assertIn("no JSON form", self.failure(store, '"NaN"', decimals=True))

    def test_an_integer_that_python_cannot_print_fails_only_its_event(self):
        def store(ctx, event):
            ctx.state = 10**5000

        self.assertIn("digits", self.failure(store))

    def test_the_next_event_of_a_call_reads_state_as_the_next_call_would(self):
        seen = []

        def store(ctx, event):
            seen.append(ctx.state)
            ctx.state = {1: (2,)}

        run(store, [1, 2])
        self.assertEqual(seen, [None, {"1": [2]}])

    def test_a_returned_value_is_not_lost_silently(self):
        self.assertIn("ctx.emit", self.failure(lambda ctx, event: {"total": 1}))

    def test_sys_exit_fails_only_its_event(self):
        async def leave(ctx, event):
            sys.exit(1)

        self.assertIn("SystemExit", self.failure(leave, 1, 2))

    def test_a_context_ends_with_its_event(self):
        contexts = []
        run(lambda ctx, event: contexts.append(ctx), [1])
        [ctx] = contexts
        self.assertRaisesRegex(RuntimeError, "has returned", ctx.emit, 1)
        self.assertRaisesRegex(RuntimeError, "has returned", ctx.set_timer, "a", 1)
        self.assertRaisesRegex(RuntimeError, "has returned", setattr, ctx, "state", 1)

    def test_a_timer_takes_a_datetime_with_a_zone(self):
        at = datetime(2026, 1, 1, 0, 0, 0, 1999, UTC)
        self.assertIn('"a":1767225600001', run(lambda ctx, _: ctx.set_timer("a", at), [1]))
        naive = at.replace(tzinfo=None)
        self.assertIn("time zone", self.failure(lambda ctx, _: ctx.set_timer("a", naive)))

    def test_async_keys_overlap_up_to_the_bound(self):
        running, counts = set(), []

        async def lookup(ctx, event):
            self.assertNotIn(event.key, running)
            running.add(event.key)
            counts.append(len(running))
            for _ in range(10 - int(event.key)):  # so that later keys finish first
                await asyncio.sleep(0)
            running.remove(event.key)
            ctx.emit(event.value)

        keys = [[i, i + 100] for i in range(10)]
        reply = json.loads(run(lookup, *keys, concurrency=3))
        self.assertEqual([[r["value"] for r in e["emit"]] for e in reply["keys"]], keys)
        self.assertEqual(max(counts), 3)

    def test_deliver_keeps_the_order_and_stops_at_an_exception(self):
        app, seen = App(), []

        @app.deliver("/f")
        async def receive(event):
            for _ in range(5 - event.value):
                await asyncio.sleep(0)
            seen.append(6 // (3 - event.value))

        with self.assertLogs("weir_sdk", "ERROR"):
            self.assertIn("ZeroDivisionError", post(app, [1], [2], [3], [4]))
        self.assertEqual(seen, [3, 6])

    def test_mistakes_in_the_setup_are_refused(self):
        def generator(ctx, event):
            yield 1

        app = App()
        app.call("/f")(print)
        self.assertRaisesRegex(ValueError, "already", app.deliver("/f"), print)
        self.assertRaisesRegex(ValueError, "needs a path", app.call, print)
        self.assertRaisesRegex(ValueError, "concurrency", app.call, "/g", concurrency=0)
        self.assertRaisesRegex(TypeError, "yield", app.call("/g"), generator)
        self.assertRaisesRegex(ValueError, "token", App, token="")
