"""The table of `Selection.downtime_by_cause`."""

import math
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from sim.engine.measures.names import subtracted_from
from sim.experiment.long_run.budget import Cause, EpisodeCost, ErrorBudget
from sim.experiment.selection.readers import FlowReader
from sim.experiment.storage.tables import make_data_frame

if TYPE_CHECKING:
    import pandas as pd

NO_EPISODES = EpisodeCost(math.nan, math.nan, math.nan)


def cause_table(budgets: Sequence[tuple[FlowReader, ErrorBudget]]) -> pd.DataFrame:
    return make_data_frame(row for reader, budget in budgets for row in _rows(reader, budget))


def _rows(reader: FlowReader, budget: ErrorBudget) -> Iterator[dict[str, object]]:
    bad = subtracted_from(1.0, budget.availability)
    for cause, share in (budget.causes or {Cause(): bad}).items():
        downtime = budget.as_downtime_s(share)
        yield {
            "variant": reader.variant,
            "kind": reader.subject.keyword,
            "subject": str(reader.subject),
            "region": reader.region,
            "cause": str(cause),
            "downtime_s": downtime.value,
            "low_s": downtime.low,
            "high_s": downtime.high,
            "share": min(share.value / bad.value, 1.0) if bad.value else 0.0,
            **(budget.episode_cost(cause) or NO_EPISODES)._asdict(),
            "period_s": budget.downtime_period_s,
            "note": bad.reason,
        }
