"""Converts the JSON of an argument to the type that its parameter is annotated with."""

import inspect
from annotationlib import Format
from base64 import b64decode
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from datetime import date, datetime, time
from decimal import Decimal
from functools import partial
from types import NoneType, SimpleNamespace
from typing import Any, Union, get_args, get_origin, get_type_hints, is_typeddict

Convert = Callable[[Any], Any]

_SCALARS: dict[type, Convert] = {
    Decimal: Decimal,
    bytes: partial(b64decode, validate=True),
    datetime: datetime.fromisoformat,
    date: lambda text: datetime.fromisoformat(text).date(),
    time: time.fromisoformat,
}


def converter(function: Callable[..., Any], *, decimals: bool) -> Convert | None:
    """Return the conversion of the object of arguments, or None if the function asks for none.

    The numbers of that object must have all their digits. Without decimals, those that no
    annotation asks for become floats.
    """
    return _Builder(_unchanged if decimals else _with_floats).members(_parameters(function))


def _parameters(function: Callable[..., Any]) -> dict[str, Any]:
    target = function.func if isinstance(function, partial) else function
    code = inspect.unwrap(target, stop=_may_convert)
    if hasattr(code, "__wrapped__"):  # the decorator may convert the JSON values itself
        return {}

    try:
        # An annotation may name what only a type checker imports.
        parameters = inspect.signature(function, annotation_format=Format.FORWARDREF).parameters
    except ValueError:  # some built-in functions have no signature
        return {}

    names = getattr(code, "__globals__", None) or getattr(inspect.getmodule(code), "__dict__", {})
    hints: dict[str, Any] = {}
    for name, parameter in parameters.items():
        hints |= _hints(SimpleNamespace(__annotations__={name: parameter.annotation}), names)
    return hints


def _may_convert(wrapper: object) -> bool:
    """Report whether a wrapper may change arguments. The caches of functools never do."""
    return not hasattr(wrapper, "cache_info")


def _hints(owner: Any, names: dict[str, Any] | None = None) -> dict[str, Any]:
    try:
        return get_type_hints(owner, names)
    except Exception:  # an annotation may be any text, or name what only a type checker imports
        return {}


class _Builder:
    """Builds conversions. Each method returns None for a type that needs none."""

    def __init__(self, other: Convert, enclosing: tuple[object, ...] = ()) -> None:
        self._other = other
        self._enclosing = enclosing

    def members(self, hints: Mapping[str, Any]) -> Convert | None:
        asked = {name: convert for name, hint in hints.items() if (convert := self._nullable(hint))}
        if not asked:
            return None
        return lambda row: {name: asked.get(name, self._other)(v) for name, v in row.items()}

    def _nullable(self, hint: Any) -> Convert | None:
        convert = self._value(hint)
        if convert is None:
            return None
        return lambda value: None if value is None else convert(value)

    def _value(self, hint: Any) -> Convert | None:
        origin = get_origin(hint)
        parts = [part for part in get_args(hint) if part is not NoneType]
        if origin is Union:
            return self._value(parts[0]) if len(parts) == 1 else None
        if is_typeddict(hint) and hint not in self._enclosing:
            return _Builder(self._other, (*self._enclosing, hint)).members(_hints(hint))

        element = self._nullable(parts[-1]) if parts else None
        if element is None:
            return _SCALARS.get(hint) if isinstance(hint, type) else None
        if origin in (list, Sequence, Collection, Iterable):
            return lambda values: [element(value) for value in values]
        if origin in (dict, Mapping):
            return lambda values: {key: element(value) for key, value in values.items()}
        return None


def _unchanged(value: object) -> object:
    return value


def _with_floats(value: object) -> object:
    if isinstance(value, Decimal):
        return float(value)
    if isinstance(value, list):
        return [_with_floats(element) for element in value]
    if isinstance(value, dict):
        return {name: _with_floats(member) for name, member in value.items()}
    return value
