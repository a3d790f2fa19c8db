"""Measured latencies between places. `latency_tables` reads them from a file."""

from collections.abc import Iterable, Mapping

from sim.model.network.geography import plain_name

Pair = tuple[str, str]


class LatencyMatrix(dict[Pair, float]):
    """One-way latencies in seconds, by the plain names of sender and receiver."""

    file = ""
    places: Mapping[str, str] = {}
    """The table's spelling of each plain name."""
    interpretation = ""
    """Which columns were read and how samples were combined; empty if the table left no choice."""
    doubt = ""
    """Why the table may have been misread, and how to settle that; empty if its headers are clear."""
    alternative: LatencyMatrix | None = None
    """The table as the releases before 0.5.0 read it, if they chose other columns."""

    def for_places(self, names: Iterable[str]) -> LatencyMatrix:
        """Return this reading of the table, unless only the alternative has a latency between two of these places."""
        places = set(map(plain_name, names))
        if self.alternative is None or any(map(places.issuperset, self)):
            return self
        return self.alternative if any(map(places.issuperset, self.alternative)) else self
