"""The machine-readable documents of `dsim run --json` and `dsim compare --json`."""

import math
from dataclasses import asdict
from typing import TYPE_CHECKING, Any

from sim.answer import Overview, verdicts
from sim.answer.budget.json_data import differing_causes_data, long_run_data
from sim.answer.budget.rows import BudgetRows
from sim.answer.findings.bimodal import bimodal_sentences
from sim.answer.findings.remarks import remarks_on
from sim.answer.judgements.claims import claim_sentence
from sim.answer.judgements.outcome import outcome_sentence
from sim.answer.overview.blocks import Block, as_table
from sim.answer.tables import Tables
from sim.core.statistics import Estimate
from sim.experiment import Results
from sim.experiment.selection.gauge_estimates import machine_estimates
from sim.experiment.verdicts.comparison import Comparison
from sim.experiment.verdicts.corner_verdicts import VerdictRobustness
from sim.experiment.verdicts.judging import judge_all_claims, with_claimed_percentiles
from sim.ui.report.tables.causes import known_causes
from sim.ui.report.tables.wasted_work import wasted_work_sentences
from sim.ui.report.terminal.faults import fault_sentences

if TYPE_CHECKING:
    import pandas as pd

    from sim.scenario.analysis.outlook import Outlook


def document(results: Results) -> dict[str, Any]:
    """Return the JSON document of `dsim run --json`. A withheld or infinite number is null, and `reason` says why."""
    return _document(Overview(results))


def _document(overview: Overview) -> dict[str, Any]:
    results = overview.results
    first = results.runs[0]
    found = to_json_data(
        {
            "scenario": first.scenario,
            "seed": first.seed,
            "versions": results.origin.versions,
            "wall_s": results.wall_s,
            "directory": None if results.directory is None else str(results.directory),
            "headline": overview.headline.text,
            "output": list(map(_block_document, overview.blocks())),
            "variants": {variant: _variant_document(results, variant) for variant in results.variants},
            "warmup": None if results.warmup is None else asdict(results.warmup),
            "fates": [
                {**asdict(outcome), "sentence": sentence} for outcome, sentence in bimodal_sentences(results).items()
            ],
            "faults": fault_sentences(results),
            "wasted_work": wasted_work_sentences(results),
            **{name: table.to_dict("records") for name, table in _optional_tables(results).items()},
            "violations": results.violations(),
            "notes": [asdict(note) | {"sentence": str(note)} for note in results.notes],
            "expect": [asdict(judged) | {"sentence": claim_sentence(judged)} for judged in judge_all_claims(results)],
        }
    )
    return dict(found)


def _optional_tables(results: Results) -> dict[str, pd.DataFrame]:
    """Return the availability and registry tables that apply to these results."""
    from sim.experiment.metrics.registry import has_control_plane_events
    from sim.ui.report.tables.availability import has_availability_data

    tables = {}
    if has_availability_data(results):
        tables = {"availability": results.availability().reset_index()}
    if has_control_plane_events(results):
        known = results.registry().reset_index().astype({"seen": object, "unseen": object})
        tables["registry"] = known.where(known.notna(), None)
    return tables


def comparison_document(results: Results, comparison: Comparison) -> dict[str, Any]:
    """Return the results' document plus `comparison`, which has each variant's differences from the baseline."""
    found = {
        "baseline": comparison.baseline,
        "replications": comparison.replications,
        "overall": [
            {"variant": variant, "verdict": one.word, "text": one.text} for variant, one in comparison.overall.items()
        ],
        "scorecard": comparison._scorecard_rows(),
        "verdicts": [asdict(verdict) for verdict in verdicts(comparison)],
        "differences": [difference.columns() for difference in comparison.differences],
        "unshared_work": [
            {"variant": variant, **work._asdict()}
            for variant, one in comparison.overall.items()
            for work in one.unshared
        ],
        "part": comparison.part,
        "notes": comparison.notes,
        "across_unknowns": {entry.variant: _robustness_document(entry) for entry in comparison.robustness},
    }
    if not comparison.part and (budgets := BudgetRows(results, [comparison.baseline, *comparison.overall])).rows:
        found["differing_causes"] = differing_causes_data(budgets, comparison.baseline)
    overview = Overview(results, None if comparison.part else comparison)
    return {**_document(overview), "comparison": to_json_data(found)}


def _robustness_document(entry: VerdictRobustness) -> dict[str, Any]:
    causes = [unknown.key for unknown in entry.depends_on]
    verdicts = {"verdict": entry.verdict, **{str(corner): word for corner, word in entry.corners.items()}}
    return {"holds": entry.holds, **verdicts, "depends_on": causes, "sentence": entry.sentence}


def _block_document(block: Block) -> dict[str, object]:
    table = as_table(block)
    return {"title": table.title, "headers": table.headers, "rows": table.rows, "caption": table.caption}


def _variant_document(results: Results, variant: str) -> dict[str, Any]:
    runs, remarks, outlook = results.of(variant), remarks_on(results, variant), results.outlook(variant)
    cause = known_causes(results).get(variant)
    return {
        "replications": len(runs),
        "outcome": outcome_sentence(results, variant),
        "alerts": remarks.alerts,
        "stopped": [run.stopped for run in runs],
        "all_traffic": results._measured(variant).estimates_for_tables("traffic"),
        "sources": {
            source.name: with_claimed_percentiles(
                results, variant, source.name, results._estimates(variant, source.name)
            )
            for source in results.models[variant].sources
        },
        "extras": {name: asdict(extra) for name, extra in remarks.extras.items()},
        "simplifications": remarks.simplifications,
        "cause": cause and asdict(cause),
        **(_saturation_document(outlook) if outlook and outlook.unknowns else {}),
        **Tables(results, [variant]).to_json_data(),
        **{f"{kind}s": estimates for kind, estimates in machine_estimates(results, variant).items()},
        **({"long_run": long_run_data(long_run)} if (long_run := results._long_run(variant)) else {}),
    }


def _saturation_document(outlook: Outlook) -> dict[str, object]:
    """Return the calculated range of the saturation load of a scenario with unknowns."""
    found = outlook.saturation
    return {
        "saturation_per_s": {"value": found.value, "low": found.low, "high": found.high},
        "saturation_depends_on": [unknown.key for unknown in found.depends_on],
    }


def to_json_data(value: Any) -> Any:
    """Convert a value to JSON-compatible data, with None for numbers that are not finite."""
    match value:
        case float():
            return value if math.isfinite(value) else None
        case Estimate():
            return to_json_data(asdict(value) | {"reason": value.reason or None})
        case dict():
            return {key: to_json_data(item) for key, item in value.items()}
        case list() | tuple():
            return [to_json_data(item) for item in value]
        case _:
            return value
