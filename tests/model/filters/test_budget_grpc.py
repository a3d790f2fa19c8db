"""gRPC's retry throttling (gRFC A6, "Throttling Retry Attempts and Hedged RPCs")."""

from types import SimpleNamespace
from typing import Any

import pytest

from sim.kernel.state.codes import ERROR, OK, RESET
from sim.model.filters import NO_OTHER, SEND
from sim.model.filters.budget_grpc import GrpcThrottle
from tests.validation.reference.kernel_mutants import Mutant, planted

WAIT_S = 0.01


def check_the_rule() -> None:
    """maxTokens 10, tokenRatio 0.1: "if token_count is less than or equal to the threshold, defined to be
    (maxTokens / 2), then RPCs will not be retried"."""
    client: Any = SimpleNamespace(tokens=10, ratio=0.1, on=1 << RESET, missing=0)

    def after(*outcomes: int) -> bool:
        for outcome in outcomes:
            GrpcThrottle.on_response(client, outcome)
        retried = GrpcThrottle.next_attempt(client, RESET, WAIT_S) == WAIT_S
        assert (GrpcThrottle.may_copy(client) == SEND) == retried
        return retried

    assert after(RESET, RESET, RESET, RESET)
    assert after(*[ERROR] * 20)  # not among those that are retried
    assert not after(RESET)
    assert after(OK)
    assert not after(*[RESET] * 50)  # there are never fewer than 0 tokens
    assert not after(*[OK] * 50)
    assert after(OK)
    assert after(*[OK] * 500, RESET, RESET, RESET, RESET)  # nor more than 10
    assert not after(RESET)
    assert GrpcThrottle.next_attempt(client, RESET, NO_OTHER) == NO_OTHER


def test_half_of_the_tokens_must_be_there() -> None:
    check_the_rule()


@pytest.mark.parametrize(
    "function, right, wrong",
    [
        ("next_attempt", "2 * client.missing < ", "2 * client.missing <= "),
        ("on_response", "max(client.missing - int(client.ratio * TOKEN + 0.5), 0)", "client.missing - 100"),
        ("on_response", "(client.on >> outcome) & 1", "True"),
    ],
)
def test_a_mutant_is_caught(function: str, right: str, wrong: str) -> None:
    mutant = Mutant("sim.model.filters.budget_grpc", f"GrpcThrottle.{function}", right, wrong)
    with planted(mutant), pytest.raises(AssertionError):
        check_the_rule()
