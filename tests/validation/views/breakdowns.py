"""The totals of breakdowns and of their failures."""

import math
from collections.abc import Iterator

from tests.validation.views.cells import Case, Check

PERCENTILE_RESOLUTION = 1e-3


def totals(case: Case) -> Iterator[Check]:
    """Check each flow's rows: those of its successes add up to `mean`, and those of its failures to `errors`."""
    for variant, flow in case.results.flows().query("offered > 0").index:
        selection = case.results.select(variant=variant, flow=flow)
        successes = selection.breakdown("successful", replay=False)
        errors, mean = (case.cell(variant, name, flow=flow).value for name in ("errors", "mean"))
        yield Check(f"{variant} {flow} failures", successes.failures().value.sum(), errors)
        if not math.isnan(mean):
            yield Check(f"{variant} {flow} mean", successes.table().value.sum(), mean)
        if math.isfinite(p50 := case.cell(variant, "p50", flow=flow).value):
            total = selection.breakdown("p50", replay=False).table().value.sum()
            yield Check(f"{variant} {flow} p50", total, p50, PERCENTILE_RESOLUTION)
