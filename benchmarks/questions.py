"""Run the commands of benchmarks/questions.md with an empty run store, and print their CPU time and their output.

    python -m benchmarks.questions [NUMBER ...]

A number selects a command by its position on the page, from 1.
"""

import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
PAGE = ROOT / "benchmarks/questions.md"
SHOWN_LINES = 5


def page_commands() -> list[list[str]]:
    """Return the arguments of each `dsim` command on the page."""
    blocks = re.findall(r"^~~~sh\n(.*?)^~~~$", PAGE.read_text(), re.DOTALL | re.MULTILINE)
    return [shlex.split(block.replace("\\\n", " "))[1:] for block in blocks]


def write_page_files(folder: Path) -> None:
    """Write the scenario, and the files that the page shows with their names."""
    shutil.copy(ROOT / "benchmarks/scenarios/tickets.yaml", folder)
    for name, text in re.findall(r'^~~~\w+ title="(.+?)"\n(.*?)^~~~$', PAGE.read_text(), re.DOTALL | re.MULTILINE):
        (folder / name).write_text(text)


def main(numbers: list[int]) -> None:
    for number, arguments in enumerate(page_commands(), 1):
        if numbers and number not in numbers:
            continue
        with tempfile.TemporaryDirectory() as folder:
            write_page_files(Path(folder))
            environment = os.environ | {"DSIM_STORE": "off", "PYTHONPATH": str(ROOT)}
            one_worker = [] if arguments[0] == "fit" else ["--workers", "1"]  # child processes would not be counted
            command, before = [sys.executable, "-m", "sim", *arguments, *one_worker], os.times()
            done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
        after = os.times()
        cpu_s = after.children_user + after.children_system - before.children_user - before.children_system
        print(f"{number}. dsim {arguments[0]}: {cpu_s:.0f} CPU-seconds, exit status {done.returncode}")
        print(*(done.stdout or done.stderr).splitlines()[:SHOWN_LINES], "", sep="\n", flush=True)


if __name__ == "__main__":
    main([int(number) for number in sys.argv[1:]])
