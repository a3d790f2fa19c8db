"""The measured questions about Consul, etcd and Kubernetes (scoring.py has the rules)."""

import pytest

from tests.validation.real.registries.questions import (
    CONSUL_AND_ETCD,
    KUBERNETES,
    MEASURED,
    first_forecast,
    score,
    simulated,
)

KNOWN_MISSES = {"06 killed missing_s"}


@pytest.mark.slow
@pytest.mark.parametrize("question", MEASURED)
def test_the_verdict_and_the_figures_are_as_measured(question):
    found = score({question: simulated(question)})
    assert found.figures > 0 and set(found.wrong_figures) <= KNOWN_MISSES and not found.wrong_verdicts


@pytest.mark.parametrize("questions, right, scored", [(CONSUL_AND_ETCD, 13, 29), (KUBERNETES, 16, 16)])
def test_the_scores_of_the_first_forecasts(questions, right, scored):
    found = score({question: first_forecast(question) for question in questions})
    assert (found.figures - len(found.wrong_figures), found.figures) == (right, scored)
