"""Lint rule: an exclusive table lock without `wait` (`lock_timeout`) blocks all later requests while it waits."""

from collections.abc import Iterator

from sim.search.linting.rule import LintFix, LintSuspicion, rule
from sim.search.linting.trials import unmodified_scenario_trial
from sim.search.system import LintedSystem

LOCK_TIMEOUT = "500ms"


@rule
def migration_lock(system: LintedSystem) -> Iterator[LintSuspicion]:
    for key, lock in system.mappings_in_file("services"):
        if not key.endswith(".lock") or lock.get("mode") != "exclusive" or lock.get("wait") is not None:
            continue
        yield LintSuspicion(
            lock["store"],
            f"The exclusive lock on {lock['key']} in {lock['store']} has no timeout",
            "While it waits for a long transaction, all later requests for the table wait behind it.",
            system.source_location(key),
            (unmodified_scenario_trial(system),),
            (LintFix(f"a lock timeout of {LOCK_TIMEOUT}, after which it fails", {f"{key}.wait": LOCK_TIMEOUT}),),
            system.dependent_request_share(lock["store"]),
        )
