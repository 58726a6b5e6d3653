"""The state, timers and results of one event."""

from base64 import b64encode
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from typing import Any

from ._json import Codec, byte_length, quote

MAX_TIMER_NAME = 128
MAX_RESULTS = 10_000
MAX_RESULT_BYTES = 16 << 20

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_ENDED = "the function has returned, so its context can no longer be used; is an await missing?"


class Reject(Exception):
    """Raise Reject to refuse an event on purpose. The event goes to the operator's on_error."""


class Retry(Exception):
    """Raise Retry if the event cannot be handled now, for example while a database is away.

    Nothing of the call counts. Weir pauses and sends its events again, for as long as it takes.
    """


class RetryKey(Retry):
    """Raise RetryKey if only this event's key must wait, for example while an account is locked.

    Nothing of the event counts, and other keys go on. Weir tries again on the schedule of the
    operator's retry, and applies on_error after the last try. Without a schedule, this is Retry.
    """


class Encoded(str):
    """State as JSON text, which no function can change in place."""

    __slots__ = ()


class Context[S]:
    """Gives a function the state and the timers of the event's key, and takes its results.

    S is the type of the state, which is not checked. A context is valid until the function returns.
    If the function raises an exception, none of its changes and results count.
    """

    __slots__ = ("_assigned", "_codec", "_index", "_results", "_size", "_state", "_timers", "now")

    now: int
    """The clock on which timers run, in epoch milliseconds: event time, or else the wall clock."""

    def __init__(self, codec: Codec, index: int, now: int, state: Any) -> None:
        self.now = now
        self._codec = codec
        self._index = index
        self._state = state
        self._assigned = False
        self._results: list[str] | None = []  # None after the function has returned
        self._size = 0
        self._timers: dict[str, int | None] | None = None

    @property
    def state(self) -> S | None:
        """The state of the key, or None. Assign to it or change it in place; None deletes it.

        The state is stored as JSON when the function returns. So the next event sees a tuple as a
        list, and the keys of a dict as strings.
        """
        if type(self._state) is Encoded:
            self._state = self._codec.decode(self._state)
        return self._state  # type: ignore[no-any-return]

    @state.setter
    def state(self, state: S | None) -> None:
        if self._results is None:
            raise RuntimeError(_ENDED)
        self._state = state
        self._assigned = True

    def emit(
        self,
        value: object,
        *,
        key: str | bytes | None = None,
        headers: Mapping[str, str] | None = None,
        to: str | None = None,
    ) -> None:
        """Send a copy of value downstream. None is a tombstone.

        key replaces the key of the event, headers are added to its headers, and to names one of
        the operator's branches.
        """
        results = self._results
        if results is None:
            raise RuntimeError(_ENDED)
        text = str(value) if type(value) is int else self._codec.encode(value)
        if key is not None or headers is not None or to is not None:
            text += _routing(key, headers, to)
        size = self._size + (len(text) if text.isascii() else byte_length(text))
        if size > MAX_RESULT_BYTES or len(results) == MAX_RESULTS:
            raise ValueError(
                f"the results of one event exceed {MAX_RESULTS} records or {MAX_RESULT_BYTES} bytes"
            )
        self._size = size
        results.append(f'{{"value":{text},"of":{self._index}}}')

    def set_timer(self, name: str, at: int | datetime) -> None:
        """Ask for an event with this name at a time, given in epoch milliseconds or as a datetime.

        The timer replaces the key's timer of the same name. A time in the past fires at once.
        """
        self._change_timer(name, _milliseconds(at))

    def cancel_timer(self, name: str) -> None:
        """Remove the key's timer with this name, if there is one."""
        self._change_timer(name, None)

    def _change_timer(self, name: str, at: int | None) -> None:
        if self._results is None:
            raise RuntimeError(_ENDED)
        if not 0 < len(_utf8("the name of a timer", name)) <= MAX_TIMER_NAME:
            raise ValueError(f"the name of a timer must have 1 to {MAX_TIMER_NAME} bytes")
        if self._timers is None:
            self._timers = {}
        self._timers[name] = at


def _milliseconds(at: object) -> int:
    if isinstance(at, datetime):
        if at.utcoffset() is None:
            raise ValueError("the datetime of a timer needs a time zone")
        return (at - _EPOCH) // timedelta(milliseconds=1)
    if isinstance(at, float) and at.is_integer():
        at = int(at)
    if type(at) is not int or abs(at) >= 1 << 53:
        raise ValueError("the time of a timer must be whole epoch milliseconds or a datetime")
    return at


def _routing(key: str | bytes | None, headers: Mapping[str, str] | None, to: str | None) -> str:
    """Return the optional members of a result, each after a comma."""
    text = ""
    if isinstance(key, bytes):
        text += f',"key_base64":"{b64encode(key).decode()}"'
    elif key is not None:
        text += ',"key":' + _string("the key of a result", key)
    if headers:
        members = [
            _string("a header", k) + ":" + _string("a header", v) for k, v in headers.items()
        ]
        text += ',"headers":{' + ",".join(members) + "}"
    if to is not None:
        text += ',"to":' + _string("the name of a branch", to)
    return text


def _string(what: str, text: str) -> str:
    _utf8(what, text)
    return quote(text)


def _utf8(what: str, text: object) -> bytes:
    if not isinstance(text, str):
        raise TypeError(f"{what} must be a str, not {type(text).__name__}")
    return text.encode()
