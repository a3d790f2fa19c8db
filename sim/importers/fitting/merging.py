"""Merge the settings of manifests into the observed system. Where they disagree, the observation wins."""

import math
from dataclasses import replace
from typing import Any

from sim.core.names import Endpoint
from sim.core.numbers import format_configured_duration
from sim.core.shell import quote_argument
from sim.core.words import listed, truncate_names
from sim.core.words import service_name_stem as plain_name
from sim.importers.fitting.from_metrics.database_times import BUSY_CORES
from sim.importers.fitting.inputs.joining import merge_by_strongest_evidence
from sim.importers.fitting.products import add_registry, add_worker_profiles
from sim.importers.fitting.profiles import reconcile_with_profile
from sim.importers.fitting.writing.yaml_text import CommentedValue, Path, count_with_noun, without_comments
from sim.importers.known import Basis, Fact, FittedHandler, Keys, SystemFacts, SystemPart
from sim.importers.manifests.calls.calls import parse_manifest_duration
from sim.model.forms.scalar import to_inline_yaml

TIME_TOLERANCE = 0.15
"""Relative tolerance between an observed time and a configured one."""
MAX_DEFAULT_ROLLOUTS = 20
"""Maximum number of services that get a rollout although their manifests have no strategy."""
PROBES = ("readiness_probe", "liveness_probe", "startup_probe")


class SettingsMerger:
    """Merges the settings from manifests (`known`) into the observed system (`described`).

    `settings` has the facts that were added, by scenario path.

    Args:
        described: the services and the traffic, as traces, metrics or logs show them.
        known: the joined manifests, metrics and logs. Disagreements are added to its warnings.
    """

    def __init__(self, described: SystemFacts, known: SystemFacts) -> None:
        self.described, self.known = described, known
        self.settings: dict[Path, Fact] = {}
        self.links = {(link.caller, link.callee): link.keys for link in known.links}
        for name, service in described.parts.items():
            configured = known.parts.get(name, SystemPart(name, ""))
            service.origin, service.remarks = configured.origin, [*configured.remarks, *service.remarks]
            self._merge_service_keys(service, configured)
            if not service.observed and not configured.routes:  # A recorded rate may refute a manifest's range.
                service.unknowns |= configured.unknowns
            self._merge_call_policies(service, configured)
            reconcile_with_profile(service, TIME_TOLERANCE)
        self._merge_traffic_policy()
        self._merge_sections()
        add_worker_profiles(described, known)
        add_registry(described, known)
        self._note_omitted_services()

    def _set_scenario_value(self, keys: Keys, path: Path, fact: Fact, is_confirmed: bool = False) -> None:
        why = f"guessed: {fact.why}" if fact.basis == Basis.GUESSED else fact.why
        keys[str(path[-1])] = replace(fact, why=f"{why}; and seen in traces" if is_confirmed else why)
        self.settings[path] = fact

    def _warn_of_disagreement(self, name: str, seen: str, configured: str, fact: Fact) -> None:
        self.known.warnings.append(
            f"{name}: {seen} seen, {configured} configured ({fact.why}). The scenario uses the observed value."
        )

    def _merge_service_keys(self, service: SystemPart, configured: SystemPart) -> None:
        keys = configured.keys
        if service.observed and configured.role in ("database", "broker"):
            keys = {key: fact for key, fact in keys.items() if key == "cores"}
        for key, fact in sorted(keys.items(), key=lambda item: item[0] != "instances"):
            seen = service.keys.get(key)
            seen = None if seen and seen.basis == Basis.ASSUMED else seen
            if service.observed and key == "instances":
                is_open = fact.basis > Basis.GUESSED and self._uses_configured_instance_count(service, configured, fact)
            elif service.observed and key == "concurrency":
                is_open = self._merge_threads(service, seen, fact)
            else:
                is_open = seen is None or _values_agree(seen.value, _comparable_value(configured, key))
                if seen and not is_open:
                    self._warn_of_disagreement(
                        service.name, f"{key}: {to_inline_yaml(seen.value)}", to_inline_yaml(fact.value), fact
                    )
            if is_open and ((key, fact.value) != ("instances", 1) or fact.basis == Basis.ASSUMED):
                self._set_scenario_value(service.keys, ("services", service.name, key), fact, seen is not None)
                service.unknowns.pop(key, None)
        probes = [without_comments(service.keys[key].value) for key in PROBES if key in service.keys]
        if any(probe != "none" and probe.get("endpoint") != "none" for probe in probes):
            health = FittedHandler(
                [{"cpu": "100us"}], Basis.ASSUMED, "assumed: the endpoint for health probes", is_block=False
            )
            # Otherwise probes would call a real endpoint, with all its calls.
            service.handlers.setdefault("health", health)

    def _uses_configured_instance_count(self, service: SystemPart, configured: SystemPart, fact: Fact) -> bool:
        """Return whether to use the configured instance count. Spans without instance ids show the threads of all
        together."""
        assert service.observed
        seen = service.instance_count
        if seen == 1 and not service.observed.has_instances and fact.value > 1:
            threads = service.keys.get("concurrency")
            if threads and isinstance(threads.value, dict) and threads.basis > Basis.ASSUMED:
                workers = threads.value["threads"]["workers"]
                why = f"{workers} were seen in all {fact.value} instances together"
                each = {"threads": {"workers": math.ceil(workers / fact.value)}}
                service.keys["concurrency"] = Fact(each, why, threads.basis)
            return True
        if seen != fact.value and "autoscale" not in configured.keys:
            self._warn_of_disagreement(service.name, count_with_noun(seen, "instance"), str(fact.value), fact)
        return bool(seen == fact.value)

    def _merge_threads(self, service: SystemPart, seen: Fact | None, fact: Fact) -> bool:
        assert service.observed
        observed, workers = _thread_count(seen), _thread_count(fact)
        most = math.ceil(service.observed.most_at_once / service.instance_count)
        if observed is not None and observed != workers:
            self._warn_of_disagreement(service.name, f"{observed} threads", str(workers or "an event loop"), fact)
        elif observed is None and workers is not None and most > workers + 1:
            self._warn_of_disagreement(
                service.name, f"{most} requests at once", count_with_noun(workers, "thread"), fact
            )
        else:
            return True
        return False

    def _call_policy_keys(self, caller: SystemPart, callee: str) -> Keys:
        target = self.known.parts.get(callee, SystemPart(callee, ""))
        is_meshed = not caller.is_outside_mesh if caller.name else target.is_behind_gateway
        called = target.called | (target.mesh_policy if is_meshed else {})
        keys = merge_by_strongest_evidence(called, caller.calling, self.links.get((caller.name, callee), {}))
        if "read_timeout" in keys and "timeout" in keys and keys["timeout"].basis == Basis.OBSERVED:
            keys["read_timeout"] = keys.pop("timeout")  # a proxy's log shows the timeout, its configuration the kind
        return keys

    def _merge_call_policies(self, service: SystemPart, configured: SystemPart) -> None:
        for callee, policy in service.calls.items():
            keys = self._call_policy_keys(configured, callee) if "." not in callee else {}
            for key, fact in keys.items():
                # Traces show that attempts time out, but not by which kind of timeout.
                seen_key = "timeout" if key == "read_timeout" and "timeout" not in keys else key
                seen = policy[seen_key].value if seen_key in policy else "none"
                if joint := self._reconcile_setting(service, callee, seen_key, seen, fact):
                    if seen_key != key:
                        policy.pop(seen_key, None)
                    self._set_scenario_value(
                        policy, ("services", service.name, "calls", callee, key), joint, seen != "none"
                    )

    def _reconcile_setting(self, caller: SystemPart, callee: str, key: str, seen: Any, fact: Fact) -> Fact | None:
        """Return the call setting to use, or None if the traces contradict the configured value. Traces show only the
        attempts that were needed, not the configured maximum."""
        observed = caller.observed
        if seen == "none" or observed is None:
            slowest_s = observed.slowest_s[callee] if observed and key == "timeout" else 0.0
            if not slowest_s or slowest_s <= (1.0 + TIME_TOLERANCE) * (parse_manifest_duration(fact.value) or math.inf):
                return fact
            conflict = f"a response after {format_configured_duration(slowest_s)}", f"a timeout of {fact.value}"
        elif (
            key == "retry"
            and _retry_attempt_count(fact.value) >= observed.attempts[callee]
            and fact.basis > Basis.ASSUMED
        ):
            return replace(fact, value=seen | fact.value) if "attempts" in fact.value else fact
        elif _values_agree(seen, fact.value):
            return fact
        else:
            conflict = f"{key}: {to_inline_yaml(seen)}", to_inline_yaml(fact.value)
        if fact.basis >= Basis.CONFIGURED:
            self._warn_of_disagreement(f"{caller.name} → {callee}", *conflict, fact)
        return None

    def _merge_traffic_policy(self) -> None:
        """Give user traffic the call policy of the load generator that calls the same service, if there is one."""
        loads = [part for part in self.known.parts.values() if part.role == "load"]
        for name, source in self.described.traffic.items():
            to = without_comments(source.value["to"])
            callee = Endpoint.parse(to if isinstance(to, str) else next(iter(to))).service
            caller = next((part for part in loads if (part.name, callee) in self.links), SystemPart("", ""))
            for key, fact in self._call_policy_keys(caller, callee).items():
                if key not in source.value:
                    source.value[key] = CommentedValue(fact.value, fact.why, basis=fact.basis)
                    self.settings["traffic", name, key] = fact

    def _merge_sections(self) -> None:
        """Merge the other sections. Rollouts go into a variant, so that the baseline runs without them."""
        sections = dict(self.known.sections)
        for number, (name, service) in enumerate(self.described.parts.items()):
            by, stop = self.known.parts.get(name, SystemPart(name, "")).rollout, service.keys.get("stop")
            if by and by.value == "kubernetes" and number >= MAX_DEFAULT_ROLLOUTS:
                if stop and not stop.value:
                    del service.keys["stop"], self.settings["services", name, "stop"]
            elif by:
                rollout = {"at": "20s", "service": name} | ({} if by.value == "kubernetes" else {"by": by.value})
                sections["variants", "deploy", "rollouts", name] = replace(by, value=rollout)
        for path, fact in sections.items():
            if path not in self.described.sections:
                why = f"guessed: {fact.why}" if fact.basis == Basis.GUESSED else fact.why
                self.described.sections[path], self.settings[path] = replace(fact, why=why), fact

    def _note_omitted_services(self) -> None:
        unused = {name: part.role for name, part in self.known.parts.items() if name not in self.described.parts}
        if tools := [name for name, role in unused.items() if role == "tool"]:
            self.known.notes.append(
                f"Left out because they are auxiliary tools or not running: {listed(truncate_names(tools, 8))}."
            )
        self._note_unused_cpu()
        stores = {path[1] for path in self.described.sections if path[0] == "stores"}
        unseen = [name for name, role in unused.items() if role not in ("tool", "load") and name not in stores]
        if unseen and any(part.observed for part in self.described.parts.values()):
            text = (
                f"No trace has {listed(truncate_names(unseen, 6))}; left out. "
                f"If one has another name in the traces, add"
            )
            self.known.notes.append(f"{text} --same {unseen[0]}=NAME.")

    def _note_unused_cpu(self) -> None:
        """Name workloads that use much CPU and belong to no service: one of them may be the real bottleneck."""
        parts = (*self.known.parts.values(), *self.described.parts.values())
        named = {plain_name(name) for part in parts for name in (part.name, *part.also)}
        busy = {name: fact.value for name, fact in self.known.busy_cores.items() if plain_name(name) not in named}
        names = sorted((name for name in busy if name and busy[name] >= BUSY_CORES), key=lambda name: -busy[name])
        if names:
            usage = listed(truncate_names([f"{name} ({busy[name]:.2g} cores)" for name in names], 4))
            hint = f"If one is a service under another name, add --same {quote_argument(names[0])}=NAME."
            self.known.notes.append(f"The CPU usage of {usage} is not in the scenario. {hint}")


def _thread_count(concurrency: Fact | None) -> int | None:
    return concurrency.value["threads"]["workers"] if concurrency and isinstance(concurrency.value, dict) else None


def _retry_attempt_count(retry: Any) -> int:
    """Return the attempts of a retry policy, also of `{istio: {attempts: 4}}`; -1 where it does not say."""
    if not isinstance(retry, dict) or not retry:
        return -1
    return int(retry["attempts"]) if "attempts" in retry else _retry_attempt_count(next(iter(retry.values())))


def _comparable_value(part: SystemPart, key: str) -> Any:
    """Return a configured value in the form in which traces show it."""
    return part.cpu_limit.value if key == "cores" and part.cpu_limit else part.keys[key].value


def _values_agree(seen: Any, configured: Any) -> bool:
    """Return whether two values agree on all keys that both have."""
    if isinstance(seen, dict) and isinstance(configured, dict):
        shared = seen.keys() & configured.keys()
        return bool(shared) and all(_values_agree(seen[key], configured[key]) for key in shared)
    times_s = [parse_manifest_duration(value) if isinstance(value, str) else None for value in (seen, configured)]
    if times_s[0] and times_s[1]:
        return math.isclose(times_s[0], times_s[1], rel_tol=TIME_TOLERANCE)
    return bool(seen == configured)
