"""Of a system with many services, the screen and the report show those that matter."""

import re
from io import StringIO

import pytest
from rich.console import Console

import sim
from sim.ui.report import print_summary


@pytest.fixture(scope="module")
def results() -> sim.Results:
    """Sixty services: the last but one is the fullest, and the last holds the most requests."""
    own = {58: "cpu: 100ms", 59: "io: 5s"}
    services = "".join(f"  s{n}: {{{own.get(n, 'cpu: 1ms')}}}\n" for n in range(60))
    to = ", ".join(f"s{n}: 1" for n in range(60))
    text = f"run: {{duration: 20s, replications: 1}}\nservices:\n{services}"
    traffic = f"traffic: {{users: {{to: {{{to}}}, arrivals: poisson(300/s)}}}}"
    return sim.run(sim.load_text(text + traffic, "large.yaml"), workers=1)


def printed(results: sim.Results, full: bool) -> tuple[list[str], str]:
    """The services of their table, and all that is printed."""
    console = Console(file=StringIO(), width=110)
    print_summary(results, console, full=full)
    text = console.file.getvalue()
    return re.findall(r"^ CPU of (s\d+) .* %", text.partition("by flow")[0], re.MULTILINE), text


def test_only_the_busiest_and_the_slowest_are_named(results: sim.Results) -> None:
    names, text = printed(results, full=False)
    assert not names and text.count("CPU of ") == 1 and "CPU of s58" in text and "s59" in text


def test_a_flag_shows_all_services(results: sim.Results) -> None:
    names, _ = printed(results, full=True)
    assert sorted(names) == sorted(f"s{n}" for n in range(59))  # the last one uses no CPU
