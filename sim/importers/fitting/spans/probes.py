"""Tell health checks and metric scrapes from user traffic."""

import re
from collections.abc import Iterable
from typing import NamedTuple

import numpy as np

from sim.core.words import listed, truncate_names
from sim.importers.fitting.writing.yaml_text import count_with_noun
from sim.importers.telemetry.labels import CONSUMER, SERVER
from sim.importers.telemetry.spans import SpanTable

PROBE = re.compile(r"(^|/|\.)_?(health\w*|ready[z]?|readiness|live[z]?|liveness|ping|metrics|prometheus)(/|$)", re.I)


class Probes(NamedTuple):
    """A mask of the spans that are left out as parts of probes, and the messages for the user."""

    is_left_out: np.ndarray
    notes: list[str]
    warnings: list[str]


def find_probes(spans: SpanTable, is_root: np.ndarray, kind: np.ndarray) -> Probes:
    """Leave out the traces of probes, unless there are no other requests or messages: a benchmark may call `/ping`.

    `is_root` marks the handlers that no traced handler called, and `kind` is the kind of each span.
    """
    matches = np.array([label.is_probe or bool(PROBE.search(label.operation)) for label in spans.labels])[spans.label]
    is_probe = matches & is_root & (kind == SERVER)
    if not is_probe.any():
        return Probes(is_probe, [], [])
    operations = sorted({spans.labels[number].operation for number in np.unique(spans.label[is_probe])})
    is_left_out = np.isin(spans.trace, spans.trace[is_probe])
    if not (is_root & np.isin(kind, (SERVER, CONSUMER)) & ~is_left_out).any():
        return Probes(np.zeros(len(spans), bool), [], [only_probes_warning("in the traces", operations)])
    note = f"Left out: {count_with_noun(is_probe.sum(), 'health check')} ({listed(truncate_names(operations, 3))})."
    return Probes(is_left_out, [note], [])


def only_probes_warning(scope: str, routes: Iterable[str]) -> str:
    """Return the warning that probes were fitted. `scope` says which requests are meant, such as `of web`."""
    return (
        f"All requests {scope} look like health checks or metric scrapes "
        f"({listed(truncate_names(sorted(routes), 3))}), but were fitted as user traffic. Record while users or a "
        "load test send requests."
    )
