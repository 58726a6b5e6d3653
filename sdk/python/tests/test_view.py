"""The client of a view, against the exchanges that all clients share."""

import json
import socket
import threading
import unittest
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from urllib.parse import parse_qs

from weir_sdk import Change, Page, Row, Update, View, ViewError

SCRIPTS = json.loads((Path(__file__).parent / "../../protocol/view-exchanges.json").read_bytes())
BIG = 9007199254740993


class Scripted(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        exchange = self.server.script[len(self.server.requests)]
        path, _, query = self.path.partition("?")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        self.server.requests.append((path, self.headers["Authorization"], parse_qs(query), body))
        self.send_response_only(exchange["status"])
        self.send_header("Content-Type", exchange["type"])
        self.end_headers()
        self.wfile.write("".join(exchange["reply"]).encode())

    do_POST = do_GET


class TestView(unittest.TestCase):
    def scripted(self, name: str, before: str = "") -> View:
        return View("a/b", url=before + self.listen(name), token="secret")

    def listen(self, name: str) -> str:
        server = HTTPServer(("127.0.0.1", 0), Scripted)
        server.script, server.requests = SCRIPTS[name], []
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        expected = [
            ("/api/v1/views/a%2Fb", "Bearer secret", parse_qs(e["query"]), e["body"])
            for e in server.script
        ]
        self.addCleanup(self.assertEqual, server.requests, expected)
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}"

    def test_get(self) -> None:
        view = self.scripted("get")
        reply = view.get("a/..", after=("orders", 2, 1041), timeout=0.5)
        row = {"n": BIG, "total": Decimal("12345678901234567890.10")}
        self.assertEqual(reply, Row(41, 300, "a window", row))
        self.assertEqual(view.get(("", BIG), min_checkpoint=7), Row(7, 300, None, None))
        self.assertRaises(ViewError, view.get, "a")

    def test_failover(self) -> None:
        with socket.socket() as stopped:
            stopped.bind(("127.0.0.1", 0))
            view = self.scripted("failover", f"http://127.0.0.1:{stopped.getsockname()[1]}, ")
            self.assertEqual(view.get("a"), Row(7, 300, None, None))
            self.assertRaisesRegex(ViewError, "timeout", view.get, "a")

    def test_behind(self) -> None:
        view = self.scripted("second", self.listen("behind") + ",")
        self.assertEqual(view.get("a"), Row(7, 300, None, None))
        updates = view.follow()
        with self.assertLogs("weir_sdk"):
            self.assertEqual([next(updates).resume, next(updates).resume], ["r1", "r2"])

    def test_pages(self) -> None:
        view = self.scripted("pages")
        pages = list(view.pages({"order": "a& b", "n.gte": 5}, limit=2, descending=True))
        self.assertEqual(
            pages, [Page(41, 300, None, [], "p2"), Page(42, 300, None, [{"n": 5}], None)]
        )
        self.assertRaises(ValueError, view.list, {"customer": None})
        self.assertRaises(ValueError, view.list, {"customer": ["ann", "bob"]})

    def test_follow(self) -> None:
        updates = self.scripted("follow").follow({"paid": True})
        first = [Change(("a",), {"n": 1}), Change(("é",), {"n": 2})]
        with self.assertLogs("weir_sdk"), self.assertRaises(ViewError) as refusal:
            self.assertEqual(next(updates), Update(7, 300, None, True, first, "r1"))
            self.assertEqual(
                next(updates), Update(8, 300, None, False, [Change(("a",), None)], "r2")
            )
            self.assertEqual(next(updates), Update(9, 300, None, True, [], "r3"))
            next(updates)
        self.assertEqual(refusal.exception.reason, "unauthorized")
