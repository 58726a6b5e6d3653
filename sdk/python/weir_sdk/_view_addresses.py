"""Connects to one of the addresses of a name."""

import random
import socket
import threading
import time
from contextlib import suppress

CONNECT_TIMEOUT = 2.0
"""The seconds after which a connection goes to the next address."""
AVOID_TIME = 5.0
"""The seconds for which an address goes last after a connection to it has failed."""
PROBE_TIMEOUT = 0.25
"""Replaces CONNECT_TIMEOUT when one request finds out whether such an address is back."""


class Addresses:
    """Remembers the addresses of one name that are down, such as those of a lost node."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._avoided_until: dict[str, float] = {}

    def connect(self, host: str, port: int) -> socket.socket:
        found = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
        *others, (last, _) = self._attempts({str(entry[4][0]) for entry in found})
        for address, timeout in others:
            with suppress(OSError):
                return self._dial(address, port, timeout)
        return self._dial(last, port, CONNECT_TIMEOUT)

    def _attempts(self, found: set[str]) -> list[tuple[str, float]]:
        """Return each address with its timeout, in the order in which to try them.

        The order is random, so that a repeated request can reach another instance.
        """
        shuffled, now = random.sample(sorted(found), len(found)), time.monotonic()
        with self._lock:
            down = {a: until for a, until in self._avoided_until.items() if a in found}
            probed = [a for a in shuffled if a in down and down[a] <= now][:1]
            self._avoided_until = down | dict.fromkeys(probed, now + AVOID_TIME)
        others = sorted((a for a in shuffled if a not in probed), key=lambda a: a in down)
        return [(a, PROBE_TIMEOUT) for a in probed] + [(a, CONNECT_TIMEOUT) for a in others]

    def _dial(self, address: str, port: int, timeout: float) -> socket.socket:
        try:
            connected = socket.create_connection((address, port), timeout)
        except ConnectionRefusedError:
            self._forget(address)  # a refusal takes no time, and the instance may be restarting
            raise
        except OSError:
            with self._lock:
                self._avoided_until[address] = time.monotonic() + AVOID_TIME
            raise
        self._forget(address)
        connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return connected

    def _forget(self, address: str) -> None:
        with self._lock:
            self._avoided_until.pop(address, None)
