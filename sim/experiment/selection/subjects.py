"""Find the runs and the subjects that the criteria of a selection mean."""

__lazy_modules__ = ["sim.experiment.selection.components"]

from collections.abc import Iterator
from dataclasses import replace

from sim.core.errors import DsimError
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.engine.observed.unrecorded import Unrecorded, unrecorded_message
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.components import components_of, windowed_by_subject
from sim.experiment.selection.criteria import COMPONENT_KEYWORDS, Criteria
from sim.experiment.selection.flows import Users, flows_of
from sim.experiment.selection.names import find_named
from sim.experiment.selection.readers import ComponentReader, FlowReader, SubjectReader


def check_periods(results: Replications) -> None:
    """Raises: DsimError if the results have their flows only for whole runs."""
    if any(run._flow_periods is None and run.measured_s > 0.0 for run in results.runs):
        raise DsimError(f"select: {unrecorded_message([Unrecorded.PERIODS])}")


class ChosenSubjects:
    """The runs, flows and components of a selection. Raises: DsimError for a name that no variant has."""

    def __init__(self, results: Replications, criteria: Criteria) -> None:
        self._names = names = criteria.names
        results = results.only(find_named("variant", names.get("variant", ["*"]), results.variants))
        numbers = find_named("replication", names.get("replication", ["*"]), (str(r.replication) for r in results.runs))
        self.results = replace(results, runs=[run for run in results.runs if str(run.replication) in numbers])

        self._component_keywords = [keyword for keyword in COMPONENT_KEYWORDS if keyword in names]
        self.has_components = bool(self._component_keywords)
        self.users = Users(find_named("source", names.get("source", ()), results.sources), self._regions())
        if self.has_components and (self.users.sources or self.users.regions):
            raise DsimError(
                f"select: only flows are split by source and region, and not a {self._component_keywords[0]}"
            )
        self._flows = self._find_flows()
        is_split = self.users.sources and any(isinstance(one, Flow) and one.is_job for one in self._flows)
        if self._flows and (criteria.conditions or is_split):
            check_periods(self.results)
        self.readers = [*self._flow_readers(), *self._component_readers()]
        self.readers.sort(key=lambda reader: results.variants.index(reader.variant))
        if not self.readers and self._flows:
            raise DsimError("select: these users have no such requests or jobs; choose another source, region or flow")

    def _regions(self) -> list[str]:
        if "region" not in self._names:
            return []
        check_periods(self.results)
        tables = filter(None, (run._flow_periods for run in self.results.runs))
        return find_named("region", self._names["region"], (key.region for t in tables for key in t.keys if key.region))

    def _all_flows(self, variant: str) -> list[TrafficClass | Flow]:
        classes = (TrafficClass(source.name) for source in self.results.models[variant].sources)
        return [*classes, *flows_of(self.results.of(variant)[0])]

    def _find_flows(self) -> list[TrafficClass | Flow]:
        if "flow" not in self._names:
            return [] if self.has_components else list(map(TrafficClass, self.users.sources or self.results.sources))
        known = [flow for variant in self.results.variants for flow in self._all_flows(variant)]
        found = find_named("flow", self._names["flow"], known)
        # A pattern does not select a traffic class beside its own flows, which would count its requests twice.
        return [one for one in found if isinstance(one, Flow) or one.name in self._names["flow"]]

    def _is_of_users(self, subject: TrafficClass | Flow) -> bool:
        if not self.users.sources or (isinstance(subject, Flow) and subject.is_job):
            return True
        return (subject.name.origin if isinstance(subject, Flow) else subject.name) in self.users.sources

    def compared_flows(self, variant: str) -> list[TrafficClass | Flow]:
        """Return the flows for a verdict. Unless some are named, these are all requests and jobs of the users."""
        own = filter(self._is_of_users, self._all_flows(variant))
        return [flow for flow in own if "flow" not in self._names or flow in self._flows]

    def _flow_readers(self) -> Iterator[SubjectReader]:
        groups = [replace(self.users, regions=[region]) for region in self.users.regions] or [self.users]
        readers = []
        for variant in self.results.variants:
            own = set(self.compared_flows(variant))
            readers += [
                FlowReader(self.results, variant, one, users) for one in self._flows if one in own for users in groups
            ]
        in_use = {reader.name for reader in readers if reader.has_items}
        return (reader for reader in readers if reader.name in in_use or not reader.is_split)

    def _component_readers(self) -> Iterator[SubjectReader]:
        for keyword in self._component_keywords:
            known = {variant: components_of(self.results, variant, keyword) for variant in self.results.variants}
            chosen = find_named(keyword, self._names[keyword], (one for own in known.values() for one in own))
            for variant, own in known.items():
                subjects = list(filter(set(own).__contains__, chosen))
                for subject, measures in windowed_by_subject(self.results, variant, subjects).items():
                    yield ComponentReader(self.results, variant, subject, measures)
