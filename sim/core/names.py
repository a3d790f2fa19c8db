"""Structured names in results: endpoints, calls, numbered instances, occurrences of faults, and reasons for aborting a
run.

Tables and stored files hold them as strings. `str()` formats a name and `parse` parses it. A test ensures that no other
module does either.
"""

import re
from collections.abc import Container
from functools import lru_cache
from typing import NamedTuple

SOURCE = "source:"
"""Prefix that distinguishes the name of a traffic class (a source of requests) from the names of services and hosts."""
_CALL = re.compile(
    r"(?P<client>[^. ]*)(?:\.(?P<handler>\S+)| in (?P<region>\S+)| \((?P<probe>.*)\))?"
    r" → (?P<to>\S+)(?: \((?P<about>\S+\.\S+)\))?(?: \((?P<twin>\d+)\))?"
)


class Endpoint(NamedTuple):
    """Name of an endpoint, such as `cart.read`; also of a broker's queue or a service's workers."""

    service: str
    name: str

    def __str__(self) -> str:
        return f"{self.service}.{self.name}"

    @staticmethod
    def parse(text: str) -> Endpoint:
        """Parse `service.endpoint`. For a name without a dot, such as that of a traffic class, `name` is empty."""
        service, _, name = text.partition(".")
        return Endpoint(service, name)


class BacklogName(NamedTuple):
    """Name of a queue's backlog: `jobs.emails`, or `log.orders/billing` for one consumer group."""

    queue: Endpoint
    group: str = ""

    def __str__(self) -> str:
        return f"{self.queue}/{self.group}" if self.group else str(self.queue)

    @staticmethod
    def parse(text: str) -> BacklogName:
        queue, _, group = text.partition("/")
        return BacklogName(Endpoint.parse(queue), group)


class CallerName(NamedTuple):
    """Name of a caller: `gateway.checkout`, `users`, `users in eu`, or `gateway (health checks)`."""

    client: str
    """Name of the calling service or traffic source."""
    handler: str = ""
    """The calling endpoint or workers, if the client is a service."""
    region: str = ""
    """Region of the clients, if the traffic source has several."""
    probe: str = ""
    """Name of the probe, if the control plane makes the call."""

    def __str__(self) -> str:
        if self.probe:
            return f"{self.client} ({self.probe})"
        if self.region:
            return f"{self.client} in {self.region}"
        return f"{self.client}.{self.handler}" if self.handler else self.client


class CallName(NamedTuple):
    """Name of a call between two endpoints: `gateway.checkout → cart.read`."""

    caller: CallerName
    to: Endpoint
    about: Endpoint | None = None
    """For a call to a shared cache, the endpoint whose responses it reads or writes."""
    twin: int = 1
    """Number that distinguishes calls which differ only in their policy."""

    def __str__(self) -> str:
        about = f" ({self.about})" if self.about else ""
        return f"{self.caller} → {self.to}{about}{f' ({self.twin})' if self.twin > 1 else ''}"

    @staticmethod
    @lru_cache(maxsize=1 << 16)
    def parse(text: str) -> CallName:
        """Parse the name of a call. Raise ValueError if it is malformed."""
        found = _CALL.fullmatch(text)
        if found is None:
            raise ValueError(f"{text!r} is not a valid call name")
        caller = CallerName(*(found[part] or "" for part in CallerName._fields))
        about = Endpoint.parse(found["about"]) if found["about"] else None
        return CallName(caller, Endpoint.parse(found["to"]), about, int(found["twin"] or 1))


class FlowName(NamedTuple):
    """Name of a flow: `users → web.search`, `celery.slow → worker.thumbnail` or `api.jobs → api.scorers`."""

    origin: str
    """A traffic class, a queue, a Go channel, or `outbox`."""
    handlers: tuple[Endpoint, ...]
    """An endpoint, or the workers of a channel. There are several if services compete for a queue."""

    def __str__(self) -> str:
        return f"{self.origin} → {', '.join(map(str, self.handlers))}"

    @staticmethod
    def parse(text: str) -> FlowName:
        origin, _, handlers = text.partition(" → ")
        return FlowName(origin, tuple(map(Endpoint.parse, handlers.split(", "))))

    @staticmethod
    def origin_of(text: str) -> str:
        """Return the origin of a flow. The name of a traffic class or a queue is its own origin."""
        return text.partition(" → ")[0]

    @staticmethod
    def is_reference(text: str) -> bool:
        """Return whether the subject of a claim names a flow, and not a traffic class or a service."""
        return "." in text or "→" in text

    @staticmethod
    def split_measure(text: str) -> tuple[str, str]:
        """Split `worker.mail.p99` into the subject, which may be empty, and the measure."""
        *subject, measure = re.split(r"\.(?!\d)", text)  # the dot in `p99.99` separates nothing
        return ".".join(subject), measure

    def is_meant_by(self, reference: str) -> bool:
        """Return whether a claim's subject fits: the whole name, either side, or the name without the service."""
        origin, arrow, handler = (part.strip() for part in reference.partition("→"))
        if not arrow:
            return origin in (self.origin, *map(str, self.handlers))
        return origin == self.origin and any(handler in (str(one), one.name) for one in self.handlers)


class RegionalUsers(NamedTuple):
    """The users of a traffic class in one region, as a claim names them: `feed.eu`."""

    source: str
    region: str

    def __str__(self) -> str:
        return f"{self.source}.{self.region}"

    @staticmethod
    def parse(text: str) -> RegionalUsers:
        """Split a subject. The name of a whole traffic class has an empty region."""
        source, _, region = text.partition(".")
        return RegionalUsers(source, region)


class _LinkName(NamedTuple):
    """The gauge of a link or a network interface: `a → b`, `node app-1 → network`."""

    sender: str
    receiver: str

    def __str__(self) -> str:
        return f"{self.sender} → {self.receiver}"

    @staticmethod
    def parse(text: str) -> _LinkName:
        sender, _, receiver = text.partition(" → ")
        return _LinkName(sender, receiver)


class NumberedName(NamedTuple):
    """Name of a node or instance, such as `app-3`, split into its group and number."""

    group: str
    number: int | None
    """The trailing number, or None if the name has none."""

    @staticmethod
    def parse(text: str) -> NumberedName:
        group, _, last = text.rpartition("-")
        return NumberedName(group, int(last) if last.isdecimal() else None)


class ShardName(NamedTuple):
    """Name of a shard, such as `db-s3`, split into its service or store and its number."""

    group: str
    number: int

    def __str__(self) -> str:
        return f"{self.group}-s{self.number}"

    @staticmethod
    def parse(text: str) -> ShardName | None:
        group, _, last = text.rpartition("-s")
        return ShardName(group, int(last)) if group and last.isdecimal() else None


class EarlyStop(NamedTuple):
    """When and why a run stopped early: `stopped at 12 s: more than 100,000 requests in flight (run.max_in_flight)
    …`."""

    when: str
    """Time of the stop, such as `at 12 s`."""
    why: str

    def __str__(self) -> str:
        return f"stopped {self.when}: {self.why}"

    @staticmethod
    def parse(text: str) -> EarlyStop:
        when, _, why = text.removeprefix("stopped ").partition(": ")
        return EarlyStop(when, why)


def strip_source_prefix(name: str) -> str:
    """Return a client's name without the prefix that marks a traffic class: `source:users` gives `users`."""
    return name.removeprefix(SOURCE)


def fault_of_episode(episode: str) -> str:
    """Return a fault's name from the name of its occurrence on one target: `stalls (work-3)` gives `stalls`."""
    return episode.partition(" (")[0]


def chaos_fault_kind(episode: str) -> str:
    """Return the kind of a randomly drawn fault: `chaos 3, crash` gives `crash`."""
    return episode.rpartition(", ")[2]


def unique_name(name: str, taken: Container[str]) -> str:
    """Return the first of `name`, `name_2`, `name_3` … that is not taken."""
    return next(found for n in range(1, 1 << 30) if (found := name if n == 1 else f"{name}_{n}") not in taken)


def version_roles(number: int) -> tuple[str, str]:
    """Return the words in the names of the canaries and the other instances of a service's n-th new version."""
    return ("canary", "new") if number == 1 else (f"canary{number}", f"new{number}")
