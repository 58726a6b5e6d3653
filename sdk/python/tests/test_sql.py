"""The functions of a SQL script."""

import json
import unittest

from test_functions import post

from weir_sdk import App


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
