"""Count the answers of the handlers that have optional steps, and log the counts when the run ends."""

import json
from functools import partial

import numpy as np

from sim.engine.cluster import Cluster
from sim.engine.observed.optional_calls import COMPONENT, OPTIONAL_REPLIES
from sim.engine.recording.periods import MeasureAt
from sim.kernel.metrics.answers import COLUMNS
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import annex


class AnswerRecorder:
    """Logs the counts of each traffic class and handler, for the measured interval and each one that a claim names."""

    def __init__(self, cluster: Cluster, measure_at: MeasureAt) -> None:
        self._cluster, self._tables = cluster, cluster.env.tables
        plan = self._tables.model.run
        self._spans = list(dict.fromkeys([(plan.warmup_s, plan.duration_s), *plan.spans]))
        self._counts_at: dict[float, np.ndarray] = {}
        for time_s in sorted({time_s for span in self._spans for time_s in span}):
            measure_at(time_s, partial(self._take_snapshot, time_s))
        cluster.on_run_end.append(self._log_counts)

    def _take_snapshot(self, time_s: float) -> None:
        state = self._tables.state
        self._counts_at[time_s] = annex(state)["answer_counts"][: int(state["answer_counters"])].copy()

    def _log_counts(self) -> None:
        tables = self._tables
        self._take_snapshot(np.inf)  # for the times that a stopped run has not reached
        edges = zip(tables.edges, annex(tables.state)["edge_answers"][: len(tables.edges)].tolist(), strict=True)
        offsets = {str(edge.callee_endpoint): offset for edge, offset in edges if offset != NONE}
        source_of_group = np.array([number for _, number in tables.client_groups])
        for span in self._spans:
            before, after = (self._counts_at.get(time_s, self._counts_at[np.inf]) for time_s in span)
            gained = after - before
            for number, source in enumerate(tables.model.sources):
                handlers = {}
                for handler, offset in offsets.items():
                    by_group = gained[offset : offset + COLUMNS * len(source_of_group)].reshape(-1, COLUMNS)
                    answers, incomplete = by_group[source_of_group == number].sum(axis=0).tolist()
                    if answers:
                        handlers[handler] = {"answers": answers, "incomplete": incomplete}
                detail = json.dumps({"span": span, "handlers": handlers})
                self._cluster.record(COMPONENT, OPTIONAL_REPLIES, source.name, detail)
