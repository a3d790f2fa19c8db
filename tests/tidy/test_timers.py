"""Every periodic timer is listed with its phase."""

import re
from pathlib import Path

import pytest

from tests.tidy.timers import SOURCE, site_counts, timer_sites

LISTED = [line.split(maxsplit=2) for line in Path(__file__).with_name("timers.txt").read_text("utf-8").splitlines()[1:]]


def test_every_timer_is_listed() -> None:
    advice = "give a new timer its own phase, and add it to tests/tidy/timers.txt and docs/reference/semantics.md"
    assert site_counts() == {module: int(count) for module, count, _ in LISTED}, advice


def test_the_reference_has_a_row_for_each_group() -> None:
    page = (SOURCE.parent / "docs/reference/semantics.md").read_text("utf-8")
    section = page.partition("\n## Periodic timers\n")[2].partition("\n## ")[0]
    assert set(re.findall(r"(?m)^\| ([a-z ]+) \|", section)[1:]) == {group for _, _, group in LISTED}


@pytest.mark.parametrize(
    "source",
    [
        "def started(self) -> None: self.every(1.0, self.tick)",
        "def tick(self) -> None: self.after(1.0, self.tick)",
        "def tick(self) -> None: self.ask(self.done)\ndef done(self) -> None: env.call_later(1.0, self.tick)",
        "def run(env) -> Process:\n while True: yield env.timeout(1.0)",
        "def tick(S): schedule(S, S.now + S.interval)",
        "def admit(client, now): return int(now / client.length)",
    ],
)
def test_each_way_to_write_a_timer_is_found(source: str) -> None:
    assert len(set(timer_sites(source))) == 1
