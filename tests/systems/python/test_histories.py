"""The check of a key agrees with trying every order, despite its shortcuts."""

import numpy as np
import pytest

from benchmarks.linearizability import valid_history
from sim.systems.workloads.register import Register, apply_to_register
from sim.workloads import check_linearizable


def has_order(left, value=None):
    if all(one.status != "ok" for one in left):
        return True
    for one in left:
        after, result = apply_to_register(value, one.endpoint, *one.args)
        fits = one.status != "ok" or result in (..., one.result)
        if fits and all(one.start < other.end for other in left) and has_order(left - {one}, after):
            return True
    return False


def corrupted_history(endpoints, seed, length=8):
    history, random = valid_history(length, endpoints, 0.25, seed), np.random.default_rng([seed, 1])
    for one in history:
        if one.status == "ok" and one.endpoint != "write" and random.random() < 4 / length:
            values = [None, *(write.args[-1] for write in history if write.args[1:] and write.start < one.end)][-4:]
            one.result = values[random.integers(len(values))] if one.endpoint == "read" else not one.result
    return history


@pytest.mark.parametrize("endpoints", [["read", "write"], ["read", "write", "cas"], ["write", "cas"]])
def test_verdicts_equal_those_of_brute_force(endpoints):
    verdicts = set()
    for seed in range(300):
        history = corrupted_history(endpoints, seed)
        verdicts.add(expected := has_order(set(history)))
        assert (not Register(history).nonlinearizable()) == expected, seed
        assert (not list(check_linearizable(history, None, apply_to_register))) == expected, seed
    assert verdicts == {True, False}


@pytest.mark.slow
@pytest.mark.parametrize("endpoints", [["read", "write"], ["read", "write", "cas"]])
def test_verdicts_on_longer_histories_equal_those_of_the_plain_search(endpoints):
    for seed in range(500):
        history = corrupted_history(endpoints, seed, 24)
        assert bool(Register(history).nonlinearizable()) == any(check_linearizable(history, None, apply_to_register))


def test_a_long_history_with_timeouts_is_decided():
    assert Register(valid_history(5000, ["read", "write", "cas"], 0.05)).nonlinearizable() == []
