"""Tell the check of effects what only the code of processes decides: which are possible, and which are pending."""

from collections.abc import Iterator

import numpy as np

from sim.engine.tables.lowered import KernelTables
from sim.kernel.state import effect_tables as fx
from sim.kernel.state.tables import annex
from sim.model.steps.effects.effect import Effect
from sim.model.steps.effects.reach import handlers_of, reachable_steps


def narrow_possible_effects(tables: KernelTables, log: np.ndarray) -> Iterator[str]:
    """Expect an effect of code only from the endpoints at which some request has had it, so that a read need not
    charge. Yield the effects of code that no request has had; they stay expected everywhere."""
    assert tables.model.effects is not None
    log, handlers, masks = log[1:], handlers_of(tables.model.services), annex(tables.state)["edge_effects"]
    identity, is_request = _identities(log), log["kind"] == fx.REQUEST
    roots = {row: (edge.service, edge.endpoint) for row, edge in enumerate(tables.edges) if edge.is_root}
    visible = {
        target: {
            one.name
            for one in reachable_steps(handlers[target], handlers, through_code=False)
            if isinstance(one, Effect)
        }
        for target in roots.values()
    }
    for number, name in enumerate(tables.model.effects.names):
        has_effect = np.isin(identity, identity[(log["kind"] == fx.EFFECT) & (log["subject"] == number)])
        targets = {roots[row] for row in np.unique(log["subject"][is_request & has_effect]).tolist()}
        targets |= {target for target, names in visible.items() if name in names}
        if not targets:
            yield name
        for row, target in roots.items():
            if targets and target not in targets:
                masks[row] &= ~(1 << number)


def mark_unfinished(log: np.ndarray, requests: set[tuple[int, int]]) -> None:
    """Mark measured requests, given by source and number, as `sim.kernel.effects.verdicts.mark_request` does."""
    if requests:
        identities = [index << 16 | 2 * (source + 1) + 1 for source, index in requests]
        log["epoch"][(log["kind"] == fx.REQUEST) & np.isin(_identities(log), identities)] = 1


def _identities(log: np.ndarray) -> np.ndarray:
    """Return a number for the request of each entry."""
    return np.asarray(log["index"].astype(np.int64) << 16 | log["owner"])
