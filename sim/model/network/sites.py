"""What a scenario says about a site of the network, besides its links."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Site:
    """A vertex of a graph, or a zone or rack that has a location. Only results and plots read it."""

    zone: str | None = None
    rack: str | None = None
    host: bool = False
    """Whether nodes are placed here by default."""
    latitude: float | None = None
    longitude: float | None = None
    """Degrees north and east."""
    pos: tuple[float, float] | None = None
    """The position in a drawing, in any unit, as networkx's geometric graphs have it."""
