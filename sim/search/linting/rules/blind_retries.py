"""Lint rule: retries that ignore `Retry-After` are used up within the fixed window that rejected the first attempt."""

from collections import defaultdict
from collections.abc import Iterator

from sim.core.numbers import format_configured_duration, format_quantity
from sim.model import Retry
from sim.model.limits.fixed_window import FixedWindow
from sim.search.linting.rule import LintFix, LintSuspicion, rule
from sim.search.linting.trials import unmodified_scenario_trial
from sim.search.system import LintedCall, LintedSystem


@rule
def blind_retries(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Flag callers whose backoffs add up to less than one window of the callee's `fixed_window` limit."""
    for service in system.active_services:
        window_s = max((limit.params["per"] for limit in service.limits if limit.name == FixedWindow.name), default=0.0)
        by_caller: dict[str, list[tuple[LintedCall, float]]] = defaultdict(list)
        for edge in filter(system.is_policy_configurable, system.calls_to[service.name] if window_s else ()):
            retry = edge.policy.retry
            is_blind = retry and edge.attempts > 1 and "shed" in retry.on and not retry.retry_after
            if retry and is_blind and (backoff_s := _mean_backoff_s(retry, edge.attempts)) < window_s:
                by_caller[edge.caller].append((edge, backoff_s))
        for caller, calls in by_caller.items():
            keys = dict.fromkeys(key for edge, _ in calls for key in system.defining_keys(edge, "retry"))
            changes = {f"{key}.retry_after": "true" for key in keys}
            yield LintSuspicion(
                f"{caller} → {service.name}",
                f"The retries of {caller} ignore the Retry-After of {service.name}",
                f"The backoffs add up to about {format_quantity(calls[0][1], 'time', 2)}, but the quota is renewed "
                f"only every {format_configured_duration(window_s)}.",
                system.call_policy_location(calls[0][0], "retry"),
                (unmodified_scenario_trial(system),),
                (LintFix("retries that wait for the next window", changes),),
                system.dependent_request_share(service.name),
            )


def _mean_backoff_s(retry: Retry, attempts: int) -> float:
    """Return the mean time that a call waits between its attempts if all of them fail, in seconds."""
    return sum(retry.wait_moments(number)[0] for number in range(1, attempts))
