"""Places on Earth, and latencies estimated from their great-circle distances.

The constants of `BETWEEN_REGIONS` were fitted to 361 pairs of AWS and Google Cloud regions (`latency_aws/2020_06_05`
and `latency_gcp` in vitorenesduarte/fantoch aea6e324): the median route factor, and its 5th and 95th percentiles.
"""

import csv
import math
import re
import unicodedata
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import NamedTuple

from sim.core.distributions import Constant
from sim.model.network.links import Link

EARTH_RADIUS_KM, FIBRE_KM_PER_S = 6371.0, 200_000.0
DOMINANCE = 4
"""A name means its largest city if that has this many times the people of the next."""
_OPTIONAL_SUFFIX = re.compile(r" (City|(am|an der|im|upon) .*)$")


class Place(NamedTuple):
    """Coordinates in degrees north and east, and the name of the city, if they come from one."""

    latitude: float
    longitude: float
    city: str = ""

    def distance_km(self, other: Place) -> float:
        a, b, across = map(math.radians, (self.latitude, other.latitude, self.longitude - other.longitude))
        haversine = math.sin((a - b) / 2) ** 2 + math.cos(a) * math.cos(b) * math.sin(across / 2) ** 2
        return 2 * EARTH_RADIUS_KM * math.asin(min(math.sqrt(haversine), 1.0))


class LatencyEstimator(NamedTuple):
    """One-way latency = overhead + route factor × distance ÷ the speed of light in fibre."""

    overhead_s: float
    route_factor: float
    low: float
    high: float

    def estimate(self, link: Link, a: Place, b: Place) -> Link:
        """Return the link with the estimated latency between two places, and with its range."""
        fibre_s = a.distance_km(b) / FIBRE_KM_PER_S
        factors = self.route_factor, min(self.low, self.route_factor), max(self.high, self.route_factor)
        # Rounding keeps runs independent of the last bits of the platform's trigonometry.
        latency_s, low_s, high_s = (float(f"{self.overhead_s + factor * fibre_s:.3g}") for factor in factors)
        return replace(link, latency=Constant(latency_s), estimated_range_s=(low_s, high_s))


BETWEEN_REGIONS = LatencyEstimator(0.0015, 1.6, 1.2, 3.1)
ALONG_EDGES = LatencyEstimator(0.0, 1.0, 1.0, BETWEEN_REGIONS.high)
"""An edge of a graph is one cable, and the graph has the detours. The upper end is an assumption."""


def plain_name(name: str) -> str:
    """Return a name without case, accents, spaces and punctuation."""
    return "".join(filter(str.isalnum, unicodedata.normalize("NFKD", name).casefold()))


@cache
def cities_by_name() -> dict[str, list[tuple[int, Place]]]:
    """Return the cities of each plain name with their populations, the largest first."""
    lines = Path(__file__).with_name("cities.csv").read_text(encoding="utf-8").splitlines()
    cities: dict[str, list[tuple[int, Place]]] = {}
    for name, state, country, north, east, people in csv.reader(line for line in lines if not line.startswith("#")):
        place = Place(float(north), float(east), ", ".join(filter(None, (name, state, country))))
        for spelling in dict.fromkeys((name, _OPTIONAL_SUFFIX.sub("", name))):
            cities.setdefault(plain_name(spelling), []).append((int(people), place))
    return cities


def find_cities(text: str) -> list[Place]:
    """Return the cities that `Dublin`, `Dublin, IE` or `Portland, OR, US` may mean."""
    name, *codes = map(plain_name, text.split(","))
    named = cities_by_name().get(name, [])
    matches = [city for city in named if set(codes) <= set(map(plain_name, city[1].city.split(",")))]
    return [place for people, place in matches if DOMINANCE * people >= matches[0][0]]
