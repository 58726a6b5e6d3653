"""The recorded calls and the HTTP rules, on the built-in server, FastAPI and Flask."""

import contextlib
import http.client
import json
import logging
import socket
import subprocess
import sys
import threading
import unittest
from pathlib import Path

import fastapi
import flask
import uvicorn
from werkzeug.middleware.dispatcher import DispatcherMiddleware
from werkzeug.serving import make_server

from reference import reference

HERE = Path(__file__).parent
CASES = [
    case
    for file in sorted((HERE / "../../protocol/calls").glob("*.json"))
    for case in json.loads(file.read_bytes())
]
[FULL_REQUEST] = [case["request"] for case in CASES if case["name"] == "every field at once"]
OPTIONS = {"token": "secret", "max_request_bytes": 1 << 16}
HEADERS = {"Content-Type": "application/json; charset=utf-8", "Authorization": "Bearer secret"}
PROBE = '{"version":1,"keys":[]}'

logging.getLogger("weir_sdk").addHandler(logging.NullHandler())
logging.getLogger("werkzeug").setLevel(logging.ERROR)


def canonical(value):
    """Return text in which, unlike in Python, 0 differs from false."""
    return json.dumps(value, sort_keys=True)


def mutations(value):
    """Yield copies of a JSON value in which one part is replaced."""
    yield from (None, True, -1, 0.5, 10**30, "", "\ud800", [], [None], {}, {"a": 1})
    if isinstance(value, dict):
        yield from ({**value, k: m} for k in value for m in mutations(value[k]))
    elif isinstance(value, list):
        yield from ([m] for m in mutations(value[0]))


class Rules:
    """The tests for every server. A subclass starts the server and sets port and mount."""

    mount = "/weir"

    def post(self, path, body, method="POST", **headers):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port)) as connection:
            connection.request(method, self.mount + path, body, HEADERS | headers)
            response = connection.getresponse()
            return response.status, json.loads(response.read())

    def test_recorded_calls(self):
        self.assertGreater(len(CASES), 0)
        for prefix in "/plain", "/async", "/decimals":
            for case in CASES:
                with self.subTest(case["name"], prefix=prefix):
                    self.check(prefix, case)

    def check(self, prefix, case):
        body = case["body"] if "body" in case else json.dumps(case["request"])
        status, reply = self.post(prefix + case.get("path", "/call"), body)
        self.assertEqual(status, case.get("status", 200), reply)
        if "error" in case:
            self.assertIn(case["error"], reply["error"])
            return
        for entry in reply["keys"]:
            for rejection in entry.get("reject", []):
                if rejection.get("unexpected"):
                    self.assertTrue(rejection.pop("error"))
        self.assertEqual(canonical(reply), canonical(case["reply"]))

    def test_statuses(self):
        for want, path, body, options in [
            (200, "/plain/call?a=b", PROBE, {}),
            (400, "/plain/call", b'{"version":1,"keys":[],"x":"\xff"}', {}),
            (400, "/plain/call", "[" * 60_000, {}),
            (401, "/plain/call", PROBE, {"Authorization": "Bearer secre"}),
            (401, "/plain/call", PROBE, {"Authorization": "Digest secret"}),
            (401, "/plain/call", PROBE, {"Authorization": "Bearer é"}),
            (404, "/other", PROBE, {}),
            (405, "/plain/call", None, {"method": "GET"}),
            (413, "/plain/call", PROBE + " " * (4 << 20), {}),
            (415, "/plain/call", " " * (4 << 20), {"Content-Type": "application/x-protobuf"}),
        ]:
            with self.subTest(want, options=options):
                self.assertEqual(self.post(path, body, **options)[0], want)


class TestBuiltIn(Rules, unittest.TestCase):
    mount = ""

    @classmethod
    def setUpClass(cls):
        code = (
            "import logging, reference; logging.disable();"
            f"reference.reference(**{OPTIONS}).serve(port=0)"
        )
        process = subprocess.Popen([sys.executable, "-c", code], cwd=HERE, stderr=subprocess.PIPE)
        cls.addClassCleanup(process.communicate)
        cls.addClassCleanup(process.terminate)
        cls.port = int(process.stderr.readline().removeprefix(b"listening on http://127.0.0.1:"))

    def test_each_part_of_a_request_may_have_any_type(self):
        statuses = {self.post("/plain/call", json.dumps(r))[0] for r in mutations(FULL_REQUEST)}
        self.assertEqual(statuses, {200, 400})

    def test_a_body_needs_a_length(self):
        self.assertEqual(self.post("/plain/call", None, **{"Content-Length": "-1"})[0], 411)


class TestFastAPI(Rules, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        api = fastapi.FastAPI()
        api.mount("/weir", reference(**OPTIONS))
        listener = socket.create_server(("127.0.0.1", 0))
        cls.port = listener.getsockname()[1]
        server = uvicorn.Server(uvicorn.Config(api, log_level="error"))
        thread = threading.Thread(target=server.run, args=([listener],))
        thread.start()
        cls.addClassCleanup(thread.join)
        cls.addClassCleanup(setattr, server, "should_exit", True)


class TestFlask(Rules, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        api = flask.Flask(__name__)
        api.wsgi_app = DispatcherMiddleware(api.wsgi_app, {"/weir": reference(**OPTIONS).wsgi})
        server = make_server("127.0.0.1", 0, api, threaded=True)
        cls.port = server.port
        threading.Thread(target=server.serve_forever).start()
        cls.addClassCleanup(server.shutdown)
