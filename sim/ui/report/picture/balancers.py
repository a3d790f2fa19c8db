"""The balancing policies, and each server's share of the calls."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from sim.engine.observed.run import Run
from sim.experiment.selection.activity import proportions
from sim.experiment.selection.levels import has_instance_outcomes, outcomes_at
from sim.ui.report.picture.parts import Plain

MOST_IN_CAPTION = 3


class Balancer(NamedTuple):
    """How a service or a traffic class chooses among the instances of a service."""

    caller: str
    by_source: bool
    callee: str
    policy: str


def balanced_services(model: Plain) -> dict[str, list[str]]:
    """Return the instances of each service that has several. Stores route their own requests."""
    stores = {one["name"] for one in model["directories"]}
    instances = {one["name"]: [*one["instances"], *one["spare"]] for one in model["services"] if one["endpoints"]}
    return {
        name: [one["name"] for one in own] for name, own in instances.items() if len(own) > 1 and name not in stores
    }


def balancers(model: Plain) -> list[Balancer]:
    calls = [
        (source["name"], True, target["service"], source["policy"])
        for source in model["sources"]
        for target in source["targets"]
    ]
    for service in model["services"]:
        calls += [(service["name"], False, *call) for call in _calls_in([service["endpoints"], service["workers"]])]
    callees = balanced_services(model)
    found = (
        Balancer(*call[:3], call[3]["balance"]["policy"].replace("_", " ")) for call in calls if call[2] in callees
    )
    return list(dict.fromkeys(found))


def _calls_in(value: object) -> Iterator[tuple[str, Plain]]:
    """Yield the callee and the policy of each call within some steps."""
    if isinstance(value, Mapping) and "service" in value and isinstance(value.get("policy"), Mapping):
        yield value["service"], value["policy"]
    elif isinstance(value, Mapping | list | tuple):
        for item in value.values() if isinstance(value, Mapping) else value:
            yield from _calls_in(item)


def policy_captions(model: Plain) -> Iterator[str]:
    """Yield a line such as `Balancing: round robin to api; least connections to web`, if any call is balanced."""
    callees: dict[str, dict[str, None]] = {}
    for one in balancers(model):
        callees.setdefault(one.policy, {})[one.callee] = None
    texts = [
        f"{policy} to {', '.join(names) if len(names) <= MOST_IN_CAPTION else f'{len(names):,} services'}"
        for policy, names in callees.items()
    ]
    if texts:
        yield f"Balancing: {'; '.join(texts[:MOST_IN_CAPTION])}{'; …' * (len(texts) > MOST_IN_CAPTION)}"


def arrivals_by_instance(run: Run, instances: Sequence[str]) -> np.ndarray:
    """Return the calls that arrive at each instance, with shape (instances, windows); 0 if the run has not counted."""
    if not has_instance_outcomes([run]):
        return np.zeros((len(instances), len(run.windows)))
    return np.asarray(outcomes_at(run, instances)[0])


def shares_by_window(model: Plain, run: Run) -> dict[str, np.ndarray]:
    """Return each instance's share of the calls that arrive at its service, for the services that get any."""
    found: dict[str, np.ndarray] = {}
    for instances in balanced_services(model).values():
        if (arrivals := arrivals_by_instance(run, instances)).any():
            found.update(zip(instances, proportions(arrivals), strict=True))
    return found
