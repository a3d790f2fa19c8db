"""The results of checking a run's business effects, as its event log holds them."""

from collections.abc import Sequence
from typing import NamedTuple

from sim.core.numbers import format_quantity
from sim.core.stored_names import StoredRecord, stored_names
from sim.core.words import listed
from sim.engine.observed.run import Run

COMPONENT = "effects"
COUNTS, TOTALS, TIMELINE = "effect_counts", "effect_totals", "effect_timeline"
"""Events that are logged when a run ends. Their details are JSON, and their subjects a traffic class (or ALL_TRAFFIC),
an effect, and the first request that violates a rule."""
ALL_TRAFFIC = ""
RULE_VIOLATION = "rules"
"""The symptom (`Blame.how`) of requests that violate a rule."""


class EffectCounts(NamedTuple):
    """The violations among the measured requests that can have effects, and that started in [from_s, to_s)."""

    from_s: float
    to_s: float
    requests: int
    violations: int
    """Requests that violate any rule."""
    duplicated: int
    lost: int
    """These two count effects; the next three count requests."""
    partial: int
    late: int
    pending: int
    """Offending requests whose missing effects were still on their way when the run ended."""
    consistent_mean_s: float
    """Over the requests that had an effect and became consistent."""
    consistent_p99_s: float
    """Requests that never became consistent rank as infinitely slow."""
    first_violation_s: float
    last_violation_s: float
    """When the first and the last offending request started; 0 without any."""


EFFECT_COUNTS = StoredRecord(
    EffectCounts,
    stored_names(
        "from_s to_s requests violations duplicated lost partial late pending consistent_mean_s consistent_p99_s "
        "first_violation_s last_violation_s"
    ),
)


class EffectTotals(NamedTuple):
    """The counts of one effect in one run. `requests` are the measured ones that can have it."""

    requests: int
    occurrences: int
    duplicates: int
    lost: int
    repeats: int
    """The duplicates, and those that no rule forbids."""


EFFECT_TOTALS = StoredRecord(EffectTotals, stored_names("requests occurrences duplicates lost repeats"))


def effect_counts(run: Run, sources: Sequence[str] = (), span: tuple[float, float] | None = None) -> list[EffectCounts]:
    """Return the counts of each of these traffic classes, or one for all traffic if that is what they are."""
    lines = run.logged(COUNTS)
    if not sources or {line.subject for line in lines} <= {*sources, ALL_TRAFFIC}:
        sources = [ALL_TRAFFIC]
    logged = [EFFECT_COUNTS.from_json(line.detail) for line in lines if line.subject in sources]
    return [counts for counts in logged if counts[:2] == tuple(span or logged[0][:2])]


def mean_count(runs: Sequence[Run], field: str = "violations") -> float:
    """Return one field of `EffectCounts` for all traffic, as a mean per run; 0 without effects."""
    return float(sum(getattr(counts, field) for run in runs for counts in effect_counts(run)) / max(len(runs), 1))


def violations_text(runs: Sequence[Run]) -> str:
    """Return the violations per run by kind, such as `288 duplicated effects`; "" if there are none."""
    nouns = {
        "duplicated": "duplicated effects",
        "lost": "lost effects",
        "partial": "requests with partial effects",
        "late": "requests with late effects",
    }
    return listed([f"{format_quantity(n)} {noun}" for field, noun in nouns.items() if (n := mean_count(runs, field))])


def allowed_repeats(runs: Sequence[Run]) -> float:
    """Return the mean number per run of duplicated effects that no rule forbids."""
    return sum(total.repeats - total.duplicates for total in effect_totals(runs).values()) / max(len(runs), 1)


def effect_totals(runs: Sequence[Run]) -> dict[str, EffectTotals]:
    """Return the totals of each effect, summed over runs."""
    found: dict[str, list[EffectTotals]] = {}
    for line in (line for run in runs for line in run.logged(TOTALS)):
        found.setdefault(line.subject, []).append(EFFECT_TOTALS.from_json(line.detail))
    return {name: EffectTotals(*map(sum, zip(*totals, strict=True))) for name, totals in found.items()}
