"""Gives chDB the part of ClickHouse's HTTP interface that the guide uses, and prints its port.

It fails the first reply to each insert after the rows are stored, so that the job sends them again.
"""

import sys
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, urlsplit

from chdb.session import Session

session = Session(sys.argv[1])
answered: set[str] = set()


def run(query: str, settings: dict[str, str]) -> bytes:
    """Runs a query with the settings of its request."""
    for name, value in settings.items():
        session.query(f"SET {name} = '{value}'")
    try:
        return session.query(query).bytes()
    finally:
        for name in settings:
            session.query(f"SET {name} = DEFAULT")


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        settings = dict(parse_qsl(urlsplit(self.path).query))
        start = settings.pop("query", "")
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        try:
            status, reply = HTTPStatus.OK, run(f"{start}\n{body}", settings)
        except RuntimeError as error:
            status, reply = HTTPStatus.BAD_REQUEST, str(error).encode()
        if status == HTTPStatus.OK and start and self.path not in answered:
            answered.add(self.path)
            status = HTTPStatus.SERVICE_UNAVAILABLE

        self.send_response(status)
        self.send_header("Content-Length", str(len(reply)))
        self.end_headers()
        self.wfile.write(reply)


server = HTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
