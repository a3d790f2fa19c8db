"""The table of resources that `--full` prints."""

from collections.abc import Iterator

from sim.answer.tables.figure_text import time_text, utilization_text
from sim.core.grid import TextTable
from sim.core.numbers import MISSING, format_quantity
from sim.experiment import Results
from sim.experiment.selection.holders import Holdings
from sim.experiment.selection.variant_resources import VariantResources

MOST_RESOURCES, MOST_FLOWS = 10, 3
LEAST_UTILIZATION, LEAST_SHARE = 0.01, 0.05


def resources_grids(results: Results) -> Iterator[TextTable]:
    """Yield, for each variant, its busiest resources with the flows that held them or waited most."""
    for variant in results.variants:
        usages = [one for one in VariantResources(results, variant).ranked if one.mean_utilization >= LEAST_UTILIZATION]
        if rows := [row for one in usages[:MOST_RESOURCES] for row in _rows(one.name, Holdings(one.use))]:
            title = f"Resources of {variant} by flow" if len(results.variants) > 1 else "Resources by flow"
            caption = "≈: assumes that all requests use it alike; results.resources() has all resources and flows"
            yield TextTable(title, ["resource", "flow", "utilization", "share held", "mean wait"], rows, 2, caption)


def _rows(name: str, use: Holdings) -> Iterator[list[str]]:
    weights = {
        flow: max(share.held / (use.held or 1.0), share.waiting / use.waiting if use.waiting else 0.0)
        for flow, share in use.by_flow.items()
    }
    main = sorted((flow for flow in weights if weights[flow] >= LEAST_SHARE), key=lambda flow: -weights[flow])
    utilization = utilization_text(use.utilization)
    if not main:
        yield [name, MISSING, utilization, MISSING, MISSING]
    for flow in main[:MOST_FLOWS]:
        share = use.by_flow[flow]
        held = format_quantity(share.held / (use.held or 1.0), "share", 2)
        held = f"≈ {held}" if use.basis_of(flow) == "apportioned" and len(use.by_flow) > 1 else held
        yield [name, flow, utilization, held, time_text(share.wait_s)]
        name = utilization = ""
