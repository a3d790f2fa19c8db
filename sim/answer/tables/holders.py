"""The flow that holds most of a resource, under the name that the tables give it."""

__lazy_modules__ = ["sim.experiment.selection.holders"]

from collections import Counter
from typing import NamedTuple

from sim.experiment.selection.flows import flows_of
from sim.experiment.selection.holders import main_flow
from sim.experiment.selection.use import Use


class Holder(NamedTuple):
    flow: str
    share: float
    is_estimate: bool


def main_holder(use: Use) -> Holder | None:
    """Return `main_flow`. The only flow of a traffic class has the name of that class."""
    if (found := main_flow(use)) is None:
        return None
    requests = [flow.name for flow in flows_of(use.activities[0].run) if not flow.is_job]
    per_class = Counter(name.origin for name in requests)
    short_names = {str(name): name.origin for name in requests if per_class[name.origin] == 1}
    return Holder(short_names.get(found.flow, found.flow), float(found.share), found.is_estimate)
