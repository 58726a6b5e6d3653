"""The registry of a service's functions."""

import inspect
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from . import _server, _sql
from ._context import Context
from ._http import Message, Receive, Router, Send, StartResponse
from ._json import EXACT, PLAIN
from ._request import Event
from ._routes import CallRoute, DeliverRoute, Route

type Function = Callable[[Context[Any], Event[Any]], Awaitable[None] | None]
type SQLFunction = Callable[..., object]
type Receiver = Callable[[Event[Any]], object]


class App:
    """The functions of a service, each at a path. An App is also an ASGI application.

    With a token, each request needs the header "Authorization: Bearer TOKEN".
    """

    def __init__(self, *, token: str | None = None, max_request_bytes: int = 32 << 20) -> None:
        if token is not None and (not token or token != token.strip()):
            raise ValueError("the token must not be empty, nor start or end with white space")
        self._router = Router(token, max_request_bytes)

    def call[F: Function](
        self, path: str, *, decimals: bool = False, concurrency: int = 64
    ) -> Callable[[F], F]:
        """Register function(ctx, event) for an operator with call.

        The events of a key arrive in order. Different calls run concurrently, in threads unless the
        function is async. An async function also runs for up to concurrency keys of a call at once.
        With decimals, a JSON number with a fraction or an exponent is a Decimal instead of a float.
        """
        self._check_path(path)
        _check_concurrency(concurrency)

        def register(function: F) -> F:
            self._add(path, CallRoute(function, EXACT if decimals else PLAIN, concurrency))
            return function

        return register

    def scalar_function[F: SQLFunction](
        self, path: str, *, decimals: bool = False, concurrency: int = 64
    ) -> Callable[[F], F]:
        """Register the code of a CREATE FUNCTION, which gets its arguments by name.

        None stands for NULL. A parameter that is annotated with Decimal, bytes, datetime, date or
        time gets that type, and a result may have these types. The options are those of call.

        An optional type such as Decimal | None is converted too. An argument is not converted if
        its type is imported only under TYPE_CHECKING or defined after the function, or if the
        function has another decorator than the caches of functools.
        """
        return self._for_sql(path, decimals=decimals, concurrency=concurrency, table=False)

    def table_function[F: SQLFunction](
        self, path: str, *, decimals: bool = False, concurrency: int = 64
    ) -> Callable[[F], F]:
        """As scalar_function, for RETURNS TABLE. The function yields a dict for each row."""
        return self._for_sql(path, decimals=decimals, concurrency=concurrency, table=True)

    def deliver[F: Receiver](self, path: str, *, decimals: bool = False) -> Callable[[F], F]:
        """Register function(event) for a sink with deliver.

        After an exception, Weir sends all records of the call again. event.id identifies a repeat.
        """
        self._check_path(path)

        def register(function: F) -> F:
            self._add(path, DeliverRoute(function, EXACT if decimals else PLAIN))
            return function

        return register

    def serve(
        self, *, host: str = "127.0.0.1", port: int = 8080, socket: str | None = None
    ) -> None:
        """Serve on host and port, or on a Unix socket, until SIGTERM or SIGINT.

        Calls in progress then have 20 seconds to finish.
        """
        _server.serve(self._router, host, port, socket)

    async def __call__(self, scope: Message, receive: Receive, send: Send) -> None:
        """Answer an ASGI request."""
        await self._router.asgi(scope, receive, send)

    def wsgi(self, environ: Mapping[str, Any], start_response: StartResponse) -> list[bytes]:
        """Answer a WSGI request."""
        return self._router.wsgi(environ, start_response)

    def _for_sql[F: SQLFunction](
        self, path: str, *, decimals: bool, concurrency: int, table: bool
    ) -> Callable[[F], F]:
        self._check_path(path)
        _check_concurrency(concurrency)

        def register(function: F) -> F:
            route = _sql.route(function, table=table, decimals=decimals, concurrency=concurrency)
            self._add(path, route)
            return function

        return register

    def _check_path(self, path: object) -> None:
        if not isinstance(path, str) or not path.startswith("/"):
            raise ValueError('the decorator needs a path with a slash, as in @app.call("/totals")')

    def _add(self, path: str, route: Route) -> None:
        if path in self._router.routes:
            raise ValueError(f"the path {path} has a function already")
        if inspect.isgeneratorfunction(route.function) or inspect.isasyncgenfunction(
            route.function
        ):
            raise TypeError("the function must not yield; send results with ctx.emit")
        self._router.routes[path] = route


def _check_concurrency(concurrency: int) -> None:
    if concurrency < 1:
        raise ValueError("concurrency must be at least 1")
