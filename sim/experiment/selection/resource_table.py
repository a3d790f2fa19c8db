"""The table of `Results.resources`: for each resource, which flows held it and which waited for it."""

import math
from collections.abc import Iterator
from typing import TYPE_CHECKING

from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.holders import Holdings
from sim.experiment.selection.variant_resources import VariantResources
from sim.experiment.storage.tables import make_data_frame

if TYPE_CHECKING:
    import pandas as pd

INDEX = ("variant", "resource", "flow")
COLUMNS = (
    "kind", "capacity", "utilization", "held", "held_share", "waiting", "wait_mean_s", "endpoint", "waits_for", "basis",
)  # fmt: skip


def resources_table(results: Replications) -> pd.DataFrame:
    rows = (
        {"variant": variant, "resource": usage.name} | row
        for variant in results.variants
        for usage in VariantResources(results, variant).all_used
        for row in _flow_rows(Holdings(usage.use))
    )
    return make_data_frame(rows).reindex(columns=[*INDEX, *COLUMNS]).set_index(list(INDEX))


def _flow_rows(use: Holdings) -> Iterator[dict[str, str | float]]:
    totals: dict[str, str | float] = {"kind": use.family.kind, "capacity": use.capacity, "utilization": use.utilization}
    for flow, share in use.by_flow.items():
        endpoint = use.main_endpoint(flow)
        yield totals | {
            "flow": flow,
            "held": share.held,
            "held_share": share.held / use.held if use.held else math.nan,
            "waiting": share.waiting,
            "wait_mean_s": share.wait_s,
            "endpoint": endpoint,
            "waits_for": use.awaited(endpoint),
            "basis": use.basis_of(flow),
        }
    if not use.by_flow:  # only a store's own servers or the background of a process use it
        yield totals | {
            "flow": "",
            "held": use.held,
            "held_share": 1.0,
            "waiting": use.waiting,
            "wait_mean_s": math.nan,
            "endpoint": "",
            "waits_for": "",
            "basis": use.basis,
        }
