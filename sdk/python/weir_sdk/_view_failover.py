"""Repeats the requests of a view on other instances."""

import time
from collections.abc import Callable, Iterator
from typing import Any

from ._view_http import Endpoint, Query, ViewError, is_temporary

DEFAULT_WAIT = 10.0
"""The server's default timeout."""
QUICK_ROUNDS = 5
"""How often each URL is tried unless an instance answers 503. A URL can have several instances."""
MIN_PAUSE, MAX_PAUSE = 0.01, 0.5
SLOW_FAILURE, SILENT_TIME = 0.5, 30.0
"""A route counts as silent for SILENT_TIME seconds if a connection took SLOW_FAILURE to fail."""

Event = tuple[str, str, Any]


class Instances:
    """The routes of a view. A request begins with the route that has answered last."""

    def __init__(self, endpoints: list[Endpoint]) -> None:
        self._endpoints = endpoints
        self._preferred = 0
        self._silent_until = [float("-inf")] * len(endpoints)

    def call(self, query: Query, body: bytes | None, timeout: float | None) -> Any:
        """Return the reply to a GET, or to a POST if there is a body."""

        def send(endpoint: Endpoint, left: float) -> Any:
            limit = [] if timeout is None else [("timeout", f"{round(left * 1000)}ms")]
            reply = endpoint.call(query + limit, body, left)
            if reply.get("behind"):
                self._leave_behind(endpoint)
            return reply

        return self._fail_over(send, DEFAULT_WAIT if timeout is None else timeout)

    def events(self, query: Query) -> Iterator[Event]:
        """Yield the events of the first stream that has one."""

        def send(endpoint: Endpoint, _left: float) -> tuple[Event, Iterator[Event]]:
            events = self._events_of(endpoint, query)
            return next(events), events

        first, rest = self._fail_over(send, DEFAULT_WAIT)
        yield first
        yield from rest

    def _events_of(self, endpoint: Endpoint, query: Query) -> Iterator[Event]:
        try:
            yield from endpoint.events(query)
        except OSError:
            self._leave(endpoint)  # an instance that is behind ends its streams
            raise

    def _leave(self, endpoint: Endpoint) -> int:
        """Begin requests with the route after endpoint, and return its index."""
        following = (self._endpoints.index(endpoint) + 1) % len(self._endpoints)
        self._preferred = following
        return following

    def _leave_behind(self, endpoint: Endpoint) -> None:
        """Leave an instance that is behind, but not for a silent one, which would delay a read."""
        at, count = self._endpoints.index(endpoint), len(self._endpoints)
        following = ((at + step) % count for step in range(1, count))
        now = time.monotonic()
        self._preferred = next((i for i in following if self._silent_until[i] <= now), at)

    def _fail_over[T](self, send: Callable[[Endpoint, float], T], left: float) -> T:
        """Try each route in turn. After a 503, go on until no seconds are left."""
        deadline, pause = time.monotonic() + left, MIN_PAUSE
        at, rounds = self._preferred, 0
        unavailable: Exception | None = None
        while True:
            for _ in self._endpoints:
                began = time.monotonic()
                try:
                    return send(self._endpoints[at], left)
                except (OSError, ViewError) as error:
                    last = error
                reason = last.reason if isinstance(last, ViewError) else ""
                if not is_temporary(last) and reason != "unknown_view":  # a roll may be adding it
                    raise last
                if isinstance(last, OSError) and time.monotonic() - began >= SLOW_FAILURE:
                    self._silent_until[at] = time.monotonic() + SILENT_TIME
                at = self._leave(self._endpoints[at])
                left = max(deadline - time.monotonic(), 0)
                if reason == "timeout":
                    raise last
                if isinstance(last, ViewError) and last.status == 503:
                    unavailable = last

            left, rounds = deadline - time.monotonic() - pause, rounds + 1
            if left <= 0 or (not unavailable and rounds == QUICK_ROUNDS):
                raise unavailable or last
            time.sleep(pause)
            pause = min(2 * pause, MAX_PAUSE)
