"""Random picks by weight."""

import pytest

from tests.model.balancing.client import Client, share
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick


def check_shares() -> None:
    client = Client("random", 3, weights=(1.0, 4.0, 5.0))
    assert [share(client, endpoint, 2000) for endpoint in range(3)] == pytest.approx([0.1, 0.4, 0.5], abs=0.05)
    client.view = [0, 1]  # the heaviest is ejected
    assert share(client, 0, 2000) == pytest.approx(0.2, abs=0.04)


def test_shares_follow_the_weights() -> None:
    check_shares()


def test_a_mutant_is_caught() -> None:
    mutant = Mutant("sim.model.balancing.shared", "draw_by_weight", "seed, draw + 1", "seed, draw")
    with planted(mutant), pytest.raises(AssertionError):
        check_shares()
