"""Oracles for any explanation: its events are in the run's log, and its fixes keep what the design has."""

import json
import re

from sim.search.causes.catalogue import catalogue

KEPT = ("lock", "mutex", "transaction", "two_phase_commit", "saga", "guard", "cache")


def check_events(results, variant: str, cause) -> int:
    """Check each timed link against the raw journal and faults, and return their number."""
    runs = {run.replication: run for run in results.of(variant)}
    return sum(
        _check_links(runs[cause.replication if one.replication is None else one.replication], one.links)
        for one in cause.observations
    )


def _check_links(run, all_links) -> int:
    logged = {(line.time_s, line.event, line.subject) for line in run.journal}
    logged |= {(start_s, "fault", name) for name, start_s, _ in run.faults}
    logged |= {(end_s, "fault_ended", name) for name, _, end_s in run.faults}
    for line in run.logged("effect_timeline"):
        logged |= {(at_s, line.event, line.subject) for at_s, _ in json.loads(line.detail)["events"]}
    times_s = {time_s for time_s, _, _ in logged}
    links = [link for link in all_links if link.time_s is not None]
    for link in links:
        assert (link.time_s, link.event, link.subject) in logged, link
        assert link.cause_s is None or (link.cause_s in times_s and link.cause_s <= link.time_s), link
        assert set(re.findall(r"last at (\S+) s", link.text)) <= {f"{time_s:.1f}" for time_s in times_s}, link
    return len(links)


def check_fixes(scenario, variant: str, cause) -> int:
    """Check that no fix removes a lock, transaction, cache, replica or zone, and return the number of fixes."""

    def inventory(one) -> dict[str, int]:
        text, model = json.dumps(one.forms[variant].given, default=str), one.resolve(variant)
        text, zones = text.replace('"idempotent"', '"transaction"'), {node.name: node.zone for node in model.nodes}
        found = {word: len(re.findall(f'"{word}": (?!"none")', text)) for word in KEPT}
        found |= {f"instances of {own.name}": len(own.instances) for own in model.services}
        return found | {f"zones of {own.name}": len({zones[at.node] for at in own.instances}) for own in model.services}

    before = inventory(scenario)
    assert len(cause.fixes) <= 3 and len({(fix.before, fix.runs) for fix in cause.fixes}) <= 1
    for fix in cause.fixes:
        after = inventory(scenario.changed(fix.changes, [variant]))
        assert all(after.get(key, count) >= count for key, count in before.items()), fix
        assert set(fix.names) <= {*catalogue(), "own choice"} and fix.names, fix
        assert fix.after < fix.before and fix.verdict in ("better", "trade-off"), fix
    return len(cause.fixes)
