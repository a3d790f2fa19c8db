"""Run every command with a full disk, a missing home folder, or an output that is closed or has a limited encoding.

Usage: `python -m tests.validation.swarm.circumstances`
"""

import os
import re
import resource
import shlex
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path

from sim.core.compiled.jit import KERNEL

ROOT = Path(__file__).resolve().parents[3]
SCENARIO = """\
scenario: small
title: A café – 漢字
run: {duration: 2s, warmup: 1s, replications: 2, record: all}
services: {api: {instances: 2, cpu: 2ms}}
traffic: {users: {to: api, arrivals: poisson(50/s), timeout: 100ms}}
failures: {dies: {crash: api-1, mtbf: exponential(90s), mttr: exponential(10s)}}
variants: {one: {}, two: {services: {api: {cpu: 3ms}}}}
"""
COMMANDS = (
    "--help",
    "--version",
    "list .",
    "list steps",
    "list steps --json",
    "new shop",
    "schema",
    "schema --out schema.json",
    "upgrade small.yaml",
    "explain small.yaml",
    "explain small.yaml --json",
    "explain small.yaml --resolved",
    "explain small.yaml --picture topology.png",
    "run small.yaml",
    "run small.yaml --json",
    "run small.yaml --out out",
    "compare small.yaml",
    "compare small.yaml --plots plots",
    "compare small.yaml --out out",
    "states small.yaml --years 0.005",
)
CACHE = f"DSIM_CACHE_DIR={shlex.quote(str(KERNEL.path.parents[2]))}"
CIRCUMSTANCES: Mapping[str, str] = {
    "no room for any file": f"{CACHE} {{}}",
    "no room, and no cache": "DSIM_CACHE_DIR=$PWD/cache {}",
    "no home, and ASCII": f"env -u HOME -u XDG_CACHE_HOME PYTHONIOENCODING=ascii {CACHE} {{}}",
    "a home that is none, and Latin-1": f"HOME=/dev/null PYTHONIOENCODING=latin-1 {CACHE} {{}}",
    "closed output": f"{CACHE} {{}} >&-",
    "closed streams": f"{CACHE} {{}} <&- >&- 2>&-",
    "full output": f"{CACHE} {{}} >/dev/full",
    "full streams": f"{CACHE} {{}} >/dev/full 2>/dev/full",
    "the C locale": f"LC_ALL=C PYTHONUTF8=0 PYTHONCOERCECLOCALE=0 {CACHE} {{}}",
}


def attempt(command: str, circumstance: str, folder: Path) -> subprocess.CompletedProcess[str]:
    (folder / "small.yaml").write_text(SCENARIO, encoding="utf-8")
    line = CIRCUMSTANCES[circumstance].format(f"{shlex.quote(sys.executable)} -m sim {command}")
    return subprocess.run(
        ["sh", "-c", line],
        cwd=folder,
        env=os.environ | {"PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        errors="replace",
        timeout=300,
        preexec_fn=_leave_no_room if "no room" in circumstance else None,
    )


def _leave_no_room() -> None:
    """A file takes no byte, as on a full disk."""
    resource.setrlimit(resource.RLIMIT_FSIZE, (0, 0))


def wrong(done: subprocess.CompletedProcess[str]) -> str:
    """What must not be, or nothing."""
    if done.returncode not in (0, 2):
        return f"ends with status {done.returncode}: {done.stderr[-600:]}"
    for text in ("Traceback", "Exception ignored", "bug in dsim", "Warning"):
        if text in done.stderr:
            return f"says {text}: {done.stderr[-1500:]}"
    if done.returncode == 2 and done.stderr and not re.search(r"\d errors?;", done.stderr):
        return f"does not say what is wrong: {done.stderr[-600:]}"
    return ""


def main() -> None:
    from tempfile import TemporaryDirectory

    for circumstance in sys.argv[1:] or list(CIRCUMSTANCES):
        for command in COMMANDS:
            with TemporaryDirectory() as folder:
                done = attempt(command, circumstance, Path(folder))
                print(f"{circumstance}: {command}: {wrong(done) or done.returncode}", flush=True)


if __name__ == "__main__":
    main()
