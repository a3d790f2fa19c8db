"""Tell responses with status 429 from other failures: they show a limit, and not the capacity behind it."""

from collections.abc import Sequence
from dataclasses import replace

from sim.core.numbers import format_quantity
from sim.importers.loadtests.stage import Stage


def mark_rate_limited(stages: Sequence[Stage], count: float) -> list[Stage]:
    """Divide a test's number of responses with status 429 among its stages, in proportion to their failures."""
    failures = sum((stage.count or 0) * (stage.error_share or 0.0) for stage in stages)
    share = min(float(count) / failures, 1.0) if failures else 0.0
    return [replace(stage, rate_limited_share=share * (stage.error_share or 0.0)) for stage in stages]


def admitted_load(stage: Stage) -> Stage:
    """Return a stage with only the requests that its rate limit admitted, and a note that says so."""
    admitted, successful = 1.0 - stage.rate_limited_share, 1.0 - (stage.error_share or 0.0)
    if admitted > 0.99 or not successful or not stage.throughput_per_s:
        return stage
    per_s = stage.throughput_per_s * admitted / successful
    note = (
        f"A rate limit rejected {format_quantity(1.0 - admitted, 'share', 2)} of {stage.source} with status 429, which "
        f"is not saturation. Only the admitted {format_quantity(per_s, 'rate')} were used to fit the times."
    )
    stage = replace(stage, rate_per_s=per_s, users=None, count=round((stage.count or 0) * admitted), think_s=0.0)
    errors = max(1.0 - successful / admitted, 0.0)
    return replace(stage, error_share=errors, rate_limited_share=0.0, notes=(*stage.notes, note))
