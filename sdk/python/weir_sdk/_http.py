"""The HTTP rules that the built-in server, ASGI and WSGI have in common."""

import asyncio
import hmac
import threading
from collections.abc import Awaitable, Callable, Mapping, MutableMapping
from http import HTTPStatus
from typing import Any, NamedTuple

from ._json import quote, to_bytes
from ._reply import log
from ._request import CallError
from ._routes import Route

Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
StartResponse = Callable[[str, list[tuple[str, str]]], object]


class Head(NamedTuple):
    """The parts of a request that are checked before its body is read."""

    method: str
    path: str
    content_type: str
    authorization: str


class Response(NamedTuple):
    status: int
    body: bytes

    def headers(self) -> list[tuple[str, str]]:
        headers = [("content-type", "application/json"), ("content-length", str(len(self.body)))]
        if self.status == HTTPStatus.UNAUTHORIZED:
            headers.append(("www-authenticate", "Bearer"))
        if self.status == HTTPStatus.METHOD_NOT_ALLOWED:
            headers.append(("allow", "POST"))
        return headers


class Router:
    """Checks a request and passes it to the function of its path."""

    def __init__(self, token: str | None, max_request_bytes: int) -> None:
        self.routes: dict[str, Route] = {}
        self._token = None if token is None else token.encode()
        self._limit = max_request_bytes
        self._lock = threading.Lock()  # guards _loop
        self._loop: asyncio.AbstractEventLoop | None = None

    def respond(self, head: Head, length: str, read: Callable[[int], bytes]) -> Response:
        """Answer a request on the calling thread. length is the header Content-Length."""
        unread = int(length) if length.isascii() and length.isdigit() and len(length) < 19 else -1
        try:
            route = self._admit(head)
            if unread < 0:
                raise CallError(411, "the request needs a valid Content-Length")
            self._check_size(unread)
        except CallError as error:
            # A client that is still writing would see a reset connection instead of the status.
            while unread > 0 and (chunk := read(min(unread, 1 << 16))):
                unread -= len(chunk)
            return _failure(error)
        body = read(unread)
        if len(body) < unread:
            return _failure(CallError(503, "the connection ended before the end of the body"))
        try:
            if not route.is_async:
                return Response(200, route.run(body))
            future = asyncio.run_coroutine_threadsafe(route.run_async(body), self._event_loop())
            return Response(200, future.result())
        except Exception as error:
            return _failure(error)

    def wsgi(self, environ: Mapping[str, Any], start_response: StartResponse) -> list[bytes]:
        names = ("REQUEST_METHOD", "PATH_INFO", "CONTENT_TYPE", "HTTP_AUTHORIZATION")
        head = Head(*(environ.get(name, "") for name in names))
        response = self.respond(head, environ.get("CONTENT_LENGTH", ""), environ["wsgi.input"].read)
        start_response(
            f"{response.status} {HTTPStatus(response.status).phrase}", response.headers()
        )
        return [response.body]

    async def asgi(self, scope: Message, receive: Receive, send: Send) -> None:
        if scope["type"] != "http":
            raise ValueError(f"the ASGI scope {scope['type']} is not supported")
        try:
            route = self._admit(_asgi_head(scope))
            body = await self._receive_body(receive)
            run = route.run_async(body) if route.is_async else asyncio.to_thread(route.run, body)
            response = Response(200, await run)
        except Exception as error:
            response = _failure(error)
        headers = [(name.encode(), value.encode()) for name, value in response.headers()]
        await send({"type": "http.response.start", "status": response.status, "headers": headers})
        await send({"type": "http.response.body", "body": response.body})

    def _admit(self, head: Head) -> Route:
        if self._token is not None:
            scheme, _, token = head.authorization.encode("latin-1", "replace").partition(b" ")
            if scheme.lower() != b"bearer" or not hmac.compare_digest(token, self._token):
                raise CallError(401, "the header Authorization must be Bearer and the token")
        route = self.routes.get(head.path)
        if route is None:
            raise CallError(404, f"no function has this path; use one of: {', '.join(self.routes)}")
        if head.method != "POST":
            raise CallError(405, "the method must be POST")
        if head.content_type.partition(";")[0].strip().lower() != "application/json":
            raise CallError(415, "the Content-Type must be application/json")
        return route

    def _check_size(self, size: int) -> None:
        if size > self._limit:
            raise CallError(413, f"the body exceeds {self._limit} bytes; raise max_request_bytes")

    async def _receive_body(self, receive: Receive) -> bytes:
        body = bytearray()
        while (message := await receive())["type"] == "http.request":
            body += message.get("body", b"")
            self._check_size(len(body))
            if not message.get("more_body"):
                return bytes(body)
        raise CallError(503, "the connection ended before the end of the body")

    def _event_loop(self) -> asyncio.AbstractEventLoop:
        """Return the one loop of all threads, so that async functions can share a client."""
        with self._lock:
            if self._loop is None:
                self._loop = asyncio.new_event_loop()
                threading.Thread(target=self._loop.run_forever, name="weir", daemon=True).start()
            return self._loop


def _asgi_head(scope: Message) -> Head:
    headers = dict(scope["headers"])
    path, mount = scope["path"], scope.get("root_path", "")
    if path.startswith(mount + "/"):
        path = path.removeprefix(mount)
    values = (
        headers.get(name, b"").decode("latin-1") for name in (b"content-type", b"authorization")
    )
    return Head(scope["method"], path, *values)


def _failure(error: Exception) -> Response:
    if not isinstance(error, CallError):
        log.error("a call failed", exc_info=error)
        error = CallError(
            500, f"the call failed with {type(error).__name__}; see the service's log"
        )
    return Response(error.status, to_bytes(f'{{"error":{quote(str(error))}}}'))
