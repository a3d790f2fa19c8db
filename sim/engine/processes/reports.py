"""Write the measurements of processes to the journal, and warn about costs and data that the scenario leaves out."""

import json
import math
from array import array
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from numbers import Real
from typing import Any

import numpy as np

from sim.core.errors import DsimError
from sim.core.project.libraries import library_versions
from sim.engine.cluster import Cluster
from sim.engine.observed.processes import COMPONENT, RECORDED, RECORDED_VALUES, WARNING, Recorded
from sim.engine.observed.run import Run
from sim.engine.processes.keys import CallKeys
from sim.engine.processes.messages import Message, value_and_key
from sim.model import Service
from sim.model.bandwidths import bandwidths_bps
from sim.model.steps.cpu import Cpu
from sim.model.steps.effects.reach import handlers_of, reachable_steps
from sim.model.steps.process import RunProcess
from sim.model.steps.step import walk_steps

SIZE_FACTOR, FAN_OUT, NOTABLE_CORES = 2.0, 2, 0.1
"""The thresholds of warnings: content over its stated size, messages sent for each received, and the cores that
sending would take if it cost as much as receiving."""


class Reports:
    def __init__(self, cluster: Cluster, keys: CallKeys) -> None:
        self._keys = keys
        self._cluster, self._env, self._model = cluster, cluster.env, cluster.env.tables.model
        self._values = defaultdict[str, "array[float]"](lambda: array("d"))
        self.sent, self.served = Counter[str](), Counter[str]()
        """The messages of each instance."""
        self.largest_bytes = defaultdict[tuple[int, str], float](float)
        """The largest content by call edge, and `request` or `response`."""
        self.forwarded: set[tuple[str, str]] = set()
        """The classes and coroutines that have returned a value through built-in steps."""
        stores = {one.name: one for one in self._model.directories}
        self.store_edges = {
            row: stores[e.service] for row, e in enumerate(self._env.tables.edges) if e.service in stores
        }
        """The store of each call edge that leads to one, until a call there has had its arguments discarded."""
        self.imported_packages: set[str] = set()
        """The top-level modules that hosted applications have imported."""
        self.shared_modules = defaultdict[str, set[str]](set)
        """The modules and variables that their instances share, by the reason."""
        self.unconfigured_modules: set[str] = set()
        """The modules that a host has changed, but of which its instances get unchanged copies."""
        self._warnings: set[tuple[str, str]] = set()
        cluster.on_run_end.append(self._log)

    def add_libraries_to(self, run: Run) -> None:
        run._packages = tuple(sorted(self.imported_packages))
        run._library_versions = library_versions(self.imported_packages)

    def sharing_warnings(self) -> dict[str, str]:
        """Return the warnings about the isolation of hosted instances, each with its advice."""
        warnings = {}
        for reason, names in sorted(self.shared_modules.items()):
            text = f"all hosted instances and runs share the state of {', '.join(sorted(names))} ({reason})"
            warnings[text] = "Real processes would not, so set up state in the application's modules or in create_app"
        for name in sorted(self.unconfigured_modules):
            text = f"each hosted instance imports {name} anew, without the changes made outside create_app"
            warnings[text] = "Make these changes in create_app"
        return warnings

    def note_arguments(self, edge: int, args: Sequence[Any], kwargs: Mapping[str, Any]) -> None:
        """Warn if a plain call to a store has arguments that are neither its key nor a message."""
        store = self.store_edges[edge]
        if (is_broker := hasattr(store.settings, "consuming")) and value_and_key(args, kwargs):
            return
        takes_key = "key" not in kwargs and not is_broker
        if len(args) > takes_key or kwargs.keys() - {"key"}:
            del self.store_edges[edge]
            name = self._keys.unsharded_name(store.name)
            has_client = getattr(store.settings, "_holds_data", False)
            advice = f'Use the client self.{store.kind}("{name}")' if has_client else "Keep the data in a process"
            self.warn(
                f"{name} discards the arguments of a call that it cannot run as a command, and returns None", advice
            )

    def record(self, name: str, value: object) -> None:
        if not (isinstance(name, str) and isinstance(value, Real | np.bool_) and math.isfinite(value)):
            raise DsimError(f"record: got {name!r:.40}, {value!r:.40}; must be a name and a finite number")
        if self._model.run.warmup_s <= self._env.now <= self._model.run.duration_s:
            self._values[name].append(float(value))

    def note_sizes(self, edge: int, request: Message | None, response_bytes: float) -> None:
        for key, size in ("request", request.size_bytes if request else 0.0), ("response", response_bytes):
            if edge >= 0 and size > self.largest_bytes[edge, key]:
                self.largest_bytes[edge, key] = size

    def _log(self) -> None:
        for name, values in self._values.items():
            quantiles = np.quantile(values, [0.0, 0.5, 0.95, 0.99, 1.0], method="inverted_cdf").tolist()
            summary = Recorded(len(values), total := math.fsum(values), total / len(values), *quantiles)
            self._cluster.record(COMPONENT, RECORDED, name, json.dumps(RECORDED_VALUES.write(summary)))
        for service in self._model.services:
            self._check_fan_out(service)
        if self._model.network.has_latency or bandwidths_bps(self._model):
            self._check_sizes()
        if self.forwarded:
            self._check_caches()
        for text, advice in self.sharing_warnings().items():
            self.warn(text, advice)

    def warn(self, text: str, advice: str) -> None:
        if (text, advice) not in self._warnings:
            self._warnings.add((text, advice))
            self._cluster.record(COMPONENT, WARNING, text, advice)

    def _check_fan_out(self, service: Service) -> None:
        steps, names = list(walk_steps(service.steps)), [instance.name for instance in service.all_instances]
        if not any(isinstance(step, RunProcess) and step.message_cpu_s is None for step in steps):
            return
        work_s = min((step.work.mean() for step in steps if isinstance(step, Cpu)), default=0.0)
        most = max((self.sent[name] for name in names if self.sent[name] > FAN_OUT * self.served[name]), default=0)
        if most * work_s > NOTABLE_CORES * self._env.now:
            text = f"{service.name} makes several calls per request, and they and their replies cost it no CPU time"
            self.warn(text, "Give it a message_cpu, such as 20us, or 0s if they are free")

    def _check_sizes(self) -> None:
        endpoints = {(service.name, one.name): one for service in self._model.services for one in service.endpoints}
        for (row, key), size in self.largest_bytes.items():
            edge = self._env.tables.edges[row]
            endpoint = endpoints[edge.service, edge.endpoint]
            is_stated = endpoint._unsized is not None and key not in endpoint._unsized
            if is_stated and size > SIZE_FACTOR * getattr(endpoint, f"{key}_bytes"):
                text = (
                    f"{key}s of {edge.callee_endpoint} contain over twice their stated size, which is what links carry"
                )
                self.warn(text, f"Remove `{key}` from {edge.service}, so that the size follows the content")

    def _check_caches(self) -> None:
        edges, handlers = self._env.tables.edges, handlers_of(self._model.services)
        cached = [edge for edge in edges if edge.policy.filters.get("cache") and not edge.is_root]
        for edge in cached + [edges[edge.about] for edge in edges if edge.asks]:
            steps = reachable_steps(handlers[edge.service, edge.endpoint], handlers, through_code=False)
            if any(isinstance(one, RunProcess) and (one.process.name, one.endpoint) in self.forwarded for one in steps):
                text = f"the cache of {edge.client} keeps no data, so its hits for {edge.callee_endpoint} return None"
                self.warn(text, "Write cache: none there, and cache in a process")
