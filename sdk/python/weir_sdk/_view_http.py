"""The requests and the server-sent events of one view."""

import json
import ssl
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

from ._json import EXACT
from ._view_addresses import Addresses

MAX_BYTES = 256 << 20
"""Limits the JSON of a reply, and the events of one checkpoint."""
MAX_ERROR_BYTES = 64 << 10
MAX_SILENCE = 45.0
"""The seconds for which an instance may be silent, beyond the wait that a request asks for."""

Query = list[tuple[str, str]]


class ViewError(Exception):
    """A refused read. reason is a word such as timeout. A read with status 503 can be repeated."""

    def __init__(self, status: int, reason: str, message: str) -> None:
        super().__init__(message)
        self.status = status
        self.reason = reason


def is_temporary(error: OSError | ViewError) -> bool:
    """Report whether another request may succeed."""
    if isinstance(error, ViewError):
        return error.status >= 502 or error.status == 429
    return not isinstance(error, ssl.SSLCertVerificationError)


class Endpoint:
    """The route of a view. Each request has its own connection, and follows no redirect."""

    def __init__(self, url: str, view: str, token: str | None, tls: ssl.SSLContext | None) -> None:
        parts = urlsplit(url)
        if parts.scheme not in ("http", "https") or not parts.netloc or "@" in parts.netloc:
            raise ValueError("the url is invalid, expected one such as http://127.0.0.1:8470")
        if token and not (token.isascii() and token.isprintable()):
            raise ValueError("the token must be printable ASCII; does it end with a line break?")
        self._host = parts.netloc
        self._addresses = Addresses()
        self._path = f"{parts.path.rstrip('/')}/api/v1/views/{quote(view, safe='')}"
        self._tls = (tls or ssl.create_default_context()) if parts.scheme == "https" else None
        self._headers = {"Authorization": f"Bearer {token}"} if token else {}
        self._headers["Weir-Failover"] = "1"

    def call(self, query: Query, body: bytes | None, wait: float) -> Any:
        """Return the reply to a GET, or to a POST if there is a body."""
        with self._open(query, body, wait, "application/json") as response:
            text = response.read(MAX_BYTES)
            if response.length:
                raise ConnectionError("the job's reply is cut short")
            return EXACT.decode(text.decode())

    def events(self, query: Query) -> Iterator[tuple[str, str, Any]]:
        """Yield the name, the ID and the data of each whole event, until an exception."""
        with self._open(query, None, 0, "text/event-stream") as response:
            fields: dict[str, str] = {}
            size = 0
            while (line := response.readline(MAX_BYTES + 1)).endswith(b"\n"):
                name, _, value = line.decode().rstrip("\r\n").partition(":")
                if name:
                    fields[name] = fields.get(name, "") + value.removeprefix(" ")
                    size += len(line)
                    _check_size(size)
                elif line.isspace() and "data" in fields:
                    event = fields.get("event", "")
                    yield event, fields.get("id", ""), EXACT.decode(fields["data"])
                    fields = {}
                    size = size if event == "changes" else 0
            _check_size(len(line))
        raise ConnectionError("the job has closed the stream")

    @contextmanager
    def _open(
        self, query: Query, body: bytes | None, wait: float, media_type: str
    ) -> Iterator[HTTPResponse]:
        method = "POST" if body else "GET"
        headers = {**self._headers, "Accept": media_type, "Content-Type": "application/json"}
        try:
            with closing(self._connection(wait + MAX_SILENCE)) as connection:
                connection.sock = self._addresses.connect(connection.host, connection.port)
                connection.sock.settimeout(connection.timeout)
                if self._tls:
                    connection.sock = self._tls.wrap_socket(
                        connection.sock, server_hostname=connection.host
                    )
                connection.request(method, f"{self._path}?{urlencode(query)}", body, headers)
                with connection.getresponse() as response:
                    if response.status != 200 or response.headers.get_content_type() != media_type:
                        raise _refusal(response)
                    yield response
        except HTTPException as error:
            raise ConnectionError(f"the job's response is damaged: {error!r}") from error

    def _connection(self, timeout: float) -> HTTPConnection:
        if self._tls:
            return HTTPSConnection(self._host, timeout=timeout, context=self._tls)
        return HTTPConnection(self._host, timeout=timeout)


def _check_size(size: int) -> None:
    if size > MAX_BYTES:
        raise ValueError("the rows of one checkpoint exceed 256 MiB; use a narrower filter")


def _refusal(response: HTTPResponse) -> ViewError:
    try:
        body = json.loads(response.read(MAX_ERROR_BYTES))
        return ViewError(response.status, body.get("reason", ""), body["error"])
    except ValueError, AttributeError, KeyError:
        message = f"unexpected response {response.status}; is the url the http.listen of a job?"
        return ViewError(response.status, "", message)
