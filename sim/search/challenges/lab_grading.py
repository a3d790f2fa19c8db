"""Grade the code of a lab. Each solution gets its own Python process, so that it cannot hang or disturb the others.

That process is no sandbox: it has the rights of the user.
"""

import faulthandler
import json
import os
import subprocess
import sys
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from sim.core.compiled.jit import PACKAGE
from sim.core.confinement import refuse_if_confined
from sim.core.errors import DsimError
from sim.core.grid import TextTable
from sim.core.shell import quote_argument
from sim.engine import prepare
from sim.search.challenges.definition import ChallengeDefinition, parse_challenge
from sim.search.challenges.grading import Grade, GradedTest, OnTest, grade_text
from sim.search.challenges.lab_code import execute_solution
from sim.search.challenges.submissions import MAX_CHARACTERS

MAX_STALL_S = 90.0
"""The wall time without any progress after which a process is ended. It catches what no count sees: blocking calls, and
endless loops inside a library."""
TASK_FILE, TESTS_FILE, RESULT_FILE, STALL_FILE = "task.json", "tests.jsonl", "grade.json", "stalled.txt"
POLL_S = 0.2


def grade_code(
    lab: ChallengeDefinition,
    code: str,
    name: str,
    seed: int,
    progress: Callable[[str], None],
    on_test: OnTest = lambda test: None,
) -> Grade:
    """Grade a solution in this process. One that raises an exception is rejected."""
    from sim.search.challenges.lab_search import search_tests

    try:
        if len(code) > MAX_CHARACTERS:
            raise DsimError(f"{name}: has {len(code):,} characters; a solution has at most {MAX_CHARACTERS:,}")
        execute_solution(code, name)
        file = str(Path(name).with_suffix(".yaml"))
        grade = grade_text(lab, lab.scenario_text, file, seed, 1, progress, on_test)
        if not grade.problems:
            for test in search_tests(lab, file, seed, progress):
                grade = replace(grade, tests=(test, *grade.tests))
                on_test(test)
    except DsimError as error:
        return Grade(lab.name, name, seed, problems=(str(error),))
    plugin = f" --plugin {quote_argument(name)}"
    tests = tuple(replace(test, command=test.command and test.command + plugin) for test in grade.tests)
    return replace(grade, submission=name, tests=tests)


def grade_in_subprocess(
    lab: ChallengeDefinition, code: str, name: str, seed: int, on_test: OnTest = lambda test: None
) -> Grade:
    """Grade a solution in a new process with an empty working directory. What it prints is discarded."""
    refuse_if_confined(f"the code of {name}")
    prepare()  # compile time does not count against the limit
    paths = os.pathsep.join(filter(None, [str(PACKAGE.parent), os.environ.get("PYTHONPATH")]))
    with TemporaryDirectory(prefix="dsim-lab-") as folder:
        task = [lab.file_text, lab.name, code, name, seed, MAX_STALL_S]
        Path(folder, TASK_FILE).write_text(json.dumps(task), "utf-8")
        with subprocess.Popen(
            [sys.executable, "-P", "-m", __name__],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            cwd=folder,
            env=os.environ | {"PYTHONPATH": paths, "PYTHONHASHSEED": "0", "DSIM_STORE": "off"},
        ) as process:
            try:
                status = _follow_tests(process, Path(folder, TESTS_FILE), on_test)
            finally:
                process.kill()
        if (result := Path(folder, RESULT_FILE)).exists():
            fields = json.loads(result.read_bytes())
            tests = tuple(map(_read_test, fields["tests"]))
            return Grade(lab.name, name, seed, tests, tuple(fields["problems"]), lab.explanation)
        if (stall := Path(folder, STALL_FILE)).exists() and stall.stat().st_size:
            problem = f"was stopped after {MAX_STALL_S:g} s without progress; look for an endless loop"
        else:
            problem = f"ended Python with exit status {status} before it was graded"
    return Grade(lab.name, name, seed, problems=(f"{name}: {problem}",))


def _follow_tests(process: subprocess.Popen[bytes], file: Path, on_test: OnTest) -> int:
    """Report each test that the process appends to the file, and return its exit status."""
    reported, status = 0, None
    while status is None:
        with suppress(subprocess.TimeoutExpired):
            status = process.wait(POLL_S)
        complete_lines = file.read_bytes().split(b"\n")[:-1] if file.exists() else []
        for line in complete_lines[reported:]:
            on_test(_read_test(json.loads(line)))
        reported = len(complete_lines)
    return status


def _read_test(fields: dict[str, Any]) -> GradedTest:
    tables = tuple(TextTable(**table) for table in fields["_tables"])
    overrides, steps = tuple(fields["_overrides"]), tuple(fields["_steps"])
    return replace(GradedTest(**fields), _overrides=overrides, _steps=steps, _tables=tables)


def _main() -> None:
    result, tests = Path(RESULT_FILE).resolve(), Path(TESTS_FILE).resolve()
    text, lab_name, code, name, seed, stall_s = json.loads(Path(TASK_FILE).read_bytes())
    stall_file = os.open(STALL_FILE, os.O_WRONLY | os.O_CREAT)

    def restart_timer(progress: str = "") -> None:
        faulthandler.dump_traceback_later(stall_s, file=stall_file, exit=True)  # works without the interpreter's lock

    def append_test(test: GradedTest) -> None:
        with tests.open("a", encoding="utf-8") as stream:
            print(json.dumps(asdict(test)), file=stream)

    restart_timer()
    grade = grade_code(parse_challenge(text, lab_name, lab_name), code, name, seed, restart_timer, append_test)
    result.write_text(json.dumps(asdict(grade)), "utf-8")


if __name__ == "__main__":
    _main()
