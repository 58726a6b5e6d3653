"""Runs a function on the events of a call."""

import asyncio
import inspect
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from ._context import Retry
from ._json import Codec
from ._reply import Outcome, Reply, describe, log, not_now
from ._request import CallError, Entry, Event, parse

# sys.exit in a function would end only its thread, or the event loop that all calls need.
_FAILURES = (Exception, SystemExit)


@dataclass(frozen=True)
class Route:
    """A registered function. Servers call run_async if is_async is true, and otherwise run."""

    function: Callable[..., Any]
    codec: Codec

    @property
    def is_async(self) -> bool:
        return inspect.iscoroutinefunction(self.function)

    def run(self, body: bytes) -> bytes:
        raise NotImplementedError

    async def run_async(self, body: bytes) -> bytes:
        raise NotImplementedError


@dataclass(frozen=True)
class CallRoute(Route):
    """The function of an operator with call."""

    concurrency: int

    def run(self, body: bytes) -> bytes:
        now, retries_keys, entries = parse(body, self.codec)
        reply, function = Reply(self.codec, now, retries_keys, len(entries)), self.function
        for i, (state, events) in enumerate(entries):
            outcome = Outcome(reply, state)
            for event in events:
                if (ctx := outcome.begin(event)) is None:
                    break
                try:
                    outcome.commit(ctx, function(ctx, event))
                except _FAILURES as error:
                    outcome.reject(ctx, event, error)
            reply.entries[i] = outcome.finish()
        return reply.body()

    async def run_async(self, body: bytes) -> bytes:
        now, retries_keys, entries = parse(body, self.codec)
        reply, waiting = Reply(self.codec, now, retries_keys, len(entries)), enumerate(entries)
        count = min(self.concurrency, len(entries))
        workers = [asyncio.create_task(self._work(reply, waiting)) for _ in range(count)]
        try:
            await asyncio.gather(*workers)
        finally:
            for worker in workers:
                worker.cancel()
        return reply.body()

    async def _work(self, reply: Reply, waiting: Iterator[tuple[int, Entry]]) -> None:
        for i, (state, events) in waiting:
            outcome = Outcome(reply, state)
            for event in events:
                if (ctx := outcome.begin(event)) is None:
                    break
                try:
                    outcome.commit(ctx, await self.function(ctx, event))
                except _FAILURES as error:
                    outcome.reject(ctx, event, error)
            reply.entries[i] = outcome.finish()


class DeliverRoute(Route):
    """The function of a sink with deliver. It gets one record at a time, also if it is async."""

    def run(self, body: bytes) -> bytes:
        for event in self._events(body):
            try:
                returned = self.function(event)
                if inspect.isawaitable(returned):
                    raise TypeError("the function returned an awaitable; declare it with async def")
            except _FAILURES as error:
                raise _undelivered(event, error) from None
        return b'{"keys":[]}'

    async def run_async(self, body: bytes) -> bytes:
        for event in self._events(body):
            try:
                await self.function(event)
            except _FAILURES as error:
                raise _undelivered(event, error) from None
        return b'{"keys":[]}'

    def _events(self, body: bytes) -> list[Event[Any]]:
        _, _, entries = parse(body, self.codec)
        return [event for _, events in entries for event in events]


def _undelivered(event: Event[Any], error: BaseException) -> CallError:
    if isinstance(error, Retry):
        return not_now(event, error)
    log.error("the function failed on %s", describe(event), exc_info=error)
    return CallError(500, f"the function failed on {describe(event)}: {type(error).__name__}")
