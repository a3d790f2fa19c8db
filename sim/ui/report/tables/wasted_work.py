"""Wasted work: requests that a service finished although their callers had given up or could not be reached."""

from sim.core.numbers import format_estimate
from sim.core.statistics import Shares
from sim.engine.observed.run import Run
from sim.experiment import Results

FINISHED = ("ok", "error")
LEAST_SHARE = 0.001
"""Smallest share of wasted work that is reported."""


def wasted_requests(run: Run, service: str) -> tuple[int, int]:
    """Return how many requests a service finished without a caller receiving the response, and how many in all.

    Responses in flight at the end of the run count as received, so the first number is a lower bound.
    """
    served = run.scope_of.get(("service", service))
    finished = sum(served.total.outcomes.get(outcome, 0) for outcome in FINISHED) if served else 0
    calls = run._calls_to.get(service, ())
    taken = sum(call.attempts.get(outcome, 0) for call in calls for outcome in (*FINISHED, "unfinished"))
    return max(0, finished - taken), finished


def wasted_work_sentences(results: Results) -> list[str]:
    """Return one sentence per service, naming the variants in which at least 0.1 % of its work was wasted."""
    by_service: dict[str, list[str]] = {}
    for variant, model in results.models.items():
        for service in model.services:
            counts = [wasted_requests(run, service.name) for run in results.of(variant)]
            share = Shares([wasted for wasted, _ in counts], [finished for _, finished in counts]).estimate()
            if share.value >= LEAST_SHARE:
                where = f" in {variant}" if len(results.variants) > 1 else ""
                by_service.setdefault(service.name, []).append(f"{format_estimate(share, 'share')}{where}")
    return [
        f"Wasted work: callers had already given up on {', '.join(shares)} of what {service} finished."
        for service, shares in by_service.items()
    ]
