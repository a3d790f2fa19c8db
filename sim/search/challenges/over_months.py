"""The part of a challenge's goal that is an error budget, and so is judged over months of random faults."""

from sim.answer.budget.causes import main_causes
from sim.answer.budget.wording import downtime_text, period_text
from sim.experiment.long_run.budget import LongRun, Subject
from sim.experiment.long_run.questions import is_about_long_run
from sim.model.reporting.claims import Claim
from sim.search.challenges.definition import ChallengeDefinition
from sim.search.trials import outline_of

TEST_NAME = "faults occur at random for months"


def claims_over_months(challenge: ChallengeDefinition) -> list[Claim]:
    """Return the goal's claims with a long-run value, if the scenario has random faults and an `slo` with a period.

    A lab has none, because the limits on its code are for single runs.
    """
    start = challenge.start
    if challenge.code or not any(source.slo_period_s for source in start.model.sources):
        return []
    has_random_faults = start.form.failures and any(fault.at_random for fault in outline_of(start.model).faults)
    return list(filter(is_about_long_run, challenge.goal)) if has_random_faults else []


def causes_text(long_run: LongRun) -> str:
    """Return a sentence with the main causes of the downtime of all traffic, or "" if there is none."""
    budget = long_run.budget_of(Subject("source"))
    if budget is None or not (causes := main_causes([budget])):
        return ""
    period_s = budget.downtime_period_s
    parts = (f"{downtime_text(budget.causes[cause].value * period_s, period_s)} from “{cause}”" for cause in causes)
    return f"The downtime per {period_text(period_s)} is {', '.join(parts)}"
