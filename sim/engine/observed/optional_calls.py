"""The answers that lack the reply of an optional call."""

from collections import Counter
from collections.abc import Collection

from sim.engine.observed.clients import client_counts
from sim.engine.observed.run import Run

COMPONENT, OPTIONAL_REPLIES = "answers", "optional_reply_counts"
"""The event that is logged for each traffic class when a run ends, for the measured interval and for each span that a
claim names. Its JSON has the `span`, and the `answers` and the `incomplete` ones of each of its `handlers`."""


def incomplete_shares(run: Run, sources: Collection[str], span: tuple[float, float] | None = None) -> dict[str, float]:
    """Return the share of answers that lack an optional reply, for each handler that these traffic classes wait for."""
    answers, incomplete = Counter[str](), Counter[str]()
    for logged in client_counts(run, OPTIONAL_REPLIES, sources, span):
        for handler, counts in logged["handlers"].items():
            answers[handler] += counts["answers"]
            incomplete[handler] += counts["incomplete"]
    return {name: incomplete[name] / answers[name] for name in answers if incomplete[name]}
