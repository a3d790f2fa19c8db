"""Print the Markdown report of the GitHub Action (action.yml) for the scenarios of a pull request.

The inputs are the environment variables DSIM_SCENARIOS, DSIM_BASE, DSIM_REPLICATIONS and DSIM_PLUGINS. The exit status
is 0, or that of the first dsim command that fails. Findings of `dsim lint` and a worse result are only reported.
"""

import glob
import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import sim
from sim.core.errors import DsimError
from sim.core.markdown import bold_text, bullet_list, code_span, join_blocks
from sim.ui.cli.errors import ExitStatus

MOST_ERROR_LINES = 10


class Section(NamedTuple):
    """A part of the report, with the exit status that it causes."""

    markdown: str
    status: int = ExitStatus.FINE


def main() -> int:
    """Print a section for each scenario, and return the exit status."""
    with TemporaryDirectory() as temporary:
        try:
            base_folder = check_out_base(os.environ.get("DSIM_BASE", "").strip(), Path(temporary))
            paths = find_scenarios(input_lines("DSIM_SCENARIOS"), base_folder)
            sections = [section for path in paths for section in report_scenario(path, base_folder / path)]
        except DsimError as error:
            sections = [error_section("Nothing was compared.", str(error), ExitStatus.BAD_INPUT)]
    print(join_blocks(*(section.markdown for section in sections)), end="\n\n")
    return next((section.status for section in sections if section.status), ExitStatus.FINE)


def input_lines(variable: str) -> list[str]:
    """Return the non-empty lines of an environment variable."""
    return [line.strip() for line in os.environ.get(variable, "").splitlines() if line.strip()]


def run_git(*arguments: str, index: Path | None = None) -> str:
    """Return the output of a git command, which uses `index` instead of the repository's. Raises: DsimError."""
    environment = os.environ | ({"GIT_INDEX_FILE": str(index)} if index else {})
    result = subprocess.run(["git", *arguments], capture_output=True, text=True, env=environment, check=False)
    if result.returncode:
        raise DsimError(f"git {' '.join(arguments)}: {result.stderr.strip()}")
    return result.stdout.strip()


def check_out_base(base: str, folder: Path) -> Path:
    """Write all files of the base commit into `folder`, so that includes and data files have their old contents too.

    Returns: the folder that corresponds to the working directory. Raises: DsimError if the commit cannot be found.
    """
    if not base:
        raise DsimError("base: is empty, because this event is not a pull request; set it to a commit or a branch")
    try:
        commit = run_git("rev-parse", "--verify", "--end-of-options", f"{base}^{{commit}}")
    except DsimError:  # a shallow checkout has only the head
        depth = ["--depth=1"] if run_git("rev-parse", "--is-shallow-repository") == "true" else []
        run_git("fetch", "--no-tags", *depth, "--end-of-options", "origin", base)
        commit = "FETCH_HEAD"
    root, index = folder / "base", folder / "index"
    run_git("read-tree", commit, index=index)
    run_git("-C", run_git("rev-parse", "--show-toplevel"), "checkout-index", "--all", f"--prefix={root}/", index=index)
    return root / run_git("rev-parse", "--show-prefix")


def find_scenarios(patterns: Sequence[str], base_folder: Path) -> list[Path]:
    """Return the relative paths that the patterns match in the head or the base. Raises: DsimError for no match."""
    if not patterns:
        raise DsimError("scenarios: is empty; give one path or glob pattern per line")
    paths: list[Path] = []
    for given in patterns:
        pattern = os.path.relpath(given)
        matches = {
            Path(name)
            for folder in (Path(), base_folder)
            for name in (pattern, *glob.glob(pattern, root_dir=folder, recursive=True))
            if (folder / name).is_file()
        }
        if not matches:
            raise DsimError(f"scenarios: no file matches {given}, neither in the pull request nor in its base")
        paths += sorted(matches)
    return list(dict.fromkeys(paths))


def report_scenario(path: Path, old: Path) -> list[Section]:
    """Compare one scenario with its `old` version, or lint it if there is no valid one. Then check its claims."""
    heading, new = Section(f"### {code_span(path.as_posix())}"), f"./{path}"
    if not path.is_file():
        return [heading, Section(bold_text("This scenario was deleted."))]
    try:
        scenario = sim.load(new, plugins=input_lines("DSIM_PLUGINS"))
    except DsimError as error:
        return [heading, error_section("This scenario is invalid.", str(error), ExitStatus.BAD_INPUT)]
    if obstacle := why_not_comparable(old):
        lint = run_dsim("lint", new, tolerated=(ExitStatus.VIOLATED, ExitStatus.UNDECIDED))
        sections = [Section(f"{obstacle}, so {code_span('dsim lint')} ran instead of a comparison."), lint]
    else:
        options = [f"--replications={count}" for count in input_lines("DSIM_REPLICATIONS")]
        sections = [run_dsim("compare", str(old), new, *options, tolerated=(ExitStatus.STOPPED,))]
    return [heading, *sections, *([run_dsim("check", new)] if scenario.expectations else [])]


def why_not_comparable(old: Path) -> str:
    """Return why the base's version of a scenario cannot be simulated, or "" if it can."""
    if not old.is_file():
        return "This scenario is new"
    try:
        sim.load(old, plugins=input_lines("DSIM_PLUGINS"))
    except DsimError:
        return "The version of this scenario in the base commit is invalid"
    return ""


def run_dsim(*arguments: str, tolerated: Sequence[int] = ()) -> Section:
    """Run a dsim command with `--markdown`. The `tolerated` exit statuses do not fail the job."""
    plugins = [f"--plugin={path}" for path in input_lines("DSIM_PLUGINS")]
    command = [sys.executable, "-P", "-m", "sim", *arguments, *plugins, "--markdown", "--quiet"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if not result.stdout.strip():
        status = result.returncode if result.returncode > 0 else ExitStatus.BUG
        return error_section(f"dsim {arguments[0]} failed.", result.stderr, status)
    return Section(result.stdout.strip(), ExitStatus.FINE if result.returncode in tolerated else result.returncode)


def error_section(headline: str, message: str, status: int) -> Section:
    """Return a headline followed by the last lines of an error message."""
    lines = [line for line in message.splitlines() if line.strip()][-MOST_ERROR_LINES:]
    return Section(join_blocks(bold_text(headline), bullet_list(map(code_span, lines))), status)


if __name__ == "__main__":
    sys.exit(main())
