"""What the sections of a system's summary read."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np

from sim.core.parameters import Settings
from sim.model import Model, Node, Service
from sim.model.forms.parameters import default_as_yaml
from sim.model.steps.step import EndpointName
from sim.scenario.analysis.handlers import AnalysedCallEdge
from sim.scenario.analysis.operational import Loads, OperationalAnalysis
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.variants.shards import group_of


@dataclass
class Variant:
    """A variant's model and document. Unlike `model`, the `analysis` has every autoscaler at its maximum."""

    model: Model
    form: ScenarioForm
    analysis: OperationalAnalysis

    @cached_property
    def loads(self) -> Loads:
        return self.analysis.loads()

    @cached_property
    def services(self) -> dict[str, Service]:
        return {service.name: service for service in self.model.services}

    @cached_property
    def nodes(self) -> dict[str, Node]:
        return {node.name: node for node in self.model.nodes}

    @cached_property
    def shards(self) -> dict[str, list[Service]]:
        """The services of the model, by the name that the file gives them. Shards and copies share one."""
        found: dict[str, list[Service]] = {}
        for service in self.model.services:
            found.setdefault(self.written_name(service.name), []).append(service)
        return found

    @cached_property
    def _helpers(self) -> dict[str, str]:
        owned = self.model.auxiliaries.items()
        return {name: f"{group_of(self.form.given, helper.owner)}-{helper.role}" for name, helper in owned}

    def written_name(self, service: str) -> str:
        """Return the name of a service without the number of its shard or the region of its copy."""
        return self._helpers.get(service) or group_of(self.form.given, service)

    def copy_region(self, service: str) -> str:
        """Return the region of a store's copy, or of one of its helpers; empty for any other service."""
        helper = self.model.auxiliaries.get(service)
        store = self.form.stores.get(helper.owner if helper else service)
        return store._copy_region if store else ""

    def copy_count(self, name: str) -> int:
        """Return the number of regional copies of something that the file names: 1 without `per: region`."""
        return len({self.copy_region(part.name) for part in self.shards[name]})

    def written_endpoint(self, endpoint: EndpointName) -> str:
        return f"{self.written_name(endpoint[0])}.{endpoint[1]}"

    def written_caller(self, edge: AnalysedCallEdge) -> str:
        """Return the traffic class or the endpoint that makes some calls."""
        if edge.client not in self.services:
            return edge.caller
        return self.written_name(edge.client) + edge.caller.removeprefix(edge.client)

    def sources_reaching(self, endpoint: EndpointName) -> np.ndarray:
        """Return whether the requests of each traffic class reach an endpoint."""
        traffic = self.analysis.traffic
        return np.asarray(traffic.visits[:, traffic.number[endpoint]] != 0.0)


def written_settings(settings: object, keys: Iterable[str]) -> dict[str, str]:
    """Return those of the keys that some settings have, with their values as a scenario would write them."""
    rules = settings.parameters if isinstance(settings, Settings) else {}
    values = {key: getattr(settings, rules[key].attribute or key) for key in keys if key in rules}
    return {
        key: default_as_yaml(replace(rules[key], default=value)) for key, value in values.items() if value is not None
    }
