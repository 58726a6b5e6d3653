"""Reads and checks the body of a call."""

from base64 import b64decode
from typing import Any

from ._json import Codec


class CallError(Exception):
    """The whole call fails with an HTTP status."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status


class Event[E]:
    """A record or a timer. E is the type of a record's value, which is not checked."""

    __slots__ = ("_clock", "_fields", "_key_bytes", "key", "time", "timer", "value")

    key: str | None
    """The key. It is None if the record has none, or if the key is not UTF-8."""
    value: E | None
    """The value, which is bytes for the format raw. It is None for a timer and a tombstone."""
    timer: str | None
    """The name of the timer that is due, or None for a record."""
    time: int
    """The event time, else the Kafka timestamp, or the time of the timer, in epoch milliseconds."""

    def __init__(self, key: str | None, key_bytes: bytes | None, fields: dict[str, Any]) -> None:
        self.key = key
        self._key_bytes = key_bytes
        self._fields = fields
        self.time = time = fields.get("time", "")
        self._clock: int = fields.get("due", time)
        if type(time) is not int or type(self._clock) is not int:
            raise ValueError("time and due must be integers")
        if "value" in fields:
            self.value = fields["value"]
            self.timer = None
        else:
            self.value = None
            self.timer = fields.get("timer")
            if type(self.timer) is not str:
                raise ValueError("expected a value or the name of a timer")

    @property
    def tombstone(self) -> bool:
        """Whether the event is a record without a value."""
        return self.value is None and self.timer is None

    @property
    def id(self) -> str | None:
        """An idempotency key for effects outside Weir, or None if a replay could change it."""
        return self._fields.get("id")

    @property
    def checkpoint(self) -> int | None:
        """For a delivered record, a checkpoint that includes it. Pass it to a read of a View."""
        return self._fields.get("checkpoint")

    @property
    def tries(self) -> int:
        """How often RetryKey has postponed the event."""
        return int(self._fields.get("tries") or 0)

    @property
    def key_bytes(self) -> bytes | None:
        """The bytes of the key, also if they are not UTF-8."""
        return self._key_bytes if self.key is None else self.key.encode()

    @property
    def headers(self) -> dict[str, str]:
        """The record's headers whose values are UTF-8."""
        return self._fields.get("headers") or {}

    @property
    def binary_headers(self) -> dict[str, bytes]:
        """The record's other headers."""
        encoded = self._fields.get("headers_base64") or {}
        return {name: b64decode(value) for name, value in encoded.items()}


Entry = tuple[Any, list[Event[Any]]]
"""The state and the events of one key."""


def parse(body: bytes, codec: Codec) -> tuple[int | None, bool, list[Entry]]:
    """Return the wall clock if timers run on it, whether keys can be retried, and the entries."""
    try:
        call = codec.decode(body.decode())
    except (ValueError, ArithmeticError, RecursionError) as error:
        raise CallError(400, f"the body cannot be read as JSON: {error}") from None
    if type(call) is not dict or type(call.get("keys")) is not list:
        raise CallError(400, "the body must be an object with the array keys")
    if type(call.get("version")) is not int or call["version"] != 1:
        raise CallError(400, "version must be 1; a newer protocol needs a newer SDK")
    now, raw = call.get("now"), call.get("raw") is True
    if now is not None and type(now) is not int:
        raise CallError(400, "now must be an integer")
    entries: list[Entry] = []
    try:
        for fields in call["keys"]:
            entries.append(_entry(fields, raw))
    except ValueError as error:
        raise CallError(400, f"keys[{len(entries)}]{error}") from None
    _share_checkpoint(call)
    return now, call.get("retry") is True, entries


def _share_checkpoint(call: dict[str, Any]) -> None:
    """Copy the checkpoint of a checked call into the fields of its events."""
    checkpoint = call.get("checkpoint")
    if checkpoint is None:
        return
    if type(checkpoint) is not int:
        raise CallError(400, "checkpoint must be an integer")
    for entry in call["keys"]:
        for fields in entry["events"]:
            fields["checkpoint"] = checkpoint


def _entry(fields: Any, raw: bool) -> Entry:
    """Return an entry. The text of a ValueError starts with the place inside the entry."""
    items = fields.get("events") if type(fields) is dict else None
    if type(items) is not list or not items:
        raise ValueError(": expected an object with at least one element in events")
    key, key_bytes = fields.get("key"), None
    if type(key) is not str:
        if key is not None:
            raise ValueError(".key: expected a string or null")
        if "key_base64" in fields:
            key_bytes = _from_base64(fields["key_base64"], ".key_base64: expected base64")
    events: list[Event[Any]] = []
    try:
        for item in items:
            if type(item) is not dict:
                raise ValueError("expected an object")
            event: Event[Any] = Event(key, key_bytes, item)
            if raw and event.value is not None:
                event.value = _from_base64(event.value, "a raw value must be base64")
            events.append(event)
    except ValueError as error:
        raise ValueError(f".events[{len(events)}]: {error}") from None
    return fields.get("state"), events


def _from_base64(text: Any, problem: str) -> bytes:
    try:
        return b64decode(text, validate=True)
    except TypeError, ValueError:
        raise ValueError(problem) from None
