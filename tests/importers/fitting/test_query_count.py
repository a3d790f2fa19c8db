"""The search for the number of queries. `test_third_party.py` checks it on real recordings."""

import pytest

from sim.importers.fitting import _query_count


@pytest.mark.parametrize(
    "ratios, expected",
    [
        pytest.param({14: 1.15}, 14, id="the guess agrees"),
        pytest.param({14: 3.0, 1: 2.8}, 14, id="the tail has another cause"),
        pytest.param({14: 3.0, 7: 1.1, 3: 0.8, 1: 0.6}, 7, id="the highest count that agrees"),
        pytest.param({14: 6.0, 7: 3.5, 3: 2.4, 1: 1.9}, 1, id="each halving helps"),
        pytest.param({14: 4.9, 7: 3.2, 3: 2.0, 1: 1.7}, 1, id="another cause does not widen the tolerance"),
    ],
)
def test_queries_are_halved_only_while_they_inflate_the_p99(monkeypatch, ratios: dict, expected: int) -> None:
    """Each description is represented by its number of queries."""
    monkeypatch.setattr(_query_count, "guessed_queries", int)
    monkeypatch.setattr(_query_count, "_p99_ratio", lambda queries, _: ratios[queries])
    assert _query_count.limit_queries(14, int, None) == expected
