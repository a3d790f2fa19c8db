"""Refuse a `guard` whose locks come from several copies of a store with `per: region`.

Each copy numbers its own tokens. The resource would compare them all the same, and blame expired leases for the result.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator

from sim.model import Service
from sim.model.regional_copies import RegionalCopies
from sim.model.steps.guard import Guard
from sim.model.steps.leads import Leads
from sim.model.steps.lock import Lock
from sim.model.steps.step import Step, walk_steps
from sim.model.steps.transaction import Transaction
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm


def check_regional_guards(
    form: ScenarioForm, services: Iterable[Service], copies: RegionalCopies, findings: Findings
) -> None:
    users = defaultdict[str, dict[str, str]](dict)
    for service in services if copies else ():
        for steps in [one.steps for one in service.endpoints] + [one.steps for one in service.workers]:
            elections = frozenset(step.store for step in walk_steps(steps) if isinstance(step, Leads))
            for resource, store in _guarded(steps, elections):
                users[resource][store] = service.name
    for resource, by_store in users.items():
        for store, by_region in copies.items():
            if len(used := [copy for copy in by_region.values() if copy in by_store]) > 1:
                text = (
                    f"got a guard of {resource} under the locks of {used[0]} and {used[1]}, which neither exclude each "
                    f"other nor share their tokens; take the lock in one copy, such as store: {used[0]}, or remove "
                    f"per: region from {store}"
                )
                findings.add(form, ("services", by_store[used[0]]), text)


def _guarded(steps: Iterable[Step], held: frozenset[str]) -> Iterator[tuple[str, str]]:
    """Yield the resource of each guard with each store whose lock it may see. `held` has those of the outer steps."""
    for step in steps:
        if isinstance(step, Guard):
            yield from ((step.resource, store) for store in sorted(held))
        inner = held
        if isinstance(step, Lock) or (isinstance(step, Transaction) and step.mode in ("row", "exclusive") and not held):
            inner = frozenset([step.store])
        for part in step.nested_steps():
            yield from _guarded(part, inner)
