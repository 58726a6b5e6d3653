"""Handle Weir's calls: one function per event, with keyed state and timers.

This package is part of Weir and licensed under Apache 2.0. Its manual is docs/build/python.md.
"""

from ._app import App
from ._context import Context, Reject, Retry, RetryKey
from ._request import Event

__all__ = ["App", "Context", "Event", "Reject", "Retry", "RetryKey"]
