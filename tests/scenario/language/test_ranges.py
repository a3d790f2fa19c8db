"""Parsing of value ranges."""

from typing import Any

import pytest

from sim.core.errors import DsimError
from sim.scenario.variants.ranges import MAX_POINTS, read_range, read_ranges

pytestmark = pytest.mark.quick


def values(text: Any) -> list[str]:
    (found,) = read_ranges({"key": text})
    return list(found.values)


@pytest.mark.parametrize(
    "text, expected",
    [
        ("2..5", "2 3 4 5"),
        ("1..10:4", "1 4 7 10"),
        ("1..4:3", "1 2 4"),
        ("1.0..3.0:5", "1.0 1.5 2 2.5 3.0"),
        ("100/s..1000/s", "100/s 200/s 300/s 400/s 500/s 600/s 700/s 800/s 900/s 1000/s"),
        ("50%..300%:6", "50% 100% 150% 200% 250% 300%"),
        ("500ms..2s:4", "0.5s 1s 1.5s 2s"),
        ("1s..1min:3", "1s 30.5s 60s"),
        ("1..1k:4", "1 334 667 1000"),
        ("0..1000", "0 100 200 300 400 500 600 700 800 900 1000"),
        ("{log: 1ms..1000ms:4}", "1ms 10ms 100ms 1000ms"),
        ("{log: 1..100:3}", "1 10 100"),
        ("{ log: 10/s..1000/s:5 }", "10/s 31.62/s 100/s 316.2/s 1000/s"),
        ("[random, power_of_two]", "random power_of_two"),
    ],
)
def test_ranges_become_values(text: str, expected: str) -> None:
    assert values(text) == expected.split()


@pytest.mark.parametrize(
    "text, count, some",
    [
        ("50%..300%", 26, "50% 60% 70%"),
        ("15ms..500ms", 26, "15ms 20ms 40ms"),
        ("1..50", 50, "1 2 3"),
        ("1..1000", 51, "1 20 40"),
        ("{log: 1ms..1000ms}", 37, "1ms 1.2ms 1.5ms"),
        ("1..9:5", 5, "1 3 5"),
    ],
)
def test_sliders_have_many_round_points(text: str, count: int, some: str) -> None:
    found = read_range("key", text, fine=True).values
    assert (len(found), found[:3]) == (count, tuple(some.split()))


def test_items_of_a_list_stay_as_they_were_written() -> None:
    assert values("[{weighted: {a: 1, b: 2}}, none, 'x, y']") == ["{weighted: {a: 1, b: 2}}", "none", "'x, y'"]
    assert values([1, 2]) == ["1", "2"]


def test_numbers_can_be_drawn() -> None:
    ranges = read_ranges(["a=100ms..0.3s:3", "b=[1/s, 5/s]", "c=[random, 3]"])
    assert [(parsed.numbers, parsed.unit) for parsed in ranges] == [
        ((0.1, 0.2, 0.3), "s"),
        ((1.0, 5.0), "/s"),
        ((), ""),
    ]


@pytest.mark.parametrize(
    "text, sentence",
    [
        ("3", "must be a range or a list"),
        ("4,6,8", "write [4,6,8]"),
        ("3..3", "is one point"),
        ("5..2", "goes backwards"),
        ("1..5:9", "at most 5, its whole numbers; write 1.0..5.0:9 for others"),
        ("1..5:1", "must be at least 2"),
        ("1s..5/s", "different units"),
        ("a..b", "got a as an end"),
        ("{log: 0..10}", "must begin above 0"),
        ("[random]", "at least two values"),
        ("[a, a]", "all different"),
        ("[a", "cannot be read as a list"),
        (f"0s..1s:{MAX_POINTS + 1}", "at most 1,000"),
        ("", "must be KEY=RANGE"),
    ],
)
def test_invalid_ranges_get_readable_errors(text: str, sentence: str) -> None:
    with pytest.raises(DsimError, match="--over key: ") as told:
        values(text)
    assert sentence in str(told.value)


def test_a_grid_has_a_sensible_size() -> None:
    with pytest.raises(DsimError, match="got 10,000 points; must be at most 1,000"):
        read_ranges(["a=0s..1s:100", "b=0s..1s:100"])
    with pytest.raises(DsimError, match="a key has one range"):
        read_ranges(["a=1..2", "a=3..4"])
