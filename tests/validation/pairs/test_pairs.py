"""Any two features work together on one request path, or the scenario is refused when it loads."""

import json
from functools import cache
from itertools import combinations

import pytest

from tests.validation.pairs import checks, covering
from tests.validation.pairs.covering import all_pairs, covering_rows, is_allowed, recorded_rows
from tests.validation.pairs.features import (
    FEATURES,
    FILTERS,
    FRAGMENTS,
    REGISTERED_KEYS,
    Row,
    built_in,
    completed,
    dimension_of,
    format_row,
    matches,
)
from tests.validation.pairs.healing import expected_failures
from tests.validation.pairs.refusals import read_refusals

REFUSED = read_refusals()
RENEW = "if that is intended, run python -m tests.validation.pairs.refusals, and make reference"
PARTS = 32
CONTEXTS = ("entry=direct", "entry=process", "code=process", "shards=directory", "rollout=kubernetes@1.35")
"""The features that replace the caller or the callee, and so could lose another feature on the way."""
WITHOUT_EFFECT: dict[str, tuple[str, ...]] = {
    # These are the defaults, or differ from them only when messages are lost.
    "": ("registry=static", "transport=ideal", "transport=udp", "balance=round_robin"),
    # With one client for each traffic class, these begin at the same server as the default.
    "entry=direct": (
        *("balance=envoy_round_robin", "balance=haproxy_roundrobin", "balance=nginx_round_robin"),
        "proxy=sizes",  # the users bypass the proxy, and its other callers have no limit on their bandwidth
    ),
}
"""The features that rightly change nothing: anywhere, or in one context."""


@cache
def rows() -> list[Row]:
    return list(covering_rows(REFUSED))


def check_each(check, chosen: list[Row]) -> list[object]:
    """Check all rows, also after one has failed, so that a single run shows every failure."""
    assert chosen
    results, errors = [], []
    for row in chosen:
        try:
            results.append(check(row))
        except Exception as error:
            error.add_note(f"features, which checks.shrink can reduce: {format_row(row)}")
            errors.append(error)
    if errors:
        raise ExceptionGroup(f"{len(errors)} of {len(chosen)} rows fail", errors)
    return results


def lost_features(context: str, features: list[str]) -> list[str]:
    exempt = (*WITHOUT_EFFECT[""], *WITHOUT_EFFECT.get(context, ()), dimension_of(context))
    pairs = {one: completed({one, context} - {""}) for one in features if not matches([one], exempt)}
    assert pairs
    return [one for one, row in pairs.items() if is_allowed(row, REFUSED) and not checks.shows_effect(one, row)]


def test_every_registered_step_store_and_filter_stage_has_a_fragment():
    names = [name for kinds in REGISTERED_KEYS for name in built_in(kinds)]
    names += [stage for stage, kinds in FILTERS.items() if built_in(kinds)]
    written = json.dumps(FRAGMENTS)
    assert len(names) >= 45 and not [name for name in names if f'"{name}":' not in written]


def test_each_expected_failure_is_a_recorded_row_that_runs():
    assert not [format_row(row) for row in expected_failures() if row not in recorded_rows()]
    assert all(is_allowed(row, REFUSED) for row in expected_failures())


def test_a_new_feature_only_adds_rows(monkeypatch):
    monkeypatch.setitem(FRAGMENTS, "balance=new", {})
    monkeypatch.setattr(covering, "FEATURES", ["balance=new", *FEATURES])
    kept = [row for row in recorded_rows() if is_allowed(row, REFUSED)]
    extended = list(covering_rows(REFUSED))
    assert extended[: len(kept)] == kept and any("balance=new" in row for row in extended[len(kept) :])


def test_no_listed_error_comes_from_fragments_that_do_not_fit_together():
    """The manual presents these errors as limits of dsim."""
    assert not {error for error in REFUSED.values() if "got the unknown" in error or "keep one key" in error}


def test_one_combination_of_each_listed_error_is_refused():
    examples = {error: row for row, error in REFUSED.items()}
    assert [checks.refusal(row) for row in examples.values()] == list(examples), RENEW


def test_every_listed_combination_is_refused_but_no_feature_alone():
    assert {row: checks.refusal(row) for row in REFUSED} == REFUSED, RENEW
    assert all(is_allowed([feature], REFUSED) for feature in FEATURES)


def test_every_other_pair_is_in_a_row_and_every_eighth_row_loads():
    covered = {Row(pair) for row in rows() for pair in combinations(row, 2)}
    assert len(covered) > 20_000
    assert not [pair for pair in all_pairs() if pair not in covered and is_allowed(pair, REFUSED)]
    assert not set(map(checks.refusal, rows()[::8])) - {None}, RENEW


def test_every_feature_alone_has_an_effect():
    assert not lost_features("", FEATURES)


@pytest.mark.slow
def test_the_first_rows_conserve_requests_and_heal():
    check_each(checks.check_row, rows()[:8])


@pytest.mark.slow
@pytest.mark.parametrize("part", range(PARTS))
def test_all_rows_conserve_requests_and_heal(part):
    check_each(checks.check_row, rows()[part::PARTS])


@pytest.mark.slow
@pytest.mark.parametrize("part", range(PARTS))
def test_all_notes_of_every_fourth_row_are_true(part):
    check_each(checks.check_notes, rows()[::4][part::PARTS])


@pytest.mark.slow
@pytest.mark.parametrize("part", range(8))
def test_all_features_ignore_neutral_ones(part):
    is_complete = check_each(checks.check_neutral, [Row([feature]) for feature in FEATURES[part::8]])
    assert sum(is_complete) > len(is_complete) / 2


@pytest.mark.slow
@pytest.mark.parametrize("part", range(4))
@pytest.mark.parametrize("context", CONTEXTS)
def test_all_features_keep_their_effect(context, part):
    assert not lost_features(context, FEATURES[part::4])
