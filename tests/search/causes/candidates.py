"""What `--why` knows before its reruns: the causes that it would test, and what it has observed."""

from sim.answer.causes.cause import RootCause
from sim.answer.causes.failures import summarize_failures
from sim.answer.diagnosis import Diagnosis, account_of, ranked
from sim.answer.findings.queues import summarize_queues
from sim.answer.findings.trends import find_backlog_growth
from sim.experiment import Results


def candidates_of(results, scenario, variant, harm):
    """Return the possible causes of the harm in a variant's runs, the most suspect first."""
    return ranked(account_of(results, scenario, variant, harm))


def diagnosis_of(results: Results, variant: str = "baseline") -> Diagnosis:
    is_growing = find_backlog_growth(results, variant) is not None
    return Diagnosis(results, variant, summarize_queues(results, variant), is_growing)


def known_cause(results: Results, variant: str = "baseline") -> RootCause | None:
    """Return what earlier reruns have found, or else the observations."""
    return diagnosis_of(results, variant).cause


def failed_text(results: Results, variant: str = "baseline") -> str:
    """Return how the requests failed, as `dsim capacity --over` says it."""
    return summarize_failures(results, variant).sentence
