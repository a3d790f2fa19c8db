"""The graph of calls, where there are no traces. It is made from links that were seen or guessed."""

from __future__ import annotations

from collections import defaultdict

from sim.core.words import first_few, listed
from sim.importers.known import Basis, ServiceLink, SystemFacts

MOST_VISITS = 100
"""Of one request, by calls that are only guessed. Beyond it, each service calls one of its callees, not all."""
PASSIVE = ("database", "broker")


class Graph:
    """`calls` has no circle. In `order`, callers stand before those that they call."""

    def __init__(self, known: SystemFacts) -> None:
        self.known = known
        self.parts = {name: part for name, part in known.parts.items() if part.role not in ("tool", "load")}
        self.calls: dict[str, list[ServiceLink]] = defaultdict(list)
        links = self._links()
        called = {link.callee for link in links}
        loaded = {link.callee for link in known.links if known.parts[link.caller].role == "load"}
        self.consumes = self._consumers(links, called | loaded)
        """The broker of each service that takes messages."""
        links = [link for link in links if self.consumes.get(link.caller) != link.callee]
        active = [name for name, part in self.parts.items() if part.role not in PASSIVE and name not in self.consumes]
        active.sort(key=lambda name: name not in loaded and not self.parts[name].is_entry)
        self.entries = [name for name in active if name not in called] or active[:1] or list(self.parts)
        self.order = self._walk(links, active)
        self.is_wide = False
        self.is_wide = sum(self.visits().values()) > MOST_VISITS * len(self.entries)

    def _links(self) -> list[ServiceLink]:
        """Where calls of a service were seen, guesses add none."""
        links = [of for of in self.known.links if of.caller in self.parts and of.callee in self.parts]
        seen = {link.caller for link in links if link.basis == Basis.OBSERVED}
        links = [
            link
            for link in links
            if link.basis == Basis.OBSERVED or (link.caller not in seen and self.parts[link.caller].role not in PASSIVE)
        ]
        splits = [part for part in self.parts.values() if part.role == "split" and part.name not in seen]
        return links + [ServiceLink(of.name, name, of.origin, Basis.CONFIGURED) for of in splits for name in of.weights]

    def _consumers(self, links: list[ServiceLink], called: set[str]) -> dict[str, str]:
        """Of those who know a broker, the ones that nobody calls, if there are others who can publish."""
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
        """Depth first, from the entries; a call back to a caller is left out."""
        out: dict[str, list[ServiceLink]] = defaultdict(list)
        for link in links:
            out[link.caller].append(link)
        done, back = dict[str, None](), list[str]()
        for root in (*self.entries, *self.consumes, *active):
            if root in done:
                continue
            self.entries += [root] * (root not in self.entries and root not in self.consumes)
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
            self.known.notes.append(f"Calls that close a circle were left out: {listed(first_few(back, 4))}.")
        depth = dict.fromkeys(done, 0)
        for name in reversed(done):
            depth |= {of.callee: max(depth[of.callee], depth[name] + 1) for of in self.calls[name]}
        return sorted((name for name in self.parts if name in done), key=depth.__getitem__)

    def picks_one(self, name: str) -> bool:
        """Does a request go on to only one of those that it calls?"""
        is_guessed = self.is_wide and all(link.basis < Basis.OBSERVED for link in self.calls[name])
        return self.parts[name].role in ("proxy", "split") or is_guessed

    def visits(self) -> dict[str, float]:
        """Of each part, by one request at each entry, if all calls are as guessed."""
        found = defaultdict(float, dict.fromkeys((*self.entries, *self.consumes), 1.0))
        for name in self.order:
            for link in self.calls[name]:
                found[link.callee] += found[name] / (len(self.calls[name]) if self.picks_one(name) else 1)
        return found
