"""Label the results that rest on estimated latencies, and give them the range that the estimates allow."""

from collections.abc import Iterator, Sequence

from sim.model import Model, Network
from sim.model.network.links import latency_text
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.variants.unknowns import KEY, Unknown, read_entry
from sim.scenario.yaml.reader import parse_yaml_value

ROUTE_FACTOR = "network.route_factor"
ADVICE = "Measure them if the answer depends on them"


def check_route_factor(form: ScenarioForm, network: Network, findings: Findings) -> None:
    if form.network.route_factor is not None:
        is_used = any(link.estimated_range_s for link in network.links.values())
        text = "no latency is estimated from a distance; add locations, or remove it"
        findings.record_setting_effect(form.network, ("route_factor",), is_used, text)


def route_factor_unknowns(form: ScenarioForm, model: Model, declared: Sequence[Unknown]) -> tuple[Unknown, ...]:
    """Return the route factor as an uncertain value, unless nothing is estimated or the scenario states it."""
    is_stated = form.network.route_factor is not None or any(one.key == ROUTE_FACTOR for one in declared)
    if is_stated or not any(link.estimated_range_s for link in model.network.links.values()):
        return ()
    estimator = form.network.estimator
    phrases = "about: the latency estimated from distance, narrow: measured round-trip times"
    text = f"{{pessimistic: {estimator.high}, optimistic: {estimator.low}, {phrases}}}"
    return (read_entry(ROUTE_FACTOR, parse_yaml_value(text, "", path=(KEY, ROUTE_FACTOR))[0]),)


def estimate_caveats(model: Model) -> Iterator[str]:
    """Yield a sentence about the longest estimated link, if there is one."""
    estimated = {pair: link for pair, link in model.network.links.items() if link.estimated_range_s}
    if estimated:
        (a, b), link = max(estimated.items(), key=lambda item: item[1].latency.mean())
        latency = latency_text(link.latency.mean(), link.estimated_range_s)
        yield f"latencies come from distances; the longest, from {a} to {b}, is {latency} one way"
