"""The resources and waits that processes have named, as a run keeps them: a gauge, a time series and a journal line."""

import json
from collections.abc import Sequence
from typing import Literal, NamedTuple

from sim.core.stored_names import StoredRecord, stored_names
from sim.engine.observed.processes import COMPONENT
from sim.engine.observed.run import Run

NAMED = "named"
"""The journal's event whose subject is an instance, and whose detail is a `NamedResource` as JSON."""


class NamedResource(NamedTuple):
    """A resource or a wait that the instances of a service have."""

    kind: Literal["resource", "wait"]
    """The kind of its gauges and time series."""
    service: str
    name: str
    parameter: str = ""
    """The parameter of the process that sets the capacity, if any."""
    is_reported: bool = False
    """Whether the code allocates it by its own rules, and only reports its use."""

    def gauge_name(self, instance: str) -> str:
        return f"{instance} {self.name}"

    def to_json(self) -> str:
        return json.dumps(_NAMED_RESOURCE.write(self), ensure_ascii=False)


_NAMED_RESOURCE = StoredRecord(NamedResource, stored_names("kind service name parameter is_reported"))


def named_resources(runs: Sequence[Run]) -> dict[NamedResource, list[str]]:
    """Return each resource and wait with the instances that had it in any of the runs."""
    first: dict[tuple[str, str, str], NamedResource] = {}
    instances: dict[NamedResource, dict[str, None]] = {}
    for line in (line for run in runs for line in run.logged(NAMED, COMPONENT)):
        found = _NAMED_RESOURCE.from_json(line.detail)
        identity = found.kind, found.service, found.name
        if found.is_reported or identity not in first:  # an idle instance has reported nothing
            first[identity] = found
        instances.setdefault(NamedResource(*identity), {})[line.subject] = None
    return {first[one.kind, one.service, one.name]: list(names) for one, names in instances.items()}
