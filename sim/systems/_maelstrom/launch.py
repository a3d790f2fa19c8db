"""Start a Maelstrom test in another process, so that nothing is patched in the caller's."""

from __future__ import annotations

import json
import os
import pickle
import re
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from sim.core._confinement import refuse_if_confined
from sim.core.errors import DsimError, PluginError
from sim.systems._maelstrom.result import MaelstromResult
from sim.systems._maelstrom.settings import Settings

LANGUAGES = {".go": "Go", ".rb": "Ruby", ".rs": "Rust", ".js": "JavaScript", ".java": "Java", ".clj": "Clojure"}


def maelstrom(
    node: str | Path,
    workload: str = "lin-kv",
    *,
    args: Sequence[str] = (),
    node_count: int | None = None,
    concurrency: int | str = "1n",
    rate: float = 5,
    time_limit: float = 60,
    latency: float = 0,
    latency_dist: str = "constant",
    topology: str = "grid",
    nemesis: str | None = None,
    nemesis_interval: float = 10,
    availability: float | str | None = None,
    log_stderr: bool = False,
    log_net_send: bool = False,
    log_net_recv: bool = False,
    seed: int = 1,
) -> MaelstromResult:
    """Test an unmodified Python node for Maelstrom in simulated time, in a process of its own.

    The arguments are Maelstrom's flags, with its units: `latency` is in milliseconds, and other times are in seconds.
    `args` are the node's own command-line arguments.

    Raises: DsimError for a bad argument, and if the node crashes, hangs or breaks the protocol.
    """
    node = os.path.realpath(node)
    settings = Settings(**locals())
    refuse_if_confined("a Maelstrom node")
    _check_is_python(Path(node))
    paths = filter(None, [os.environ.get("PYTHONPATH"), str(Path(__file__).parents[3])])
    with TemporaryDirectory(prefix="dsim-") as folder:
        report = Path(folder, "dsim-report.json")
        worker = subprocess.run(
            [sys.executable, "-P", "-m", f"{__package__}.worker", str(report)],
            input=pickle.dumps(settings),
            stdout=subprocess.DEVNULL,
            env=os.environ | {"PYTHONHASHSEED": "0", "PYTHONPATH": os.pathsep.join(paths)},
        )
        if not report.exists():
            raise PluginError(f"{node}: the process of the nodes ended early, with the status {worker.returncode}")
        document = json.loads(report.read_text())
    if "error" in document:
        raise PluginError(document["error"])
    return MaelstromResult(**document)


def _check_is_python(path: Path) -> None:
    if not path.is_file():
        raise DsimError(f"{path}: is not a file; give the Python file that starts the node")
    with path.open("rb") as file:
        head = file.read(1024).decode(errors="replace")
    first_line = head.partition("\n")[0].strip()
    if "\0" in head:
        kind = "a binary file"
    elif path.suffix == ".py" or re.match(r"#!.*(python|pypy|\buv\b)", first_line):
        return
    elif path.suffix in LANGUAGES:
        kind = f"a {LANGUAGES[path.suffix]} program"
    elif first_line.startswith("#!"):
        kind = f"a script for {first_line[2:]}"
    else:
        kind = "not a .py file, and has no #! line for Python"
    raise DsimError(f"{path}: is {kind}; only Python runs in simulated time, so give a Python file, or use Maelstrom")
