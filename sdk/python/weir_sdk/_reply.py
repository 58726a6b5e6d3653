"""Collects the effects of the events that succeed, and writes the reply."""

import logging
from typing import Any

from ._context import Context, Encoded, Reject, Retry, RetryKey
from ._json import Codec, byte_length, quote, to_bytes
from ._request import CallError, Event

MAX_STATE_BYTES = 1 << 20
MAX_TIMERS = 64
MAX_REPLY_BYTES = 32 << 20
MAX_ERROR_LENGTH = 1000

log = logging.getLogger("weir_sdk")


class Reply:
    """The reply to one call."""

    __slots__ = ("codec", "entries", "now", "retries_keys", "size")

    def __init__(self, codec: Codec, now: int | None, retries_keys: bool, count: int) -> None:
        self.codec = codec
        self.now = now
        self.retries_keys = retries_keys
        self.entries = [""] * count
        self.size = 0  # of the results so far

    def body(self) -> bytes:
        if not self.entries:
            return b'{"keys":[],"partial":true}'
        return to_bytes('{"keys":[' + ",".join(self.entries) + "]}")


class Outcome:
    """The reply for one key. Each event passes begin, and then commit or reject."""

    __slots__ = (
        "_changed",
        "_due",
        "_handled",
        "_rejections",
        "_reply",
        "_results",
        "_retry",
        "_state",
        "_timers",
    )

    def __init__(self, reply: Reply, state: Any) -> None:
        self._reply = reply
        self._state = state if state is None or type(state) is int else _freeze(state, reply.codec)
        self._changed = False
        self._handled = 0
        self._results: list[str] = []
        self._rejections = ""
        self._retry = ""
        self._timers: dict[str, int | None] | None = None
        self._due: dict[str, int] | None = None  # when each timer set in this entry fires

    def begin(self, event: Event[Any]) -> Context[Any] | None:
        """Return the context for an event, or None if it must wait for a new timer or a retry."""
        if self._retry:
            return None
        reply = self._reply
        if reply.size > MAX_REPLY_BYTES:
            raise CallError(500, f"the reply exceeds {MAX_REPLY_BYTES} bytes; lower call.batch")
        now = reply.now
        if now is None:
            now = event._clock
            if self._due and now > min(self._due.values()):
                return None
        return Context(reply.codec, self._handled, now, self._state)

    def commit(self, ctx: Context[Any], returned: object) -> None:
        """Take all effects of an event, or raise an exception and take none."""
        if returned is not None:
            raise TypeError(
                f"the function returned {type(returned).__name__}, expected None; "
                "send results with ctx.emit, and declare a coroutine with async def"
            )
        state = ctx._state
        if state is not self._state and not (type(state) is int and state.bit_length() < 64):
            state = _freeze(state, ctx._codec)
            if type(state) is Encoded and byte_length(state) > MAX_STATE_BYTES:
                raise ValueError(f"the state exceeds {MAX_STATE_BYTES} bytes")
        if ctx._timers:
            self._commit_timers(ctx._timers, ctx.now)
        if ctx._assigned or state != self._state:
            self._state = state
            self._changed = True
        if ctx._results:
            self._results += ctx._results
            self._reply.size += ctx._size
        ctx._results = None
        self._handled += 1

    def _commit_timers(self, changes: dict[str, int | None], now: int) -> None:
        due = dict(self._due or ())
        for name, at in changes.items():
            if at is None:
                due.pop(name, None)
            else:
                due[name] = max(at, now)
        if len(due) > MAX_TIMERS:
            raise ValueError(f"the key would have {len(due)} timers, expected at most {MAX_TIMERS}")
        self._due = due
        if self._timers is None:
            self._timers = {}
        self._timers.update(changes)

    def reject(self, ctx: Context[Any], event: Event[Any], error: BaseException) -> None:
        """Send an event to on_error. For RetryKey end the entry, and for Retry the call."""
        if isinstance(error, RetryKey) and self._reply.retries_keys:
            ctx._results = None
            self._retry = f',"retry":{{"of":{self._handled},"error":{_reason(str(error))}}}'
            return
        if isinstance(error, Retry):
            ctx._results = None
            raise not_now(event, error) from None
        if isinstance(error, Reject):
            text, flag = str(error) or "rejected", ""
        else:
            log.error("the function failed on %s", describe(event), exc_info=error)
            text, flag = f"{type(error).__name__}: {error}", ',"unexpected":true'
        self._rejections += f',{{"of":{self._handled},"error":{_reason(text)}{flag}}}'
        ctx._results = None
        self._handled += 1

    def finish(self) -> str:
        """Return the entry as JSON."""
        text, state = "", self._state
        if self._changed:
            plain = type(state) is int or type(state) is Encoded
            text = f',"state":{state if plain else self._reply.codec.encode(state)}'
        if self._results:
            text += f',"emit":[{",".join(self._results)}]'
        if self._timers:
            text += f',"timers":{self._reply.codec.encode(self._timers)}'
        if self._rejections:
            text += f',"reject":[{self._rejections[1:]}]'
        text += self._retry
        if self._reply.now is None and self._handled:
            text += f',"handled":{self._handled}'
        return f"{{{text[1:]}}}"


def _reason(text: str) -> str:
    return quote(text[:MAX_ERROR_LENGTH].encode(errors="replace").decode())


def not_now(event: Event[Any], error: Retry) -> CallError:
    """Return the answer to Retry. Its reason may quote a record, so only the log has it."""
    message = f"the function asked for a retry of {describe(event)}"
    log.warning("%s: %s", message, error)
    return CallError(503, message)


def describe(event: Event[Any]) -> str:
    """Name an event for the log, without its key and value."""
    if event.timer is not None:
        return f"the timer {event.timer!r}"
    return f"the record {event.id}" if event.id else "a record"


def _freeze(state: object, codec: Codec) -> object:
    """Return a scalar that survives JSON unchanged as it is, and any other state as text.

    Each event then reads the same state, however Weir has grouped the events into calls.
    """
    if state is None or type(state) is bool:
        return state
    if type(state) is str and len(state) < MAX_STATE_BYTES // 8 and state.isascii():
        return state  # an escape has at most 6 bytes, so the text is within the limit
    return Encoded(codec.encode(state))
