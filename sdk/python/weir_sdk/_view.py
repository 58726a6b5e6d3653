"""Reads the rows of a view. The manual is docs/sql/views.md."""

import json
import ssl
import threading
import time
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ._json import encode_sql, to_bytes
from ._reply import log
from ._view_failover import Instances
from ._view_http import Endpoint, Query, ViewError, is_temporary

Where = Mapping[str, object]
"""Selects rows. A name is a column, alone or followed by .gt, .gte, .lt, .lte or .prefix."""
Offset = tuple[str, int, int]
"""The topic, the partition and the offset of an input record."""
After = Offset | Sequence[Offset]

_COMPARISONS = (".eq", ".gt", ".gte", ".lt", ".lte", ".prefix")
_MIN_PAUSE, _MAX_PAUSE = 0.1, 5.0


@dataclass(frozen=True)
class AsOf:
    """Tells which state of a view a reply shows."""

    checkpoint: int
    age_ms: int
    incomplete: str | None
    """Why the reply may lack an effect or a row. It is usually None."""


@dataclass(frozen=True)
class Row(AsOf):
    """The reply for one key. row is None if the key has no row."""

    row: dict[str, Any] | None


@dataclass(frozen=True)
class Page(AsOf):
    """A reply with several rows, each of which is a dict."""

    rows: list[Any]
    next: str | None
    """Continues a list. It is None on the last page. Other pages can be short, or even empty."""


@dataclass(frozen=True)
class Change:
    """The new row of a key. row is None if it was deleted, or has left the filter."""

    key: tuple[Any, ...]
    row: dict[str, Any] | None


@dataclass(frozen=True)
class Update(AsOf):
    """Brings a copy to a checkpoint: empty it if reset is true, and apply the changes in order."""

    reset: bool
    changes: list[Change]
    resume: str
    """Lets another call of follow continue after this update."""


class View:
    """A view of a running job. Threads may share it. It never goes back to an earlier checkpoint.

    A read can wait for the effect of the records in after, and for min_checkpoint. It waits for up
    to timeout seconds, and raises ViewError or OSError. A number with a fraction is a Decimal.
    Commas in url separate several instances, which the client tries in turn.
    """

    def __init__(
        self,
        name: str,
        *,
        url: str = "http://127.0.0.1:8470",
        token: str | None = None,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        self._name = name
        self._instances = Instances([Endpoint(u.strip(), name, token, tls) for u in url.split(",")])
        self._latest = _Latest()

    def get(
        self,
        key: object,
        *,
        after: After = (),
        min_checkpoint: int | None = None,
        timeout: float | None = None,
    ) -> Row:
        """Return the row of a key. A key of several columns is a tuple."""
        page = self.get_many([key], after=after, min_checkpoint=min_checkpoint, timeout=timeout)
        return Row(page.checkpoint, page.age_ms, page.incomplete, page.rows[0])

    def get_many(
        self,
        keys: Iterable[object],
        *,
        after: After = (),
        min_checkpoint: int | None = None,
        timeout: float | None = None,
    ) -> Page:
        """Return a row or None for each of up to 1,000 keys, all from one checkpoint."""
        if isinstance(keys, str | bytes):
            raise TypeError("get_many takes a list of keys; use get for one key")
        # Keys go in the body, because a path cannot hold each of them, such as "" and "..".
        body = to_bytes(encode_sql({"keys": [*keys]}))
        return self._read(_offsets(after), body, min_checkpoint or 0, timeout)

    def list(
        self,
        where: Where | None = None,
        *,
        limit: int | None = None,
        descending: bool = False,
        page: str | None = None,
        after: After = (),
        min_checkpoint: int | None = None,
        timeout: float | None = None,
    ) -> Page:
        """Return one page of rows. page is the next of the previous one."""
        paging = _given(limit=limit, order="desc" if descending else None, page=page)
        query = _filters(where) + paging + _offsets(after)
        return self._read(query, None, min_checkpoint or 0, timeout)

    def pages(self, where: Where | None = None, **options: Any) -> Iterator[Page]:
        """Yield all pages. Each has its own checkpoint. The options are those of list."""
        while True:
            page = self.list(where, **options)
            yield page
            if not page.next:
                return
            options["page"] = page.next

    def follow(self, where: Where | None = None, *, resume: str | None = None) -> Generator[Update]:
        """Yield the matching rows, and then their changes.

        After a lost connection, follow logs a warning and continues without a gap.
        """
        filters = _filters(where)
        pause = _MIN_PAUSE
        while True:
            try:
                for update in self._updates(filters + _given(resume=resume)):
                    resume, pause = update.resume, _MIN_PAUSE
                    yield update
            except (OSError, ViewError) as error:
                if not is_temporary(error):
                    raise
                log.warning("cannot follow the view %s; trying again: %s", self._name, error)
            time.sleep(pause)
            pause = min(2 * pause, _MAX_PAUSE)

    def _read(self, query: Query, body: bytes | None, wanted: int, timeout: float | None) -> Page:
        for _ in range(2):  # the first request may have a checkpoint of an earlier epoch
            reply = self._instances.call(query + self._latest.required(wanted), body, timeout)
            self._latest.note(reply)
            if reply["checkpoint"] >= wanted:
                break
        return Page(*_as_of(reply), reply["rows"], reply.get("next"))

    def _updates(self, query: Query) -> Iterator[Update]:
        reset = False
        changes: list[Change] = []
        for event, token, data in self._instances.events(query + self._latest.required(0)):
            if event == "reset":
                reset, changes = True, []
            elif event == "changes":
                changes += [Change(tuple(c["key"]), c["row"]) for c in data["changes"]]
            elif event == "checkpoint":
                self._latest.note(data)
                yield Update(*_as_of(data), reset, changes, token)
                reset, changes = False, []


class _Latest:
    """The highest checkpoint of a view's replies. The numbers start again in a new epoch."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._epoch = ""
        self._checkpoint = 0

    def note(self, reply: dict[str, Any]) -> None:
        with self._lock:
            if reply["epoch"] != self._epoch or reply["checkpoint"] > self._checkpoint:
                self._epoch, self._checkpoint = reply["epoch"], reply["checkpoint"]

    def required(self, wanted: int) -> Query:
        """Return the parameters that wait for this checkpoint, or for wanted if that is higher."""
        with self._lock:
            if wanted > self._checkpoint or not self._checkpoint:
                return _given(min_checkpoint=wanted or None)
            return _given(min_checkpoint=self._checkpoint, epoch=self._epoch)


def _as_of(reply: dict[str, Any]) -> tuple[int, int, str | None]:
    return reply["checkpoint"], reply["age_ms"], reply.get("incomplete")


def _given(**parameters: object) -> Query:
    return [(name, str(value)) for name, value in parameters.items() if value is not None]


def _offsets(after: After) -> Query:
    records: Any = [after] if after and isinstance(after[0], str) else after
    return [("after", f"{topic}:{partition}:{offset}") for topic, partition, offset in records]


def _filters(where: Where | None) -> Query:
    query = []
    for name, value in (where or {}).items():
        if value is None or isinstance(value, list | tuple | set | dict):
            raise ValueError(f"the filter {name} needs a single value, and no None or list")
        text = encode_sql(value)
        # With .eq, a column may have the name of a parameter.
        parameter = name if name.endswith(_COMPARISONS) else f"{name}.eq"
        query.append((parameter, json.loads(text) if text.startswith('"') else text))
    return query
