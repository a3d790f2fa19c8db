"""State a confirmed cause in plain words: the trigger, then the mechanism that made it hurt."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sim.accounting.phrases import names
from sim.accounting.registry import Candidate
from sim.answer.cause import Factor
from sim.core.words import listed
from sim.search.causes.search import MAX_STEPS

LONG_CHARS = 190
"""The length beyond which a mechanism's further clauses wait for `--full`."""
MOST = 0.8
"""The share of the harm from which the share is not mentioned."""


def summarize_cause(
    triggers: Sequence[Candidate],
    factors: Sequence[Factor],
    symptom: str,
    share: float,
    aggravating: Mapping[str, float],
) -> str:
    """Return `After app-2 crashes, round robin keeps sending requests to it (confirmed by a rerun)`.

    Args:
        factors: the confirmed mechanisms; without any, the `symptom` is given as an observation.
        share: the share of the harm that disappeared without the mechanisms or, lacking those, the triggers.
        aggravating: further faults, each with the share of the harm that disappeared without it.
    """
    events = listed(one.resource.event or one.resource.text for one in triggers)
    events = f"{len(triggers)} disturbances" if len(triggers) > MAX_STEPS else events
    kinds: dict[str, list[Factor]] = {}
    for factor in factors:
        kinds.setdefault(factor.mechanism, []).append(factor)
    text = ". Also, ".join(map(_mechanism_text, kinds.values())) or symptom[:1].lower() + symptom[1:]
    text = f"After {events}, {text}" if events else f"{factors[0].sentence.partition(':')[0]}: {text}"
    extent = "" if share >= MOST else f" for {100 * share:.0f} % of the harm"
    text += f" (confirmed by a rerun{extent})" if factors else f" (a rerun confirmed only the trigger{extent})"
    for event, part in aggravating.items():
        text += f". It is worse because {event}: without that, {100 * part:.0f} % of the harm disappears"
    return text


def _mechanism_text(factors: Sequence[Factor]) -> str:
    if len(factors) == 2:
        return ". Also, ".join(_mechanism_text([factor]) for factor in factors)
    text, *clauses = factors[0].text.split("; ")
    for clause in clauses:
        if len(text) + len(clause) > LONG_CHARS:
            break
        text += f"; {clause}"
    others = [name for factor in factors[1:] for name in factor.services[:1] or [factor.name]]
    return f"{text}; likewise at {names(others)}" if others else text
