"""Build the call graph from observed or inferred links, for a system without traces."""

from __future__ import annotations

from collections import defaultdict

from sim.core.words import first_few, listed
from sim.importers.known import Basis, ServiceLink, SystemFacts

MAX_VISITS = 100
"""Maximum number of visits per request over inferred links. Beyond it, each service calls one of its callees, not
all."""
PASSIVE = ("database", "broker")


class CallGraph:
    """An acyclic call graph. `order` lists the parts topologically, callers first."""

    def __init__(self, known: SystemFacts) -> None:
        self.known = known
        self.parts = {name: part for name, part in known.parts.items() if part.role not in ("tool", "load")}
        self.calls: dict[str, list[ServiceLink]] = defaultdict(list)
        links = self._usable_links()
        called = {link.callee for link in links}
        loaded = {link.callee for link in known.links if known.parts[link.caller].role == "load"}
        self.consumes = self._consumer_brokers(links, called | loaded)
        """The broker of each service that consumes messages."""
        links = [link for link in links if self.consumes.get(link.caller) != link.callee]
        active = [name for name, part in self.parts.items() if part.role not in PASSIVE and name not in self.consumes]
        active.sort(key=lambda name: name not in loaded and not self.parts[name].is_entry)
        self.entries = [name for name in active if name not in called] or active[:1] or list(self.parts)
        self.order = self._walk(links, active)
        self.is_wide = False
        self.is_wide = sum(self.visits().values()) > MAX_VISITS * len(self.entries)

    def _usable_links(self) -> list[ServiceLink]:
        """Return the links to use. Inferred links are dropped for a service that has observed ones."""
        links = [link for link in self.known.links if link.caller in self.parts and link.callee in self.parts]
        observed_callers = {link.caller for link in links if link.basis == Basis.OBSERVED}
        links = [
            link
            for link in links
            if link.basis == Basis.OBSERVED
            or (link.caller not in observed_callers and self.parts[link.caller].role not in PASSIVE)
        ]
        splits = [part for part in self.parts.values() if part.role == "split" and part.name not in observed_callers]
        return links + [
            ServiceLink(split.name, name, split.origin, Basis.CONFIGURED) for split in splits for name in split.weights
        ]

    def _consumer_brokers(self, links: list[ServiceLink], called: set[str]) -> dict[str, str]:
        """Return the broker of each consumer: a broker's client that has no callers, if other clients can publish."""
        clients: dict[str, list[str]] = defaultdict(list)
        for link in links:
            if self.parts[link.callee].role == "broker" and link.basis < Basis.OBSERVED:
                clients[link.callee].append(link.caller)
        found: dict[str, str] = {}
        for broker, names in clients.items():
            idle = [name for name in names if name not in called and not self.parts[name].is_entry]
            found = (dict.fromkeys(idle, broker) if len(idle) < len(names) else {}) | found
        return found

    def _walk(self, links: list[ServiceLink], active: list[str]) -> list[str]:
        """Fill `calls` depth first from the entry points, dropping back edges, and return the parts in topological
        order."""
        out: dict[str, list[ServiceLink]] = defaultdict(list)
        for link in links:
            out[link.caller].append(link)
        done, back = dict[str, None](), list[str]()
        for root in (*self.entries, *self.consumes, *active):
            if root in done:
                continue
            if root not in self.entries and root not in self.consumes:
                self.entries.append(root)
            path = {root: iter(out[root])}
            while path:
                if (call := next(path[name := next(reversed(path))], None)) is None:
                    done[path.popitem()[0]] = None
                elif call.callee in path:
                    back.append(f"{name} → {call.callee}")
                else:
                    self.calls[name].append(call)
                    path |= {} if call.callee in done else {call.callee: iter(out[call.callee])}
        if back:
            self.known.notes.append(f"Calls that form a cycle were left out: {listed(first_few(back, 4))}.")
        depth = dict.fromkeys(done, 0)
        for name in reversed(done):
            depth |= {link.callee: max(depth[link.callee], depth[name] + 1) for link in self.calls[name]}
        return sorted((name for name in self.parts if name in done), key=depth.__getitem__)

    def picks_one(self, name: str) -> bool:
        """Return whether each request to this part is forwarded to only one of its callees."""
        is_guessed = self.is_wide and all(link.basis < Basis.OBSERVED for link in self.calls[name])
        return self.parts[name].role in ("proxy", "split") or is_guessed

    def visits(self) -> dict[str, float]:
        """Return the visits to each part for one request at each entry point, assuming one call per link."""
        found = defaultdict(float, dict.fromkeys((*self.entries, *self.consumes), 1.0))
        for name in self.order:
            for link in self.calls[name]:
                found[link.callee] += found[name] / (len(self.calls[name]) if self.picks_one(name) else 1)
        return found
