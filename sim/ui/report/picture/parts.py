"""The parts of the picture, and the names by which measurements and faults find them.

Coordinates are in pixels from the top left corner; 100 pixels are one inch.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple

Plain = Mapping[str, Any]
"""A model, or a piece of one, as plain data."""
Point = tuple[float, float]
PartKind = Literal["region", "zone", "vertex", "link", "machine", "instance", "clients"]

HEADER, ROW, TILE, PADDING, GAP = 21.0, 15.0, 19.0, 7.0, 8.0
"""The heights of a part's title, of a meter and of an instance, and the space within and between parts."""
CHAR_WIDTH = 7.0
"""A generous mean width of the characters of a title."""


class Subject(NamedTuple):
    """Something in the model that a part stands for. Nodes, disks and links are named as their gauges are."""

    kind: str
    name: str

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"


def link_between(sender: str, receiver: str) -> Subject:
    """Return one direction of the link between two sites."""
    return Subject("link", f"{sender} → {receiver}")


class Meter(NamedTuple):
    """A bar that shows the highest utilization among some resources. `title` names its chart."""

    label: str
    title: str
    resources: tuple[Subject, ...]


class Box(NamedTuple):
    x: float
    y: float
    width: float
    height: float

    @property
    def centre(self) -> Point:
        return self.x + self.width / 2.0, self.y + self.height / 2.0

    def overlaps(self, other: Box) -> bool:
        is_beside = self.x + self.width <= other.x or other.x + other.width <= self.x
        return not (is_beside or self.y + self.height <= other.y or other.y + other.height <= self.y)


@dataclass(eq=False)
class Part:
    """A box with a title, a short `aside` to the right of it, its meters, and then its children."""

    kind: PartKind
    name: str
    title: str
    aside: str = ""
    subjects: tuple[Subject, ...] = ()
    meters: tuple[Meter, ...] = ()
    children: list[Part] = field(default_factory=list)
    box: Box | None = None
    """None until it is placed, and for a link whose label has no room."""
    path: tuple[Point, ...] = ()
    """The line of a link. One that stands for the links within a place has none."""
    zones: tuple[str, ...] = ()
    """The zone of a zone or a machine, or the two zones of a link, by which the page finds their settings."""

    def names(self, kind: str) -> list[str]:
        return [subject.name for subject in self.subjects if subject.kind == kind]

    def with_descendants(self) -> Iterator[Part]:
        yield self
        for child in self.children:
            yield from child.with_descendants()

    @property
    def content_top(self) -> float:
        """The distance from its top to its first child."""
        return HEADER + ROW * len(self.meters) + (3.0 if self.meters else 0.0)

    def move(self, right: float, down: float) -> None:
        for part in self.with_descendants():
            part.box = part.box and part.box._replace(x=part.box.x + right, y=part.box.y + down)
            part.path = tuple((x + right, y + down) for x, y in part.path)


@dataclass(frozen=True)
class MachinePicture:
    """The placed parts, each after the one that contains it. `captions` are lines of text for below the picture."""

    parts: tuple[Part, ...]
    width: float
    height: float
    captions: tuple[str, ...] = ()
    alternatives: tuple[MachinePicture, ...] = ()
    """Other arrangements of the same parts. The page draws the one that fits its room best."""

    def to_dict(self) -> dict[str, Any]:
        """Return `MachinePicture` of `protocol.ts`."""
        alternatives = [picture._layout_json(_place_json) for picture in self.alternatives]
        return self._layout_json(_part_json) | {"captions": self.captions, "alternatives": alternatives}

    def _layout_json(self, part_json: Callable[[Part], dict[str, Any]]) -> dict[str, Any]:
        return {"width": round(self.width), "height": round(self.height), "parts": list(map(part_json, self.parts))}


def _place_json(part: Part) -> dict[str, Any]:
    box, path = part.box and [round(value) for value in part.box], [[round(x), round(y)] for x, y in part.path]
    return {"title": part.title, "box": box, "path": path}


def _part_json(part: Part) -> dict[str, Any]:
    return _place_json(part) | {
        "kind": part.kind,
        "name": part.name,
        "aside": part.aside,
        "subjects": list(map(str, part.subjects)),
        "meters": [{"label": meter.label, "title": meter.title} for meter in part.meters],
        "zones": part.zones,
    }


def picture_of(roots: Iterable[Part], captions: Iterable[str] = ()) -> MachinePicture:
    """Return the picture of some placed parts, which are moved so that it begins at the origin."""
    roots = list(roots)
    parts = [part for root in roots for part in root.with_descendants()]
    corners = [point for part in parts for point in _corners(part)] or [(0.0, 0.0)]
    (left, right), (top, bottom) = ((min(values), max(values)) for values in zip(*corners, strict=True))
    for root in roots:
        root.move(-left, -top)
    return MachinePicture(tuple(parts), right - left, bottom - top, tuple(captions))


def _corners(part: Part) -> Iterator[Point]:
    yield from part.path
    if part.box:
        yield from ((part.box.x, part.box.y), (part.box.x + part.box.width, part.box.y + part.box.height))


def shortened(text: str, width: float) -> str:
    """Return a title that fits a width. It keeps its end, where names differ."""
    room = max(int(width / CHAR_WIDTH), 5)
    return text if len(text) <= room else f"{text[: room - 4]}…{text[-3:]}"


def fit_on_screen(width: float, height: float) -> float:
    """Return the zoom at which a picture of this size fills the room that a page or a slide usually has for it."""
    return min(900.0 / max(width, 1.0), 560.0 / max(height, 1.0))
