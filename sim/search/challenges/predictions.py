"""`sim.check_prediction`: compare a predicted value of a metric with the simulated one."""

import math
from dataclasses import dataclass
from datetime import timedelta

from sim.answer.judgements.claims import space_before_unit
from sim.core.errors import DsimError
from sim.core.statistics import Estimate
from sim.engine.measures import Measure
from sim.experiment import Results, run_scenario
from sim.experiment.display import NotebookDisplay
from sim.experiment.verdicts.judging import judge_claim
from sim.model.forms import unknown
from sim.model.reporting.claims import Claim
from sim.scenario import Scenario, scenario_of
from sim.scenario.loader import ScenarioLike
from sim.scenario.yaml.python_values import plain_value
from sim.search.objectives import parse_single_variant_claims, read_metric

TOLERANCE = 0.25
BASE_UNITS = {"time": "s", "rate": "/s", "share": "%"}


@dataclass(frozen=True, repr=False)
class PredictionCheck(NotebookDisplay):
    """A prediction beside the simulated value. Both are in seconds, per second, as a share from 0 to 1, or a count."""

    metric: str
    measure: Measure
    predicted: float
    simulated: Estimate
    tolerance: float
    explanation: str = ""

    def __repr__(self) -> str:
        return f"<PredictionCheck: {self.sentences[0]}>"

    @property
    def is_correct(self) -> bool:
        """Return whether the prediction is within the tolerance of the simulated value, or inside its 95 % interval.

        For a share above one half, the tolerance applies to the rest: 99 % is a poor prediction of 99.9 %.
        """
        value = self.simulated.value
        base = 1.0 - value if self.measure.unit == "share" and value > 0.5 else value
        is_near = math.isfinite(value) and abs(self.predicted - value) <= self.tolerance * abs(base) + 1e-12
        return is_near or self.simulated.low <= self.predicted <= self.simulated.high

    @property
    def sentences(self) -> list[str]:
        """Return the verdict with both values, followed by the explanation if there is one."""
        verdict = "Correct" if self.is_correct else "Too low" if self.predicted < self.simulated.value else "Too high"
        simulated = self.measure.infinite if math.isinf(self.simulated.value) else self.measure.text(self.simulated)
        predicted = space_before_unit(self.measure.exact(self.predicted, None))
        return [
            f"{verdict}: you predicted {predicted}, and {self.metric} is {simulated}",
            *filter(None, [self.explanation]),
        ]


def check_prediction(
    simulated: Results | ScenarioLike,
    metric: str,
    predicted: str | float | timedelta,
    *,
    variant: str | None = None,
    tolerance: float = TOLERANCE,
    explanation: str = "",
) -> PredictionCheck:
    """Compare a prediction with the result of a simulation.

    Args:
        simulated: results, or a scenario to simulate.
        metric: a metric of claims, optionally of one traffic class: `p99`, `shoppers.errors`.
        predicted: a quantity such as `300ms` or `2%`, or a number in seconds, per second, or as a share from 0 to 1.
        variant: by default the baseline.
        tolerance: the relative error that still counts as correct.
        explanation: a text to show after the verdict.
    Raises: DsimError if the metric or the prediction is invalid, or if the simulation does not measure the metric.
    """
    if not tolerance >= 0.0:
        raise DsimError(f"tolerance: got {tolerance:g}; must be at least 0, such as 0.25 for 25 %")
    results = simulated if isinstance(simulated, Results) else _simulate_variant(scenario_of(simulated), variant)
    name = variant or results.variants[0]
    if name not in results.variants:
        raise DsimError(f"variant: {unknown('variant', name, results.variants)}")
    measure, _ = read_metric(metric, [source.name for source in results.models[name].sources])
    claim = _prediction_as_claim(metric, measure, plain_value(predicted, "prediction"))
    value = judge_claim(results, claim, name).value
    if math.isnan(value.value):
        raise DsimError(
            f"metric: {metric} has no value in this simulation" + (f": {value.reason}" if value.reason else "")
        )
    return PredictionCheck(metric, measure, claim.limit, value, tolerance, explanation)


def _simulate_variant(scenario: Scenario, variant: str | None) -> Results:
    return run_scenario(scenario, variants=[variant or scenario.baseline])


def _prediction_as_claim(metric: str, measure: Measure, predicted: object) -> Claim:
    """Return the claim whose limit is the predicted value. Raises: DsimError."""
    if isinstance(predicted, int | float):
        predicted = f"{predicted * (100 if measure.unit == 'share' else 1):.12g}{BASE_UNITS.get(measure.unit, '')}"
    if not isinstance(predicted, str) or not predicted.strip() or " and " in predicted:
        raise DsimError(f"prediction: got {predicted!r}; must be one quantity, such as '300ms' or '2%'")
    try:
        return parse_single_variant_claims(f"{metric} < {predicted}")[0]
    except DsimError as error:
        raise DsimError(f"prediction: {str(error).removeprefix('claim: ')}") from None
