"""The lines that limit what the figures mean: uncertain parameters, warm-ups, unshared work and simplifications."""

__lazy_modules__ = ["sim.answer.findings.unknowns", "sim.experiment.verdicts.comparison", "sim.systems.python.measure"]

from collections.abc import Iterable, Sequence

from sim.answer.findings.filling_caches import FILLING
from sim.answer.findings.jobs import JOBS, job_caveats, jobs_sentence
from sim.answer.findings.long_runs import SAMPLED, period_label, sampling_sentence
from sim.answer.findings.remarks import Remarks
from sim.answer.findings.simplifications import SIMPLIFIED, most_important_caveats
from sim.answer.findings.unknowns import comparison_lines, variant_lines
from sim.answer.overview.blocks import Line, labelled
from sim.answer.overview.headline import ranked_verdicts, with_owners
from sim.core.numbers import format_number
from sim.core.words import agree_with_one, listed, truncate_names
from sim.engine.measures import MEASURES
from sim.engine.measures.measure import Measure
from sim.engine.measures.workloads import GuaranteeViolations
from sim.experiment import Results
from sim.experiment.verdicts.comparison import UNSHARED_SOURCE, Comparison
from sim.systems.python.measure import PythonMeasure

JUDGED, RELEASED, CONNECTIONS = "Answer", "Released", "Connections"
MOST_NAMED = 3


def remarks_before(found: Sequence[Remarks], comparison: Comparison | None) -> list[Line]:
    """Return the lines that stand above the verdicts."""
    outlooks = {answer.variant: answer.outlook for answer in found if answer.outlook}
    if comparison:
        unknowns = comparison_lines(comparison, outlooks)
    elif len(found) == 1:
        unknowns = [(label, text) for label, text in found[0].uncertainty_lines.items() if text]
    else:
        offered = {answer.variant: answer.offered_per_s for answer in found}
        unknowns = variant_lines(outlooks, offered)
    cold = [answer for answer in found if answer.filling_caches]
    filling = [f"{listed([one.variant for one in cold])}: " if len(found) > 1 else ""] if cold else []
    return [
        *_lines(JUDGED, found, ("" if comparison else answer.judged for answer in found)),
        *_lines(
            period_label(answer.worst_period for answer in found), found, (answer.worst_period for answer in found)
        ),
        *(Line(label, text) for label, text in unknowns),
        *labelled(FILLING, [owners + cold[0].filling_caches for owners in filling]),
    ]


def remarks_after(results: Results, found: Sequence[Remarks], *, is_compared: bool, has_details: bool) -> list[Line]:
    """Return the lines that stand below the timeline. `has_details` adds those that report no harm."""
    jobs_text = jobs_sentence if has_details else job_caveats
    caveats = most_important_caveats(text for answer in found for text in answer.simplifications)
    return [
        *_lines(RELEASED, found, (". ".join(one.sentence for one in answer.releases) for answer in found)),
        *_lines(JOBS, found, (jobs_text(results.models[one.variant], results.of(one.variant)) for one in found)),
        *(
            line
            for measure in _extra_measures(found)
            for line in _measure_lines(measure, found, is_compared=is_compared, has_details=has_details)
        ),
        *(_detail_lines(results, found) if has_details else ()),
        *labelled(SIMPLIFIED, caveats),
    ]


def _detail_lines(results: Results, found: Sequence[Remarks]) -> list[Line]:
    return [
        *_lines(CONNECTIONS, found, (". ".join(one.hazards) for one in found)),
        *_lines(SAMPLED, found, (sampling_sentence(results.of(one.variant)) for one in found)),
    ]


def _extra_measures(found: Sequence[Remarks]) -> list[Measure]:
    return [MEASURES[name] for name in dict.fromkeys(name for answer in found for name in answer.extras)]


def _measure_lines(measure: Measure, found: Sequence[Remarks], *, is_compared: bool, has_details: bool) -> list[Line]:
    """Return the sentences of a measure that cast doubt on its figure, or that show how a guarantee was violated.

    A user's own measure has its sentence in any case, unless a comparison judges it.
    """
    is_own = isinstance(measure, PythonMeasure) or not type(measure).__module__.startswith("sim.")

    def shown_sentence(answer: Remarks) -> str:
        if (extra := answer.extras.get(measure.name)) is None:
            return ""
        has_advice = bool(measure._advice) and measure._advice in extra.sentence
        is_violated = isinstance(measure, GuaranteeViolations) and extra.estimate.value > 0.0
        is_shown = has_details or has_advice or is_violated or (is_own and not is_compared)
        return agree_with_one(extra.sentence) if is_shown else ""

    return _lines(measure.heading or measure.label.capitalize(), found, map(shown_sentence, found))


def _lines(label: str, found: Sequence[Remarks], texts: Iterable[str]) -> list[Line]:
    variants = [answer.variant for answer in found]
    return labelled(label, with_owners(zip(variants, texts, strict=True), variants))


def verdict_remarks(comparison: Comparison) -> list[str]:
    """Return the work that each variant adds or removes, which no verdict covers, and the comparison's notes."""
    sentences, unshared = [], list[str]()
    for variant, verdict in ranked_verdicts(comparison):
        for change, verb in (("added", "adds"), ("removed", "removes")):
            own = [work for work in verdict.unshared if work.change == change]
            counts = (agree_with_one(f"{format_number(work.per_run)} {work.label}") for work in own)
            names = [f"{work.flow} ({count} per run)" for work, count in zip(own, counts, strict=True)]
            sentences += [f"{variant} {verb} {listed(truncate_names(names, MOST_NAMED))}."] if own else []
            unshared += (UNSHARED_SOURCE.format(work.flow) for work in own)
    return sentences + [note for note in comparison.notes if not note.startswith(tuple(unshared))]
