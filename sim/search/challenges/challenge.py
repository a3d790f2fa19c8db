"""`sim.challenge`: a design exercise that can be started, hinted at and graded."""

import re
import textwrap
from collections.abc import Callable
from concurrent.futures import Executor
from dataclasses import dataclass
from pathlib import Path

from sim.core.errors import DsimError
from sim.experiment import run_scenario
from sim.experiment.display import NotebookDisplay
from sim.experiment.running.execution import check_plan, check_workers
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario import Scenario
from sim.scenario.builder.system import scenario_file
from sim.scenario.editing.editing import parse_value, set_value_in_text
from sim.scenario.loader import Overrides, ScenarioLike, load_untrusted_text
from sim.scenario.variants.patch import override_texts
from sim.search.challenges.class_results import ClassResults, grade_submissions
from sim.search.challenges.definition import ChallengeDefinition, read_challenge
from sim.search.challenges.grading import Grade, GradedTest, OnTest, grade_text, grading_seed
from sim.search.challenges.lab_grading import grade_in_subprocess
from sim.search.challenges.links import is_link, read_solution
from sim.search.challenges.predictions import PredictionCheck, check_prediction

COMMENT_WIDTH = 116
_RUNS_FOR_A_NEAR_MISS = 16


@dataclass(frozen=True, repr=False)
class Challenge(NotebookDisplay):
    """A scenario with the keys that may change, a goal and a budget. A notebook displays its task."""

    definition: ChallengeDefinition

    def __repr__(self) -> str:
        return f"<Challenge {self.name}: {self.definition.title}>"

    @property
    def name(self) -> str:
        return self.definition.name

    @property
    def _solution_file(self) -> str:
        return re.sub(r"\W", "_", f"my_{self.name}") + ".py" if self.definition.code else f"my-{self.name}.yaml"

    @property
    def sentences(self) -> list[str]:
        """Return the task, the goal, the budget, the keys that may change, and the question to predict."""
        definition = self.definition
        faults = ", without faults and under each fault of the grading" if definition.faults else ""
        lines = [
            f"{definition.title}. {definition.task}",
            f"Goal: {' and '.join(claim.text for claim in definition.goal)}{faults}",
            definition.budget and f"Budget: {' and '.join(claim.text for claim in definition.budget)}",
            definition.may_change and f"You may change: {'; '.join(change.text for change in definition.may_change)}",
            definition.prediction and f"Predict first: {definition.prediction.question}",
        ]
        return [line for line in lines if isinstance(line, str)]

    @property
    def starting_text(self) -> str:
        """Return the scenario to start from, with the task as a comment, and with what a fix may change.

        For a lab, return the code to start from.
        """
        if self.definition.code:
            return self.definition.code
        notes = [*self.sentences, "The grading ignores failures: and expect:, so use them for your own experiments"]
        lines = [line for note in notes for line in textwrap.wrap(note, COMMENT_WIDTH, subsequent_indent="  ")]
        text = "".join(f"# {line}\n" for line in lines) + self.definition.scenario_text
        if "design" in self.definition.start.form.given or self.definition.scenario_text.lstrip().startswith("{"):
            return text
        allowed = "".join(f"    - {to_inline_yaml(change.text)}\n" for change in self.definition.may_change)
        return f"{text.rstrip()}\ndesign:\n  only:\n{allowed}"

    def solution_text(self, changes: Overrides = ()) -> str:
        """Return the starting text with changes, which are written as for `sim.load`. Raises: DsimError."""
        text = self.definition.scenario_text if self.definition.code else self.starting_text
        for change in override_texts(changes):
            key, equals, value = change.partition("=")
            if not equals or not all(key.split(".")):
                raise DsimError(f"changes: got {change}; must be KEY=VALUE, such as services.api.instances=3")
            text = set_value_in_text(text, key.strip().split("."), parse_value(value))
        return text

    def load_scenario(self, changes: Overrides = ()) -> Scenario:
        """Return the scenario to start from, with optional changes, for `sim.run`. Raises: DsimError."""
        return load_untrusted_text(self.solution_text(changes), f"{self.name}.yaml")

    def hint(self, number: int = 1) -> str:
        """Return the hint with this number, from 1; later ones give away more. Raises: DsimError."""
        hints = self.definition.hints
        if not 1 <= number <= len(hints):
            raise DsimError(
                f"hint: got {number}; must be from 1 to {len(hints)}" if hints else f"{self.name}: has no hints"
            )
        return hints[number - 1]

    def check_prediction(self, predicted: str | float) -> PredictionCheck:
        """Compare an answer to the challenge's question with a run of the unchanged scenario. Raises: DsimError."""
        question = self.definition.prediction
        if question is None:
            raise DsimError(f"{self.name}: asks for no prediction")
        scenario = self.definition.start.scenario
        check = check_prediction(scenario, question.metric, predicted, explanation=question.explanation)
        if not check.is_correct and abs(check.predicted - check.simulated.value) <= 2 * check.simulated.half_width:
            # So near a miss may be the noise of a few runs, for which a student should not be blamed.
            results = run_scenario(scenario, variants=[scenario.baseline], replications=_RUNS_FOR_A_NEAR_MISS)
            check = check_prediction(results, question.metric, predicted, explanation=question.explanation)
        return check

    def grade(
        self,
        solution: ScenarioLike | None = None,
        *,
        changes: Overrides = (),
        seed: int | None = None,
        workers: int | None = None,
        executor: Executor | None = None,
        progress: Callable[[str], None] = lambda text: None,
        run_code: bool = False,
        on_test: Callable[[GradedTest], None] = lambda test: None,
    ) -> Grade:
        """Grade a solution on fresh seeds, without faults and under each fault of the challenge.

        Args:
            solution: a scenario, the path of its file, or a link from the page.
            changes: instead of a file, changes to the starting scenario: `{"services.api.instances": 3}`.
            seed: the seed of the grading; by default one that the scenario does not use.
            workers, executor: as for `sim.run`.
            progress: called repeatedly with a line about the state of the grading.
            run_code: allows running the solution of a lab, which is a Python file or a link, with your rights.
            on_test: called with each test as soon as it has ended.
        Raises: DsimError if the file cannot be read. An invalid solution is `rejected` instead.
        """
        self._check_consent(run_code)
        if self.definition.code:
            if changes or not isinstance(solution, str | Path | None):
                raise DsimError(f"{self.name}: is a lab; give the path of a Python file, or a link")
            return self._grade_lab(solution, seed, progress, on_test)
        if not isinstance(solution, str | Path | None):
            with scenario_file(solution) as file:
                return self.grade(
                    file,
                    changes=changes,
                    seed=seed,
                    workers=workers,
                    executor=executor,
                    progress=progress,
                    on_test=on_test,
                )
        _, seed = check_plan(None, seed)
        if solution is not None and (changes or not isinstance(solution, str | Path)):
            raise DsimError("grade: give either the path of a solution, or changes={KEY: VALUE}")
        text = self.solution_text(changes) if solution is None else read_solution(solution)
        name = self._solution_file if is_link(solution) else str(solution or f"{self.name}.yaml")
        seed = grading_seed(self.definition, seed)
        return grade_text(self.definition, text, name, seed, check_workers(workers, executor), progress, on_test)

    def _grade_lab(
        self, solution: str | Path | None, seed: int | None, progress: Callable[[str], None], on_test: OnTest
    ) -> Grade:
        code = self.definition.code if solution is None else read_solution(solution)
        name = self._solution_file if solution is None or is_link(solution) else str(solution)
        seed = grading_seed(self.definition, check_plan(None, seed)[1])
        progress(f"grading {name}")
        return grade_in_subprocess(self.definition, code, name, seed, on_test)

    def _check_consent(self, run_code: bool) -> None:
        if self.definition.code and not run_code:
            raise DsimError(
                f"{self.name}: is a lab, so grading runs the solution's Python code with your rights. Read that code "
                "or use a disposable machine, and add --run-code (in Python, run_code=True)"
            )
        if run_code and not self.definition.code:
            raise DsimError(f"--run-code: has no effect, because {self.name} is not a lab; leave it out")

    def grade_folder(
        self,
        folder: str | Path,
        *,
        seed: int | None = None,
        workers: int | None = None,
        executor: Executor | None = None,
        progress: Callable[[str], None] = lambda text: None,
        run_code: bool = False,
    ) -> ClassResults:
        """Grade every file in a folder and its subfolders with the same seed. Raises: DsimError if there is none."""
        self._check_consent(run_code)
        _, seed = check_plan(None, seed)
        seed = grading_seed(self.definition, seed)
        return grade_submissions(self.definition, Path(folder), seed, check_workers(workers, executor), progress)


def load_challenge(name: str | Path) -> Challenge:
    """Load a design exercise by the name that `dsim challenge` lists, or from a challenge file. Raises: DsimError."""
    return Challenge(read_challenge(name))
