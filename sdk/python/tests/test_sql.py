"""The functions of a SQL script."""

import json
import unittest
from base64 import b64decode
from datetime import UTC, date, datetime, time
from decimal import Decimal
from functools import cache, wraps
from typing import TYPE_CHECKING, Annotated, TypedDict

from test_functions import post

from weir_sdk import App

if TYPE_CHECKING:
    from numbers import Real


def results(kind, function, arguments, **options):
    app = App()
    getattr(app, kind)("/f", **options)(function)
    [entry] = json.loads(post(app, [arguments]), parse_float=str)["keys"]
    return "rejected" if "reject" in entry else [r["value"] for r in entry.get("emit", [])]


class TestSQL(unittest.TestCase):
    def test_scalar(self):
        async def later(a, b):
            return a - b

        for function in (lambda a, b: a - b, later):
            got = results("scalar_function", function, '{"b":0.10,"a":0.30}', decimals=True)
            self.assertEqual(got, ["0.20"])
        self.assertEqual(results("scalar_function", lambda: None, "{}"), [None])

    def test_table(self):
        def rows(n):
            yield from ({"i": i} for i in range(n))

        async def later(n):
            for row in rows(n):
                yield row

        for function in (rows, later, lambda n: list(rows(n))):
            self.assertEqual(results("table_function", function, '{"n":2}'), [{"i": 0}, {"i": 1}])
        self.assertEqual(results("table_function", lambda: None, "{}"), [])
        self.assertRaises(TypeError, App().scalar_function("/f"), rows)

    def test_a_bad_row_rejects_all_rows(self):
        with self.assertLogs("weir_sdk", "ERROR"):
            self.assertEqual(results("table_function", lambda: [{}, (1, 2)], "{}"), "rejected")


class Line(TypedDict):
    price: Decimal
    weight: float
    parts: list[Line]


class TestTypes(unittest.TestCase):
    def test_an_argument_gets_the_type_of_its_annotation(self) -> None:
        digits = "1234.567890123456789012"
        for hint, text, want in [
            (Decimal, digits, Decimal(digits)),
            (Decimal, "7", Decimal(7)),
            (Decimal, "null", None),
            ("Decimal | None", "0.10", Decimal("0.10")),
            (Annotated[bytes, "raw"], '"/wA="', b"\xff\0"),
            (datetime, '"2026-03-01T10:00:00.5"', datetime(2026, 3, 1, 10, 0, 0, 500000)),
            (datetime, '"2026-03-01T10:00:00Z"', datetime(2026, 3, 1, 10, tzinfo=UTC)),
            (time, '"10:00:01.999999999"', time(10, 0, 1, 999999)),
            (time, '"10:00:01.25"', time(10, 0, 1, 250000)),
            (dict[str, list[date]], '{"a":["2026-03-01",null]}', {"a": [date(2026, 3, 1), None]}),
            (Line, '{"price":0.10,"weight":0.10}', {"price": Decimal("0.10"), "weight": 0.1}),
            (float, "0.10", 0.1),
            (str | bytes, '"/wA="', "/wA="),
            ("NotImported", "0.10", 0.1),
        ]:

            def show(x: object, other: object) -> str:
                return repr((x, other))

            show.__annotations__ = {"x": hint, "other": "any text"}
            got = results("scalar_function", show, f'{{"x":{text},"other":[0.50]}}')
            self.assertEqual(got, [repr((want, [0.5]))], hint)

    def test_an_annotation_may_name_what_only_a_type_checker_imports(self) -> None:
        def show(x: Decimal, other: Real) -> str:
            return repr((x, other))

        got = results("scalar_function", show, '{"x":0.10,"other":0.50}')
        self.assertEqual(got, [repr((Decimal("0.10"), 0.5))])

    def test_a_result_needs_no_annotation(self) -> None:
        row = {"a": [Decimal("0.350"), b"\xff\0"], "b": datetime(2026, 3, 1, 10), "c": time(9)}
        want = {"a": ["0.350", "/wA="], "b": "2026-03-01T10:00:00", "c": "09:00:00"}
        self.assertEqual(results("table_function", lambda: [row], "{}"), [want])

    def test_an_argument_of_another_type_is_rejected(self) -> None:
        async def size(x: bytes) -> int:
            return len(x)

        with self.assertLogs("weir_sdk", "ERROR"):
            self.assertEqual(results("scalar_function", size, '{"x":"no base64"}'), "rejected")

    def test_a_decorator_that_converts_still_gets_json(self) -> None:
        def size(x: bytes) -> int:
            return len(x)

        @wraps(size)
        def decoding(x: str) -> int:
            return size(b64decode(x))

        for function in [decoding, cache(decoding), cache(size)]:
            self.assertEqual(results("scalar_function", function, '{"x":"YWJjZA=="}'), [4])
