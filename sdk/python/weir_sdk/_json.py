"""JSON that refuses NaN and can keep the digits of decimal numbers."""

import json
from base64 import b64encode
from collections.abc import Callable
from dataclasses import dataclass
from datetime import date, time
from decimal import Decimal
from typing import Any, NoReturn

quote: Callable[[str], str] = json.encoder.encode_basestring


@dataclass(frozen=True, slots=True)
class Codec:
    """Converts between values and JSON text."""

    decode: Callable[[str], Any]
    encode: Callable[[object], str]


def to_bytes(text: str) -> bytes:
    """Return JSON text as UTF-8. A lone surrogate becomes its JSON escape."""
    return text.encode("utf-8", "backslashreplace")


def byte_length(text: str) -> int:
    """Return the length of to_bytes(text)."""
    return len(text) if text.isascii() else len(to_bytes(text))


def _refuse_constant(name: str) -> NoReturn:
    raise ValueError(f"{name} is not JSON")


def _refuse_value(value: object) -> NoReturn:
    if isinstance(value, Decimal):
        raise TypeError("a Decimal needs decimals=True in the function's decorator")
    raise TypeError(f"{type(value).__name__} has no JSON form; use dict, list, str or a number")


def _plain_encoder() -> Callable[[object], str]:
    # JSONEncoder.encode builds a C encoder for every value, which costs more than encoding a small
    # one. The constructor is undocumented, so the public encoder is the fallback. Without the check
    # for cycles the encoder has no state, and a cycle ends in RecursionError.
    try:
        make = vars(json.encoder)["c_make_encoder"]
        chunks = make(None, _refuse_value, quote, None, ":", ",", False, False, False)
    except KeyError, TypeError:
        return json.JSONEncoder(
            ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_refuse_value
        ).encode
    return lambda value: "".join(chunks(value, 0))


_encode_plain = _plain_encoder()


def _encode_exact(value: object, other: Callable[[object], str] = _encode_plain) -> str:
    if isinstance(value, Decimal):
        if not value.is_finite():
            raise ValueError(f"{value} has no JSON form")
        return str(value)
    if isinstance(value, dict):
        members = [f"{_member_name(k)}:{_encode_exact(v, other)}" for k, v in value.items()]
        return "{" + ",".join(members) + "}"
    if isinstance(value, list | tuple):
        return "[" + ",".join([_encode_exact(element, other) for element in value]) + "]"
    return other(value)


def encode_sql(value: object) -> str:
    """Return the JSON of a SQL function's result, which may have decimals, bytes and times."""
    try:
        return _encode_plain(value)
    except TypeError:
        return _encode_exact(value, _encode_sql_scalar)


def _encode_sql_scalar(value: object) -> str:
    if isinstance(value, bytes | bytearray | memoryview):
        return quote(b64encode(value).decode())
    if isinstance(value, date | time):
        return quote(value.isoformat())
    return _encode_plain(value)


def _member_name(name: object) -> str:
    if isinstance(name, str):
        return quote(name)
    return _encode_plain({name: 0}).removeprefix("{").removesuffix(":0}")


PLAIN = Codec(json.JSONDecoder(parse_constant=_refuse_constant).decode, _encode_plain)
EXACT = Codec(
    json.JSONDecoder(parse_constant=_refuse_constant, parse_float=Decimal).decode, _encode_exact
)
