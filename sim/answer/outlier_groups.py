"""Sentences about traffic classes and endpoints that perform much worse than the total."""

from __future__ import annotations

from collections.abc import Sequence

from sim.core.numbers import format_quantity
from sim.experiment._metrics.groups import OutlierGroup

WORST_HIT = "Worst hit"
MOST_NAMED = 2


def outlier_groups_sentence(minorities: Sequence[OutlierGroup]) -> str:
    """Return a sentence for each of the traffic classes or endpoints that perform worst, and count the others; empty if
    there is none."""
    sentences = [
        f"{group_label(minority)}: {group_outcome_text(minority)}, {_comparison_text(minority)}"
        for minority in minorities[:MOST_NAMED]
    ]
    if more := len(minorities) - len(sentences):
        sentences.append(f"Likewise {minorities[-1].name}" if more == 1 else f"Likewise {more} more")
    return ". ".join(sentences)


def group_label(minority: OutlierGroup) -> str:
    """Return `fans → web.buy (0.50 % of requests)`."""
    return f"{minority.name} ({format_quantity(minority.traffic_share, 'share', 2)} of requests)"


def group_outcome_text(minority: OutlierGroup) -> str:
    """Return `3.1 % failed and 69 % were late`, or `p50 12.0 s` for a group that is only slow."""
    if minority.slow_p50_s is not None:
        return f"p50 {format_quantity(minority.slow_p50_s, 'time')}"
    shares = {"failed": minority.failed_share, "were late": minority.late_share}
    return " and ".join(f"{format_quantity(share, 'share', 2)} {verb}" for verb, share in shares.items() if share)


def _comparison_text(minority: OutlierGroup) -> str:
    if minority.other_p99_s is not None:
        return f"against a p99 of {format_quantity(minority.other_p99_s, 'time')} for the other requests"
    if not minority.other_bad_share:
        return "against none of the others"
    return f"while {format_quantity(minority.other_bad_share, 'share', 2)} of the others failed or were late"
