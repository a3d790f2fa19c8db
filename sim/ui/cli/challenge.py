"""`dsim challenge`: list, start and grade design exercises."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import re
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Any

import typer

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.shell import join_command, quote_argument, split_command
from sim.core.startup import enable_garbage_collector
from sim.experiment.storage.folder import check_file_writable, write_atomically
from sim.model.forms import unknown
from sim.search.challenges.challenge import Challenge, load_challenge
from sim.search.challenges.definition import bundled_files
from sim.search.challenges.grading import GradedTest
from sim.search.challenges.links import LINK_SUFFIXES, challenge_link, is_link
from sim.ui.cli import options
from sim.ui.cli.errors import CommandStage, ExitStatus, exit_status
from sim.ui.cli.output import escape_control_characters, print_answer
from sim.ui.cli.progress import announce_compilation, status_line
from sim.ui.report.commands.challenges import catalog_grid, class_grid, grade_grids, grade_paragraphs

ACTIONS = {
    "list": (),
    "start": ("--out",),
    "predict": ("VALUE",),
    "hint": ("VALUE",),
    "share": ("VALUE",),
    "grade": ("VALUE", "--out", "--seed", "--workers", "--run-code"),
}
"""The arguments and options that each action accepts after the name of a challenge."""


def challenge(
    action: Annotated[str, typer.Argument(help="list, start, predict, hint, share or grade.")] = "list",
    name: Annotated[
        str | None, typer.Argument(help="A challenge from the list, or a challenge file.", show_default=False)
    ] = None,
    value: Annotated[
        str | None,
        typer.Argument(
            help="The prediction, the number of a hint, a site's address, or the file, link or folder to grade.",
            show_default=False,
        ),
    ] = None,
    out: Annotated[
        Path | None,
        typer.Option(help="The scenario that start writes, or the CSV file of a graded folder.", metavar="FILE"),
    ] = None,
    seed: options.Seed = None,
    workers: Annotated[
        int | None, typer.Option(help="The number of parallel runs; by default automatic.", metavar="N")
    ] = None,
    run_code: Annotated[
        bool, typer.Option("--run-code", help="Let grade run the Python code of a lab's solutions, with your rights.")
    ] = False,
) -> None:
    """Practice with design exercises that grade themselves.

    start writes a scenario to improve. grade simulates it on fresh seeds and
    against faults, and exits with 1 if it fails; given a folder, it grades
    every file there. share prints a link that opens the challenge on a site.
    """
    with exit_status() as stage:
        given = {"VALUE": value, "--out": out, "--seed": seed, "--workers": workers, "--run-code": run_code or None}
        _check_arguments(action, name, given)
        if name is None:
            _print_catalog()
            return
        exercise = load_challenge(name)
        enable_garbage_collector()
        default_file = Path(exercise._solution_file)
        settings = {"seed": seed, "workers": workers, "run_code": run_code}
        if action == "start":
            _write_starting_file(exercise, name, out or default_file)
        elif action == "hint":
            _print_hint(exercise, value or "1")
        elif action == "predict":
            _check_prediction(exercise, value)
        elif action == "share":
            print(challenge_link(name, exercise.name, value or ""))
        elif not is_link(value) and Path(value or default_file).is_dir():
            _grade_folder(exercise, Path(value or default_file), out, settings, stage)
        elif out is not None:
            raise DsimError("--out: writes the grades of a folder; give a folder of solutions, or leave it out")
        else:
            _grade_file(
                exercise, name, value if value and is_link(value) else Path(value or default_file), settings, stage
            )


def _check_arguments(action: str, name: str | None, given: Mapping[str, object]) -> None:
    if action not in ACTIONS:
        raise DsimError(f"{unknown('action', action, ACTIONS)}; write e.g. dsim challenge start slow-server")
    if (name is None) != (action == "list"):
        problem = "needs the name of a challenge" if name is None else "takes no name"
        raise DsimError(f"{action}: {problem}; write e.g. dsim challenge {'start' if name else action} slow-server")
    for option, value in given.items():
        if value is not None and option not in ACTIONS[action]:
            raise DsimError(f"{value if option == 'VALUE' else option}: has no effect on {action}; leave it out")


def _print_catalog() -> None:
    challenges = [load_challenge(name) for name in bundled_files()]
    print_answer(["dsim challenge start NAME begins one of these exercises"], [catalog_grid(challenges)])


def _write_starting_file(exercise: Challenge, name: str, path: Path) -> None:
    texts = {path: exercise.starting_text}
    run, grade = ["run", str(path)], ["challenge", "grade", name, str(path)]
    if exercise.definition.code:
        if path.suffix != ".py" or not path.stem.isidentifier():
            raise DsimError(f"--out: got {path}; a lab needs the name of a Python module, such as my_lab.py")
        texts[scenario := path.with_suffix(".yaml")] = exercise.definition.scenario_text
        run, grade = ["run", str(scenario), "--plugin", str(path)], [*grade, "--run-code"]
    if existing := next(filter(Path.exists, texts), None):
        raise DsimError(f"{existing}: exists, and may hold your solution; choose another file with --out")
    for file, text in texts.items():
        write_atomically(file, text.encode())
    print_answer(exercise.sentences)
    steps = [["challenge", "predict", name, "VALUE"]] if exercise.definition.prediction else []
    steps += [run, grade]
    commands = [f"  {join_command(['dsim', *step])}" for step in steps]
    print(*map(escape_control_characters, ["", f"Wrote {path}. Edit it, and use:", *commands]), sep="\n")


def _print_hint(exercise: Challenge, number: str) -> None:
    if not (number.isascii() and number.isdigit() and len(number) < 5):
        raise DsimError(f"hint: got {number}; must be the number of a hint, such as 1")
    hint = exercise.hint(int(number))
    print_answer([f"Hint {int(number)} of {len(exercise.definition.hints)}: {hint}"])


def _check_prediction(exercise: Challenge, predicted: str | None) -> None:
    if predicted is None and (question := exercise.definition.prediction):
        raise DsimError(f"predict: add your answer with its unit, such as 300ms or 2%. {question.question}")
    announce_compilation(True)
    print_answer(exercise.check_prediction(predicted or "").sentences)


def _grade_file(
    exercise: Challenge, name: str, path: str | Path, settings: Mapping[str, Any], stage: CommandStage
) -> None:
    with status_line(False, stage.mark_simulation_started) as show_status:
        grade = exercise.grade(path, progress=show_status, on_test=_print_ended_test, **settings)
    if grade.problems:
        raise ScenarioErrors(list(grade.problems))
    print_answer(grade_paragraphs(grade), grade_grids(grade))
    if grade.is_passed:
        return
    can_repeat = grade.repeat_command and isinstance(path, Path) and path.suffix.lower() not in LINK_SUFFIXES
    commands = _repeat_instructions(name, grade.repeat_command) if can_repeat else []
    commands += [f"For a hint: dsim challenge hint {quote_argument(name)} 1"] if exercise.definition.hints else []
    print("", *map(escape_control_characters, commands), sep="\n")
    raise typer.Exit(ExitStatus.VIOLATED)


def _print_ended_test(test: GradedTest) -> None:
    line = f"{'passed' if test.is_passed else 'FAILED'}: {test.name}"
    print(escape_control_characters(line), file=sys.stderr, flush=True)


def _repeat_instructions(name: str, command: str) -> list[str]:
    """Return how to run a failed test's command. A lab is handed in without its scenario, so that may be missing."""
    program, verb, scenario, *options = split_command(command)
    lines = []
    if options[-2:-1] == ["--plugin"] and not (code := Path(options[-1])).stem.isidentifier():
        options[-1] = str(code.with_stem("solution_" + re.sub(r"\W", "_", code.stem)))
        lines.append(f"Python cannot import a file named {code.name}, so first rename it to {options[-1]}")
    if not Path(scenario).exists():
        starter = "starter_" + re.sub(r"\W", "_", Path(name).stem)
        scenario = f"{starter}.yaml"
        if not Path(scenario).exists():
            lines.append(f"To write the lab's scenario: dsim challenge start {quote_argument(name)} --out {starter}.py")
    return [*lines, f"To repeat the first failed test: {join_command([program, verb, scenario, *options])}"]


def _grade_folder(
    exercise: Challenge, folder: Path, out: Path | None, settings: Mapping[str, Any], stage: CommandStage
) -> None:
    if out is not None:
        if out.suffix != ".csv":
            raise DsimError(f"--out: got {out}; must end in .csv")
        check_file_writable(out)
    with status_line(False, stage.mark_simulation_started) as show_status:
        results = exercise.grade_folder(folder, progress=show_status, **settings)
    if out is not None:
        results.save_csv(out)
    reasons = (
        f"{out} has the grades with their reasons" if out else "--out FILE.csv saves the grades with their reasons"
    )
    print_answer([*results.sentences, reasons], [class_grid(results)])
