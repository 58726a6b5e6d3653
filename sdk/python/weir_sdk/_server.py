"""The built-in server, which has one thread for each connection."""

import contextlib
import os
import signal
import socket
import socketserver
import stat
import sys
import threading
from collections.abc import Iterator
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from typing import Any

from ._http import Head, Router

IDLE_SECONDS = 600
SHUTDOWN_SECONDS = 20


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    timeout = IDLE_SECONDS
    server: _Server

    def do_POST(self) -> None:
        get = self.headers.get
        path = self.path.partition("?")[0]
        head = Head(self.command, path, get("Content-Type", ""), get("Authorization", ""))
        length = "" if "Transfer-Encoding" in self.headers else get("Content-Length", "")
        response = self.server.router.respond(head, length, self.rfile.read)
        lines = [f"HTTP/1.1 {response.status} {HTTPStatus(response.status).phrase}"]
        lines += [f"{name}: {value}" for name, value in response.headers()]
        if response.status != HTTPStatus.OK or self.server.stopping:
            self.close_connection = True
            lines.append("connection: close")
        self.wfile.write("\r\n".join([*lines, "", ""]).encode() + response.body)

    do_GET = do_PUT = do_PATCH = do_DELETE = do_POST

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):  # Weir has given up the call and will repeat it
            super().handle()

    def log_message(self, format: str, *args: Any) -> None:
        """Drop the messages about idle and malformed connections."""


class _Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, router: Router, family: socket.AddressFamily, address: Any) -> None:
        self.address_family = family
        self.router = router
        self.stopping = False
        self._changed = threading.Condition()  # guards _connections
        self._connections: set[socket.socket] = set()
        super().__init__(address, _Handler)

    def get_request(self) -> tuple[socket.socket, Any]:
        connection, address = super().get_request()
        if self.address_family in (socket.AF_INET, socket.AF_INET6):
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with self._changed:
            self._connections.add(connection)
        return connection, address

    def close_request(self, request: Any) -> None:
        with self._changed:
            self._connections.discard(request)
            self._changed.notify()
        super().close_request(request)

    def drain(self) -> None:
        """Refuse new connections, close the idle ones, and wait for the calls in progress."""
        self.stopping = True
        self.server_close()
        with self._changed:
            for connection in self._connections:
                with contextlib.suppress(OSError):  # the client has closed the connection
                    connection.shutdown(socket.SHUT_RD)
            self._changed.wait_for(lambda: not self._connections, SHUTDOWN_SECONDS)


def serve(router: Router, host: str, port: int, path: str | None) -> None:
    """Serve until SIGTERM or SIGINT, on the Unix socket at path if there is one."""
    if path is None:
        ipv6 = ":" in host
        server = _Server(router, socket.AF_INET6 if ipv6 else socket.AF_INET, (host, port))
        where = f"http://{f'[{host}]' if ipv6 else host}:{server.server_address[1]}"
    else:
        _remove_stale(path)
        server, where = _Server(router, socket.AF_UNIX, path), path
    with _stop_on_signal(server):
        print(f"listening on {where}", file=sys.stderr, flush=True)
        server.serve_forever(poll_interval=0.1)
    if path is not None:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(path)
    server.drain()


@contextlib.contextmanager
def _stop_on_signal(server: _Server) -> Iterator[None]:
    def stop(*_: object) -> None:
        # shutdown waits for serve_forever, which this signal handler has interrupted.
        threading.Thread(target=server.shutdown, daemon=True).start()

    on_main = threading.current_thread() is threading.main_thread()
    signals = (signal.SIGTERM, signal.SIGINT) if on_main else ()
    previous = {number: signal.signal(number, stop) for number in signals}
    try:
        yield
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)


def _remove_stale(path: str) -> None:
    """Remove the socket file of a killed process. Any other file stays, and binding fails."""
    if not os.path.exists(path) or not stat.S_ISSOCK(os.stat(path).st_mode):
        return
    with socket.socket(socket.AF_UNIX) as probe:
        try:
            probe.connect(path)
        except ConnectionRefusedError:
            os.unlink(path)
