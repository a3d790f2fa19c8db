"""Files that omit optional keys obey the same relations as complete ones, so their defaults are right."""

import pytest

from tests.validation.sparse.relations import RELATIONS
from tests.validation.sparse.survey import tally
from tests.validation.sparse.systems import complete_system, key_paths, sparse_system

FIRST_SEEDS = range(10)
FURTHER_SEEDS = range(10, 120)
LEAST_SHARE_RUN = {"a single store has one place": 0.3}
"""The share of a relation's checks that must apply to their systems, if below 60 %. This one needs two regions."""


@pytest.mark.parametrize("seeds", [FIRST_SEEDS, pytest.param(FURTHER_SEEDS, marks=pytest.mark.slow)], ids=str)
@pytest.mark.parametrize("relation", RELATIONS)
def test_the_relation_holds(relation, seeds):
    ran, failures = tally(relation, seeds)
    assert not failures
    assert ran >= LEAST_SHARE_RUN.get(relation, 0.6) * len(seeds) * len(RELATIONS[relation])


def test_the_systems_are_sparse():
    complete, sparse = (
        sum(len(list(key_paths(system(seed)))) for seed in FIRST_SEEDS) for system in (complete_system, sparse_system)
    )
    assert 0.4 * complete < sparse < 0.8 * complete
