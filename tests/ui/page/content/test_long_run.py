"""The page estimates the long run after its first answer, and a report has it from the start."""

import asyncio
import re
from pathlib import Path
from typing import Any

import pytest

from sim.answer.budget.wording import IN_RUNS
from sim.experiment.running.pool import JobCancelled
from sim.scenario import load_text
from sim.ui.page.content.long_run import NOT_ESTIMATED, estimate_for_page
from sim.ui.page.running.pool import WorkerPool
from sim.ui.site.pool import InProcessPool
from tests.answer.budgets import SINGLE
from tests.ui.page.browser import Tab
from tests.ui.page.html_report.test_report import baked
from tests.ui.page.serving.test_server import visit

RARE = SINGLE + "variants: {slow: {}, quick: {failures.dies.mttr: exponential(10min)}}\n"
SLOW, QUICK = ({"variant": name, "set": {}, "acts": []} for name in ("slow", "quick"))


@pytest.mark.slow
def test_the_first_answer_is_undecided_and_the_last_has_the_long_run(tmp_path: Path) -> None:
    async def ask(tab: Tab) -> tuple[list[dict[str, Any]], str]:
        query = {"tab": "a", "state": QUICK, "before": SLOW}
        lines = (await tab.post("ask", query)).lines
        return [line for line in lines if "answer" in line], (await tab.post("tables", query)).text

    (tmp_path / "rare.yaml").write_text(RARE, "utf-8")
    answers, tables = visit(tmp_path / "rare.yaml", ask)
    first, *_, last = answers
    assert first["answer"]["text"].startswith("Availability 100 %") and first["answer"]["text"].endswith(IN_RUNS)
    assert first["answer"]["aside"] == NOT_ESTIMATED and not first["alerts"]
    verdicts = [line["changed"]["verdict"] for line in answers if line["changed"]]
    assert verdicts[-2:] == ["undecided", "better"] and "equal" not in verdicts
    assert re.fullmatch(
        r"Availability 99\.97.* in the long run, .* per 30 d; largest cause: dies", last["answer"]["text"]
    )
    assert "Error budget" in tables


@pytest.mark.slow
@pytest.mark.parametrize("kind", [WorkerPool, InProcessPool])
def test_a_worker_estimates_what_this_process_does(kind: type[WorkerPool]) -> None:
    model = load_text(RARE, "rare.yaml").resolve("slow")

    async def estimate() -> Any:
        pool = kind()
        try:
            await pool.start(1)
            return await pool._long_run(model)
        finally:
            pool.close()

    assert asyncio.run(estimate()) == estimate_for_page(model, lambda: True)


def test_an_estimate_ends_when_nobody_waits_for_it() -> None:
    with pytest.raises(JobCancelled):
        estimate_for_page(load_text(RARE.replace("4h", "7h"), "rare.yaml").resolve("slow"), lambda: False)


@pytest.mark.slow
def test_a_report_has_the_budgets_of_its_variants_but_not_of_its_sliders() -> None:
    found, html = baked(load_text(RARE, "rare.yaml"), "run.load=[100%,200%]")
    assert "<caption>Error budget</caption>" in html and "less downtime from “dies”" in html
    assert "largest cause: dies; the long-run unavailability" in html.partition('class="image"')[0]
    assert "never occurred" not in html and "In the simulated runs" in html
    slow, quick, *moved = (state["point"]["answer"] for state in found.states)
    assert all(one["text"].endswith("of downtime per 30 d; largest cause: dies") for one in (slow, quick))
    assert slow["aside"].endswith("; it misses users.availability >= 99.9%")
    assert quick["aside"] == "it meets users.availability >= 99.9%"
    assert {one["aside"] for one in moved} == {NOT_ESTIMATED}
