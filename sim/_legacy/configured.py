"""Write the settings of manifests into a YAML tree, as 0.1.0 did. `SettingsMerger` replaces this."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from sim.core.names import Endpoint
from sim.core.numbers import format_configured_duration
from sim.core.words import listed, truncate_names
from sim.importers.fitting._from_traces.scenario import TraceScenarioBuilder
from sim.importers.fitting._inputs.joining import merge_by_strongest_evidence
from sim.importers.fitting._writing.writer import ServiceSummaryRow
from sim.importers.fitting._writing.yaml_text import (
    CommentedValue,
    Path,
    count_with_noun,
    without_comments,
    without_own_comment,
)
from sim.importers.fitting.merging import (
    MAX_DEFAULT_ROLLOUTS,
    PROBES,
    TIME_TOLERANCE,
    _retry_attempt_count,
    _values_agree,
)
from sim.importers.known import Basis, Fact, Keys, SystemFacts, SystemPart
from sim.importers.manifests._calls.calls import parse_manifest_duration
from sim.model.forms.scalar import to_inline_yaml

LAST = ("consume", "calls", "steps", "endpoints")


class Configured:
    """Changes `tree`. `facts` has all that it wrote, by path.

    Args:
        callees: for each service, the services that it calls.
        draft: what traces showed, if there were any.
        nameless: services whose traces do not tell their instances apart.
    """

    def __init__(
        self,
        tree: dict[str, Any],
        known: SystemFacts,
        callees: Mapping[str, Collection[str]],
        draft: TraceScenarioBuilder | None = None,
        nameless: Collection[str] = (),
    ) -> None:
        self.tree, self.known, self.draft, self.nameless = tree, known, draft, nameless
        self.facts: dict[Path, Fact] = {}
        self.links = {(link.caller, link.callee): link.keys for link in known.links}
        services = without_own_comment(tree["services"])
        for name in services:
            part = known.parts.get(name, SystemPart(name, ""))
            self._keys(part, without_own_comment(services[name]))
            self._calls(part, without_own_comment(services[name]), callees.get(name, ()))
            keys = dict(sorted(without_own_comment(services[name]).items(), key=lambda item: _rank(item[0])))
            is_set = ("services", name, "concurrency") in self.facts and "none seen" in services[name].comment
            comment = "; ".join(filter(None, (part.origin, *part.remarks, "" if is_set else services[name].comment)))
            services[name] = CommentedValue(keys, comment, is_block=True)
        self._traffic()
        self._sections()
        self._left_out(services)

    def _put(self, to: dict[str, Any], path: Path, fact: Fact, seen: str = "") -> None:
        why = f"guessed: {fact.why}" if fact.basis == Basis.GUESSED else fact.why
        to[str(path[-1])], self.facts[path] = CommentedValue(fact.value, "; ".join(filter(None, (why, seen)))), fact

    def _disagree(self, name: str, seen: str, set_: str, fact: Fact) -> None:
        self.known.warnings.append(
            f"{name}: {seen} seen, {set_} configured ({fact.why}). The scenario has what was seen."
        )

    def _keys(self, part: SystemPart, service: dict[str, Any]) -> None:
        if self.draft and part.role in ("database", "broker"):
            return
        for key, fact in sorted(part.keys.items(), key=lambda item: item[0] != "instances"):
            seen, path = service.get(key), ("services", part.name, key)
            if self.draft and key in ("instances", "concurrency"):
                is_open = (self._instances if key == "instances" else self._threads)(part.name, service, fact)
            else:
                is_open = seen is None or _values_agree(
                    without_comments(seen), _whole(fact.value) if key == "cores" else fact.value
                )
                if not is_open:
                    self._disagree(
                        part.name, f"{key}: {to_inline_yaml(without_comments(seen))}", to_inline_yaml(fact.value), fact
                    )
            if is_open and (key, fact.value) != ("instances", 1):
                self._put(service, path, fact, "and seen in traces" * (seen is not None))
        probes = [without_comments(service[key]) for key in PROBES if key in service]
        if any(probe != "none" and probe.get("endpoint") != "none" for probe in probes):
            _add_health(service)

    def _instances(self, name: str, service: dict[str, Any], fact: Fact) -> bool:
        """Return whether to use the configured count. Spans without instance ids show the threads of all instances."""
        seen = without_comments(service.get("instances", 1))
        if seen == 1 and name in self.nameless and fact.value > 1:
            if threads := without_comments(service.get("concurrency", {})).get("threads"):
                why = f"{threads['workers']} were seen in all {fact.value} instances together"
                service["concurrency"] = CommentedValue(
                    {"threads": {"workers": math.ceil(threads["workers"] / fact.value)}}, why
                )
            if "cores" in service:
                service["cores"] = replace(
                    service["cores"], value=math.ceil(without_comments(service["cores"]) / fact.value)
                )
            return True
        if seen != fact.value and "autoscale" not in self.known.parts[name].keys:
            self._disagree(name, f"{seen} instance{'s' * (seen > 1)}", str(fact.value), fact)
        return bool(seen == fact.value)

    def _threads(self, name: str, service: dict[str, Any], fact: Fact) -> bool:
        assert self.draft
        seen = without_comments(service.get("concurrency", {})).get("threads", {}).get("workers")
        workers = fact.value["threads"]["workers"] if isinstance(fact.value, dict) else None
        capacity = self.draft.waiting.capacities.get(name)
        most = (
            math.ceil(capacity.most * capacity.instances / without_comments(service.get("instances", 1)))
            if capacity
            else 0
        )
        if seen is not None and seen != workers:
            self._disagree(name, f"{seen} threads", str(workers or "an event loop"), fact)
        elif seen is None and workers is not None and most > workers + 1:
            self._disagree(name, f"{most} requests at once", f"{workers} thread{'s' * (workers > 1)}", fact)
        else:
            return True
        return False

    def _policy(self, caller: SystemPart, callee: str) -> Keys:
        called = self.known.parts[callee].called if callee in self.known.parts else {}
        return merge_by_strongest_evidence(called, caller.calling, self.links.get((caller.name, callee), {}))

    def _calls(self, part: SystemPart, service: dict[str, Any], callees: Collection[str]) -> None:
        calls = without_own_comment(service.get("calls", {}))
        for callee in callees:
            policy = without_own_comment(calls.get(callee, {}))
            for key, fact in self._policy(part, callee).items():
                seen = without_comments(policy.get(key, "none"))
                if joint := self._beside_traces(part.name, callee, key, seen, fact):
                    self._put(
                        policy,
                        ("services", part.name, "calls", callee, key),
                        joint,
                        "and seen in traces" * (seen != "none"),
                    )
            calls |= {callee: policy} if policy else {}
        service |= {"calls": CommentedValue(calls, is_block=True)} if calls else {}

    def _beside_traces(self, caller: str, callee: str, key: str, seen: Any, fact: Fact) -> Fact | None:
        """Return the configured policy, or None if traces contradict it."""
        who = f"{caller} → {callee}"
        if seen == "none":
            policies = self.draft.calls[caller, callee].values() if self.draft and key == "timeout" else ()
            slowest_s = max((entry.slowest_s for entry in policies), default=0.0)
            if not slowest_s or slowest_s <= (1.0 + TIME_TOLERANCE) * (parse_manifest_duration(fact.value) or math.inf):
                return fact
            told = f"an answer after {format_configured_duration(slowest_s)}", f"a timeout of {fact.value}"
        elif (
            key == "retry"
            and _retry_attempt_count(fact.value) >= seen.get("attempts", 0)
            and fact.basis > Basis.ASSUMED
        ):
            return replace(fact, value=seen | fact.value) if "attempts" in fact.value else fact
        elif _values_agree(seen, fact.value):
            return fact
        else:
            told = f"{key}: {to_inline_yaml(seen)}", to_inline_yaml(fact.value)
        if fact.basis >= Basis.CONFIGURED:
            self._disagree(who, *told, fact)
        return None

    def _traffic(self) -> None:
        """Give users the call policy of the load generator that calls the same service."""
        loads = [part for part in self.known.parts.values() if part.role == "load"]
        for name, said in without_own_comment(self.tree["traffic"]).items():
            source = without_own_comment(said)
            callee = Endpoint.parse(str(without_comments(source["to"]))).service
            caller = next((entry for entry in loads if (entry.name, callee) in self.links), SystemPart("", ""))
            for key, fact in self._policy(caller, callee).items():
                if key not in source:
                    self._put(source, ("traffic", name, key), fact)

    def _sections(self) -> None:
        """Add the top-level sections. Rollouts become a variant."""
        sections = dict(self.known.sections)
        for number, name in enumerate(without_own_comment(self.tree["services"])):
            part = self.known.parts.get(name, SystemPart(name, ""))
            by, stop = part.rollout, self.facts.get(("services", name, "stop"))
            if by and by.value == "kubernetes" and number >= MAX_DEFAULT_ROLLOUTS:
                if stop and not stop.value:
                    self.drop(("services", name, "stop"))
            elif by:
                new = {"at": "20s", "service": name} | ({} if by.value == "kubernetes" else {"by": by.value})
                sections["variants", "deploy", "rollouts", name] = replace(by, value=new)
        if any(path[0] == "variants" for path in sections):
            self.tree.setdefault("variants", CommentedValue({"as_it_is": {}}, is_block=True))
        for path, fact in sections.items():
            to = self.tree
            for key in path[:-1]:
                to = without_own_comment(to.setdefault(key, {}))
            if path[-1] not in to:
                self._put(to, path, fact)
        for key in ("stores", "services", "traffic", "variants", "play"):
            self.tree |= {key: self.tree.pop(key)} if key in self.tree else {}

    def _left_out(self, services: Collection[str]) -> None:
        tools = [name for name, part in self.known.parts.items() if part.role == "tool"]
        if tools := [name for name in tools if name not in services]:
            self.known.notes.append(f"Left out as tools, or as not running: {listed(truncate_names(tools, 8))}.")
        serving = [name for name, part in self.known.parts.items() if part.role not in ("tool", "load")]
        if self.draft and (unseen := [name for name in serving if name not in services]):
            text = f"No trace has {listed(truncate_names(unseen, 6))}; left out. If one has another name there, say so:"
            self.known.notes.append(f"{text} --same {unseen[0]}=NAME.")

    def drop(self, path: Path) -> None:
        """Take a fact out of the tree again."""
        to = self.tree
        for key in path[:-1]:
            to = without_own_comment(to[str(key)])
        del to[str(path[-1])], self.facts[path]

    def blamed(self, message: str) -> Iterator[Path]:
        """Yield the paths of the facts that an error message may refer to, the most likely first."""
        place = next((word for word in message.split(": ") if word.split(".")[0] in self.tree), "")
        for path in self.facts:
            name = ".".join(map(str, path))
            if f"{place}.".startswith(f"{name}.") or place.startswith(f"{name}["):
                yield path
        yield from (path for path in reversed(self.facts) if ".".join(map(str, path[:-1])) == place)


def with_settings(
    services: Iterable[ServiceSummaryRow], tree: dict[str, Any], facts: Mapping[Path, Fact]
) -> Iterator[ServiceSummaryRow]:
    """Yield the rows with the scenario's instance counts, and with configured limits where none was observed."""
    for entry in services:
        cores, serving, scaler = (
            facts.get(("services", entry.name, key)) for key in ("cores", "concurrency", "autoscale")
        )
        limits = [f"{cores.value['limit']} CPU"] if cores and "limit" in cores.value else []
        if serving and isinstance(serving.value, dict):
            limits.append(count_with_noun(serving.value["threads"]["workers"], "thread"))
        text = ", ".join(limits + ["autoscaled"] * bool(scaler))
        count = without_comments(without_own_comment(tree["services"]).get(entry.name, {})).get(
            "instances", entry.instances if not entry.limit else 1
        )
        yield replace(entry, instances=count, limit=entry.limit if "% busy" in entry.limit else text or entry.limit)


def _whole(cores: Mapping[str, Any]) -> Any:
    """Return the CPU limit in cores."""
    limit = cores.get("limit")
    return int(limit[:-1]) / 1000 if isinstance(limit, str) else limit


def _rank(key: str) -> int:
    return LAST.index(key) if key in LAST else -1


def _add_health(service: dict[str, Any]) -> None:
    """Add an endpoint for probes, so that its assumed cost is visible in the file."""
    if "steps" in service:
        service["endpoints"] = CommentedValue({"main": service.pop("steps")}, is_block=True)
    without_own_comment(service["endpoints"]).setdefault(
        "health", CommentedValue([{"cpu": "100us"}], "assumed: what probes ask")
    )
