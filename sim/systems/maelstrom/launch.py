"""Start a Maelstrom test in another process, so that nothing is patched in the caller's."""

import json
import os
import pickle
import re
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import replace
from importlib.util import find_spec
from pathlib import Path
from tempfile import TemporaryDirectory

from sim.core.confinement import refuse_if_confined
from sim.core.errors import DsimError, PluginError
from sim.systems.maelstrom.result import MaelstromResult
from sim.systems.maelstrom.settings import GO_BUILD, Settings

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
    consistency_models: str | Sequence[str] = "strict-serializable",
    key_count: int = 10,
    max_txn_length: int = 4,
    max_writes_per_key: int = 16,
    log_stderr: bool = False,
    log_net_send: bool = False,
    log_net_recv: bool = False,
    seed: int = 1,
    test_count: int = 1,
) -> MaelstromResult:
    """Test an unmodified Python or Go node for Maelstrom in simulated time, in a process of its own.

    The arguments are Maelstrom's flags, with its units: `latency` is in milliseconds, and other times are in seconds.
    `node` is a Python file, or a Go program built for wasip1, and `args` are its own command-line arguments.
    Up to `test_count` seeds run, from `seed` on. The result is the first invalid run, or else the first undecided one,
    or else the last.

    Raises: DsimError for a bad argument, and if the node crashes, hangs or breaks the protocol.
    """
    node = os.path.realpath(node)
    settings = Settings(**locals())
    refuse_if_confined("a Maelstrom node")
    _check_language(settings)
    undecided = None
    for tried, current in enumerate(range(seed, seed + test_count), 1):
        try:
            result = replace(_run_worker(replace(settings, seed=current)), seeds_tried=tried)
        except PluginError as error:
            if test_count == 1:
                raise
            raise PluginError(f"with --seed {current}: {error}") from None
        if result.valid is False:
            return result
        if result.valid is None:
            undecided = undecided or result
    return replace(undecided or result, seeds_tried=result.seeds_tried)


def _run_worker(settings: Settings) -> MaelstromResult:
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
            status = worker.returncode
            raise PluginError(f"{settings.node}: the process of the nodes ended early, with the status {status}")
        document = json.loads(report.read_bytes())
    if "error" in document:
        raise PluginError(document["error"])
    return MaelstromResult(**document)


def _check_language(settings: Settings) -> None:
    if not (path := Path(settings.node)).is_file():
        raise DsimError(f"{path}: is not a file; give the Python file that starts the node, or a .wasm file")
    if not settings.is_webassembly:
        _check_is_python(path)
    elif not find_spec("wasmtime"):
        raise DsimError(f'{path}: needs the package wasmtime; install it: pip install "dsim[wasm]"')


def _check_is_python(path: Path) -> None:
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
    raise DsimError(f"{path}: is {kind}; give a Python file, or a Go program that is built with: {GO_BUILD}")
