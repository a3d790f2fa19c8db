"""Read the table in `bounds/`: the deployments of each product, and a row for each loss. README.md has the format."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

import yaml

LOSSES = ("process", "host")
DEFAULT_OUTAGE_S = 60.0


class Bound(NamedTuple):
    """The earliest and the latest time of an event, in seconds after the loss."""

    lower_s: float
    upper_s: float


@dataclass(frozen=True, eq=False)
class Deployment:
    """A store or a registry with the settings that give it some roles. `section` is `stores` or `registry`."""

    name: str
    section: str
    kind: str
    settings: dict[str, Any]
    flows: dict[str, Any]
    """The step of each flow. The flows of a registry, and `consume`, have none: `scenarios.py` defines them."""
    variation_of: Deployment | None


@dataclass(frozen=True, eq=False)
class Row:
    """The loss of one role, and the bounds on the harm to each flow."""

    deployment: Deployment
    role: str
    loss: str
    instances: tuple[str, ...]
    """The holders of a role that cannot be derived from the product; otherwise empty."""
    then: str
    """The role whose process dies for good shortly after the loss, if any."""
    outage_s: float | None
    """The time after which the lost members return, or None if they do not."""
    ends: dict[str, Bound]
    begins: dict[str, Bound]
    because: str
    sources: tuple[str, ...]
    known_fault: str

    @property
    def name(self) -> str:
        return f"{self.deployment.name}: {self.role} {self.loss}" + (f", then {self.then}" if self.then else "")


def _read_time_s(written: float | str, outage_s: float) -> float:
    if not isinstance(written, str):
        return float(written)
    match = re.fullmatch(r"return(?: \+ ([0-9.]+))?", written)
    assert match, f"got {written}; must be seconds, `return` or `return + SECONDS`"
    return outage_s + float(match[1] or 0.0)


def _read_bounds(written: dict[str, Any], outage_s: float) -> dict[str, Bound]:
    bounds = {}
    for flows, times in written.items():
        lower, upper = (0, 0) if times == "none" else times
        bounds |= dict.fromkeys(flows.split(), Bound(_read_time_s(lower, outage_s), _read_time_s(upper, outage_s)))
    return bounds


def _read_rows(deployment: Deployment, written: dict[str, Any], sources: dict[str, str]) -> Iterator[Row]:
    outage_s = written.get("for", DEFAULT_OUTAGE_S)
    returns = any("return" in str(times) for times in written["ends"].values())
    for loss in written["as"].split():
        assert loss in LOSSES, f"{deployment.name}: got as: {loss}; must be process or host"
        yield Row(
            deployment,
            written["role"],
            loss,
            tuple(written.get("instances", ())),
            written.get("then", ""),
            outage_s if returns else None,
            _read_bounds(written["ends"], outage_s),
            _read_bounds(written.get("begins", {}), outage_s),
            written["because"],
            tuple(sources[name] for name in written["sources"].split()),
            written.get("known_fault", ""),
        )


def _read_table() -> tuple[dict[str, Deployment], list[Row]]:
    deployments: dict[str, Deployment] = {}
    rows: list[Row] = []
    for file in sorted(Path(__file__).with_name("bounds").glob("*.yaml")):
        product = yaml.safe_load(file.read_text("utf-8"))
        for name, written in product["deployments"].items():
            section = "registry" if "registry" in written else "stores"
            [(kind, settings)] = written["registry" if section == "registry" else "store"].items()
            original = deployments[written["variation_of"]] if "variation_of" in written else None
            flows = original.flows if original else written["flows"]
            deployments[name] = Deployment(name, section, kind, settings, flows, original)
            for row in written["rows"]:
                rows += _read_rows(deployments[name], row, product["sources"])
    return deployments, rows


DEPLOYMENTS, ROWS = _read_table()
