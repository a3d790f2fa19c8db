"""Report spans that are named like calls to a store, but lack the kind and the attributes of one."""

from __future__ import annotations

import re
from collections.abc import Iterator

import numpy as np

from sim.core.words import listed, truncate_names
from sim.importers.fitting._spans.roles import SpanRoles
from sim.importers.products import PRODUCTS, name_words
from sim.importers.telemetry.spans import SpanTable

_STORE_WORD = re.compile("|".join(entry["words"] for entry in PRODUCTS["addresses"].values()))


def untagged_store_notes(spans: SpanTable, roles: SpanRoles) -> Iterator[str]:
    """Yield a note on the leaf spans that have a store's name, and are neither a call nor the child of one."""
    is_self_time = ~roles.is_handler & ~roles.is_call & (roles.owner >= 0) & ~roles.is_call[np.maximum(spans.parent, 0)]
    is_self_time[spans.parent[spans.parent >= 0]] = False
    labels = (spans.labels[number] for number in np.unique(spans.label[is_self_time]))
    names = {label.operation for label in labels if not label.store}
    if stores := sorted(name for name in names if any(map(_STORE_WORD.fullmatch, name_words(name)))):
        yield (
            f"These spans may be calls to stores, but count as self time: {listed(truncate_names(stores, 3))}. To "
            "model the stores, record them as client spans with db.system.name."
        )
