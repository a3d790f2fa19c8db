"""Summary lines on how uncertain parameters and load extrapolation affect the results of several variants."""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from sim.core.words import listed
from sim.experiment.verdicts.comparison import Comparison

if TYPE_CHECKING:
    from sim.scenario.analysis.outlook import Outlook

LabelledLine = tuple[str, str]
"""A label and a sentence. The label is empty if it would repeat the one above."""


def variant_lines(outlooks: Mapping[str, Outlook], offered_per_s: Mapping[str, float]) -> list[LabelledLine]:
    """Return each variant's summary lines on uncertain parameters and load extrapolation. Variants with an identical
    line are named together, and none is named if all share it."""
    if not outlooks:
        return []
    from sim.scenario.analysis.outlook import LABELS, POINT_VALUES  # a plain run does not load the analysis
    from sim.scenario.analysis.ranges import describe_unknown_dependence

    sharing: dict[str, dict[str, list[str]]] = {label: {} for label in LABELS}
    has_unknowns = any(outlook.unknowns for outlook in outlooks.values())
    for variant, outlook in outlooks.items():
        lines = outlook.lines(offered_per_s.get(variant, 0.0))
        if has_unknowns:
            lines["Saturation"] = outlook.saturation.range_text
            lines["Unknowns"] = outlook.skipped_sentence
        for label, text in lines.items():
            if text:
                sharing[label].setdefault(text, []).append(variant)
    if has_unknowns:
        causes = dict.fromkeys(entry for outlook in outlooks.values() for entry in outlook.saturation.depends_on)
        text = f"{POINT_VALUES}; the range {describe_unknown_dependence(list(causes))}" if causes else POINT_VALUES
        sharing["Unknowns"] = {text: list(outlooks), **sharing["Unknowns"]}
    return [
        (label if number == 0 else "", text if len(variants) == len(outlooks) else f"{listed(variants)}: {text}")
        for label, texts in sharing.items()
        for number, (text, variants) in enumerate(texts.items())
    ]


def comparison_lines(comparison: Comparison, corrected: Mapping[str, Outlook] | None = None) -> list[LabelledLine]:
    """Return lines on whether a comparison holds for all values of the uncertain parameters, then those per variant.

    `corrected` are the outlooks of the variants' answers, which include what the runs showed.
    """
    sharing: dict[str, list[str]] = {}
    for entry in comparison.robustness:
        sharing.setdefault(entry.sentence, []).append(entry.variant)
    texts = [f"{listed(variants)}: {sentence}" for sentence, variants in sharing.items()]
    lines = [("Verdict" if number == 0 else "", text) for number, text in enumerate(texts)]
    if not lines and comparison.replications > 1 and any(found.unknowns for found in comparison.outlooks.values()):
        lines = [("Verdict", "not checked across the unknowns; for that, compare the variants of the scenario file")]
    outlooks = {name: (corrected or {}).get(name, found) for name, found in comparison.outlooks.items()}
    return [*lines, *variant_lines(outlooks, comparison.offered_per_s)]
