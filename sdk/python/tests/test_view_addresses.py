"""How the client of a view chooses among instances. The clock and the connections are fakes."""

import socket
import threading
import unittest
from http.server import BaseHTTPRequestHandler, HTTPServer
from unittest import mock

from weir_sdk import View


class Instance(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response_only(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(b'{"checkpoint":1,"epoch":"e","age_ms":0,"behind":true,"rows":[null]}')


class TestAddresses(unittest.TestCase):
    """The name job has the addresses a, b and c. Any other name is its own address."""

    def setUp(self) -> None:
        self.server = HTTPServer(("127.0.0.1", 0), Instance)
        threading.Thread(target=self.server.serve_forever, args=[0.01]).start()
        self.addCleanup(self.server.server_close)
        self.addCleanup(self.server.shutdown)
        self.now, self.silent, self.reached = 0.0, {"a"}, set()
        for name, fake in {
            "time.monotonic": lambda: self.now,
            "socket.getaddrinfo": self.resolve,
            "socket.create_connection": self.connect,
        }.items():
            patch = mock.patch(name, fake)
            patch.start()
            self.addCleanup(patch.stop)

    def resolve(self, host: str, port: int, **_: object) -> list:
        return [(0, 0, 0, "", (address, port)) for address in ("abc" if host == "job" else [host])]

    def connect(self, address: tuple[str, int], timeout: float) -> socket.socket:
        if address[0] in self.silent:
            self.now += timeout
            raise TimeoutError
        self.reached.add(address[0])
        connected = socket.socket()
        connected.connect(self.server.server_address)
        return connected

    def delays(self, view: View) -> list[float]:
        """Read often enough to draw each address, and return the seconds of the slow reads."""
        self.reached, delays = set(), []
        for _ in range(60):
            began = self.now
            view.get(1)
            delays.append(self.now - began)
        return [delay for delay in delays if delay]

    def test_only_one_read_waits_for_a_silent_address(self) -> None:
        view = View("v", url="http://job")
        self.assertEqual(self.delays(view), [2])
        self.assertEqual(self.reached, {"b", "c"})
        self.now += 60
        self.assertEqual(self.delays(view), [0.25])

    def test_an_address_that_is_back_gets_reads_again(self) -> None:
        view = View("v", url="http://job")
        self.delays(view)
        self.now, self.silent = self.now + 5, set()
        self.assertEqual(self.delays(view), [])
        self.assertEqual(self.reached, {"a", "b", "c"})

    def test_an_avoided_address_is_the_last_resort(self) -> None:
        view = View("v", url="http://job")
        self.delays(view)
        self.silent = {"b", "c"}
        self.assertEqual(self.delays(view), [4])

    def test_an_instance_that_is_behind_is_not_left_for_a_silent_one(self) -> None:
        view = View("v", url="http://a,http://b,http://c")
        self.assertEqual(self.delays(view), [2])
        self.assertEqual(self.reached, {"b", "c"})
        self.now, self.silent = self.now + 30, set()
        self.delays(view)
        self.assertEqual(self.reached, {"a", "b", "c"})
