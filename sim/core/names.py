"""What results are about: endpoints, calls, numbered instances, episodes of faults, stops at a limit.

Tables and stored files have them as texts. `str()` writes these texts and `read` takes them apart. No other module does
that, and a test holds the package to it.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import NamedTuple

SOURCE = "source:"
"""Before the name of a class of traffic, where it stands among services or hosts."""
_CALL = re.compile(
    r"(?P<client>[^. ]*)(?:\.(?P<handler>\S+)| in (?P<region>\S+)| \((?P<probe>.*)\))?"
    r" → (?P<to>\S+)(?: \((?P<about>\S+\.\S+)\))?(?: \((?P<twin>\d+)\))?"
)


class Endpoint(NamedTuple):
    """`cart.read`; also a queue of a broker, or the workers of a service."""

    service: str
    name: str

    def __str__(self) -> str:
        return f"{self.service}.{self.name}"

    @staticmethod
    def read(text: str) -> Endpoint:
        """Of a bare name, such as that of a source, `name` is empty."""
        service, _, name = text.partition(".")
        return Endpoint(service, name)


class Backlog(NamedTuple):
    """What waits for some consumers: `jobs.mail`, or `log.orders/billing` where each group gets them all."""

    queue: Endpoint
    group: str = ""

    def __str__(self) -> str:
        return f"{self.queue}/{self.group}" if self.group else str(self.queue)

    @staticmethod
    def read(text: str) -> Backlog:
        queue, _, group = text.partition("/")
        return Backlog(Endpoint.read(queue), group)


class Caller(NamedTuple):
    """`gateway.checkout`, `users`, `users in eu`, or `gateway (health checks)`."""

    client: str
    """A service, or a class of traffic."""
    handler: str = ""
    """Of a service: the endpoint, or the workers, that call."""
    region: str = ""
    """Of a class of traffic that has several."""
    probe: str = ""
    """The name of the probe, where the control plane calls."""

    def __str__(self) -> str:
        if self.probe:
            return f"{self.client} ({self.probe})"
        if self.region:
            return f"{self.client} in {self.region}"
        return f"{self.client}.{self.handler}" if self.handler else self.client


class Call(NamedTuple):
    """`gateway.checkout → cart.read`"""

    caller: Caller
    to: Endpoint
    about: Endpoint | None = None
    """Of a call to a shared cache: whose answers it asks for, or keeps."""
    twin: int = 1
    """Its number among calls that differ only in their policy."""

    def __str__(self) -> str:
        about = f" ({self.about})" if self.about else ""
        return f"{self.caller} → {self.to}{about}{f' ({self.twin})' if self.twin > 1 else ''}"

    @staticmethod
    @lru_cache(maxsize=1 << 16)
    def read(text: str) -> Call:
        """Raises: ValueError for a text that is no call."""
        found = _CALL.fullmatch(text)
        if found is None:
            raise ValueError(f"{text!r} is no call")
        caller = Caller(*(found[part] or "" for part in Caller._fields))
        about = Endpoint.read(found["about"]) if found["about"] else None
        return Call(caller, Endpoint.read(found["to"]), about, int(found["twin"] or 1))


class Numbered(NamedTuple):
    """`app-3`: a node or an instance, by its group and its number."""

    group: str
    number: int | None
    """None where the name ends in none."""

    @staticmethod
    def read(text: str) -> Numbered:
        group, _, last = text.rpartition("-")
        return Numbered(group, int(last) if last.isdecimal() else None)


class Stop(NamedTuple):
    """`stopped at 12 s: more than 100,000 requests in flight (run.max_in_flight) …`"""

    when: str
    """`at 12 s`"""
    why: str

    def __str__(self) -> str:
        return f"stopped {self.when}: {self.why}"

    @property
    def in_short(self) -> str:
        """Why, without places and advice."""
        return self.why.partition(" (")[0]

    @staticmethod
    def read(text: str) -> Stop:
        when, _, why = text.removeprefix("stopped ").partition(": ")
        return Stop(when, why)


def client_of(name: str) -> str:
    """`users` of `source:users`; a service is itself."""
    return name.removeprefix(SOURCE)


def cause_of(episode: str) -> str:
    """`stalls` of `stalls (work-3)`: a fault that strikes several targets has an episode for each."""
    return episode.partition(" (")[0]


def drawn_kind(episode: str) -> str:
    """`crash` of `chaos 3, crash`."""
    return episode.rpartition(", ")[2]
