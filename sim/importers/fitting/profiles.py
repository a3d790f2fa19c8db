"""Reconcile a fitted service with its profile, whose defaults apply wherever the scenario has no key."""

import math

from sim.importers.known import Basis, Fact, SystemPart
from sim.importers.manifests.calls.calls import parse_manifest_duration
from sim.model.policies.calls import TIME_LIMIT_KEYS
from sim.scenario.profiles.catalog import written_client_keys, written_service_keys


def reconcile_with_profile(service: SystemPart, time_tolerance: float) -> None:
    """Remove the placeholders that the profile fills, and switch off those of its defaults that the data contradicts.

    A response may take longer than a timeout by the share `time_tolerance`.
    """
    if "profile" not in service.keys:
        return
    profile = service.keys["profile"].value
    if "concurrency" not in service.keys and "concurrency" in written_service_keys(profile, {}):
        service.keys["concurrency"] = Fact("goroutines", "assumed: no limit is known", Basis.ASSUMED)
    defaults = written_client_keys(profile, {})
    timeout_s = parse_manifest_duration(default_timeout(profile))
    filled = [*defaults, *(["timeout"] if timeout_s else [])]
    for callee, policy in service.calls.items():
        for key in [key for key in dict.fromkeys(filled) if key in policy and _is_placeholder(policy[key])]:
            del policy[key]
        slowest_s = service.observed.slowest_s.get(callee, 0.0) if service.observed else 0.0
        if timeout_s and policy.keys().isdisjoint(TIME_LIMIT_KEYS) and slowest_s > (1.0 + time_tolerance) * timeout_s:
            policy["timeout"] = Fact("none", f"a response took longer than the default of {profile}", Basis.GUESSED)


def default_timeout(profile: str) -> str:
    """Return how long a profile waits for a server that sends nothing, as it is written; empty if that is unlimited."""
    defaults = written_client_keys(profile, {})
    limits = (str(defaults[key]) for key in TIME_LIMIT_KEYS if key in defaults)
    return min(limits, key=lambda limit: parse_manifest_duration(limit) or math.inf, default="")


def _is_placeholder(fact: Fact) -> bool:
    return fact.basis == Basis.ASSUMED and fact.value == "none"
