"""A pytest plugin that turns each claim under a scenario's `expect:` into a test. It is inactive without `--dsim`.

pytest finds it through the module `dsim_pytest`, or by `-p sim.ui.testing`.
"""

from collections.abc import Iterator
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from sim.answer.judgements.claims import ClaimLine


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("dsim")
    group.addoption("--dsim", action="store_true", help="Test the claims under expect: in scenario files.")


def pytest_collect_file(file_path: Path, parent: pytest.Collector) -> ScenarioFile | None:
    if not parent.config.getoption("--dsim") or file_path.suffix not in (".yaml", ".yml"):
        return None
    from sim.scenario.collection import has_expectations

    return ScenarioFile.from_parent(parent, path=file_path) if has_expectations(file_path) else None


class ClaimError(Exception):
    """A claim failed or is undecided. The message gives the measured value and the limit."""


class ScenarioFile(pytest.File):
    """The pytest collector for one scenario, which is simulated when its first claim is tested."""

    def collect(self) -> Iterator[ClaimItem]:
        from sim.core.errors import DsimError
        from sim.experiment.verdicts.judging import claim_variant_pairs
        from sim.scenario import load

        try:
            self.scenario = load(self.path)
        except DsimError as error:
            raise self.CollectError(str(error)) from None
        for number, (claim, variant) in enumerate(
            claim_variant_pairs(self.scenario.expectations, self.scenario.variants)
        ):
            yield ClaimItem.from_parent(self, name=f"{variant}: {claim.text}", number=number)

    @cached_property
    def claim_results(self) -> list[ClaimLine]:
        from sim.answer.judgements.claims import checked_claim_lines
        from sim.experiment import run_scenario
        from sim.experiment.checking import check_scenario
        from sim.experiment.running.budget import BUDGET_S, Budget

        def run(scenario: Any, variants: Any, replications: int) -> Any:
            return run_scenario(scenario, variants=variants, replications=replications)

        return checked_claim_lines(check_scenario(self.scenario, run, Budget(BUDGET_S)))


class ClaimItem(pytest.Item):
    """The test for one claim and one variant. It also fails if the claim is undecided."""

    parent: ScenarioFile

    def __init__(self, *, number: int, **given: Any) -> None:
        super().__init__(**given)
        self.number = number

    def runtest(self) -> None:
        line = self.parent.claim_results[self.number]
        if line.status != "holds":
            raise ClaimError(line.text)

    def repr_failure(self, excinfo: pytest.ExceptionInfo[BaseException], style: Any = None) -> Any:
        return str(excinfo.value) if excinfo.errisinstance(ClaimError) else super().repr_failure(excinfo, style)

    def reportinfo(self) -> tuple[Path, None, str]:
        return self.path, None, self.name
