"""Controls that the page offers from the start, chosen from the scenario without simulating it."""

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Any

from sim.scenario import Scenario
from sim.scenario.analysis import explain
from sim.ui.page.controls.knobs import Knob, control_for_range, overlaps_any
from sim.ui.page.controls.probe import MOST_SERVICES, ProbeCandidate, call_policy_candidates, service_size_candidates

FIRST_ROW = 4
"""Number of controls that the page shows without scrolling or a click on More."""


def suggested_controls(scenario: Scenario, variant: str, known: Sequence[Knob]) -> list[Knob]:
    """Return controls that fill the first row beside the `known` ones: the size of the busiest service, then the
    timeouts and retries that the file sets. A file with `play:` has made its own choice."""
    if scenario.play or len(known) >= FIRST_ROW or len(scenario.resolve(variant).services) > MOST_SERVICES:
        return []
    keys = [knob["key"] for knob in known]
    ranges = (candidate.range for candidate in _candidates(scenario, variant))
    found = (
        control_for_range(scenario, variant, one, "suggested") for one in ranges if not overlaps_any(one.key, keys)
    )
    return list(islice(filter(None, found), FIRST_ROW - len(known)))


def _candidates(scenario: Scenario, variant: str) -> Iterator[ProbeCandidate]:
    tree: Any = scenario.forms[variant].given
    if name := _busiest_service(scenario, variant, list(tree.get("services", {}))):
        yield from islice(service_size_candidates(scenario, variant, f"services.{name}", tree["services"][name]), 1)
    prefixes = ["defaults.calls"] if "calls" in tree.get("defaults", {}) else []
    for prefix in (*prefixes, *(f"traffic.{source}" for source in islice(tree["traffic"], 1))):
        for candidate in call_policy_candidates(scenario, variant, prefix):
            if not candidate.range.key.endswith(".balance"):
                yield candidate


def _busiest_service(scenario: Scenario, variant: str, names: Sequence[str]) -> str | None:
    """Return which of the named services uses the most utilized resource, by operational analysis. An autoscaled
    service is left out, because its number of instances is only the initial one."""
    tree: Any = scenario.forms[variant].given
    fixed = {name for name in names if not tree["services"][name].get("autoscale")}
    explanation = explain(scenario.resolve(variant))
    service_at = {
        place: one.service
        for one in explanation.placement
        if one.service in fixed
        for place in (one.instance, one.node)
    }
    return next((service_at[station.name] for station in explanation.stations if station.name in service_at), None)
