"""Compile the first time on all cores: while this process compiles the kernel, others compile the remaining units.

A helper process finds the units that the models need (transport, brokers, policies) by setting up their simulations
without running any compiled code. Helpers only fill the cache; whatever they miss is compiled when it is needed.
"""

import os
import pickle
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

from sim.core.compiled.jit import KERNEL, PACKAGE, CompilationUnit
from sim.model import Model

MOST_HELPERS = 4
"""Few models need more large units than this, and each helper takes about 300 MB."""
MOST_MODELS = 20
WAIT_S = 120.0
MODELS_FILE = "models.pickle"


@contextmanager
def compiling_other_units(models: Sequence[Model], cores: int) -> Iterator[None]:
    """Compile the units that the models need on the other cores during the `with` block, and wait for that."""
    with TemporaryDirectory(prefix="dsim-compile-") as folder:
        helpers: list[subprocess.Popen[bytes]] = []
        try:
            with suppress(OSError, pickle.PicklingError, AttributeError, TypeError):  # such as a notebook's own classes
                Path(folder, MODELS_FILE).write_bytes(pickle.dumps(models[:MOST_MODELS]))
                helpers.extend(_start_helper(folder) for _ in range(min(cores - 1, MOST_HELPERS)))
            yield
            with suppress(subprocess.TimeoutExpired):
                for helper in helpers:
                    helper.wait(WAIT_S)
        finally:
            for helper in helpers:
                helper.kill()
                helper.wait()


def _start_helper(folder: str) -> subprocess.Popen[bytes]:
    path = os.pathsep.join(filter(None, [str(PACKAGE.parent), os.environ.get("PYTHONPATH")]))
    command, silent = [sys.executable, "-P", "-m", __name__, folder], subprocess.DEVNULL
    return subprocess.Popen(command, env=os.environ | {"PYTHONPATH": path}, stdin=silent, stdout=silent, stderr=silent)


def _compile_units_of_models(folder: Path) -> None:
    """Compile each unit that the models in `folder` need, unless another helper has claimed it there."""
    from sim.engine import Simulation

    def claim_unit(name: str) -> bool:
        try:
            (folder / name).touch(exist_ok=False)
        except FileExistsError:
            return False
        return name != KERNEL.name

    CompilationUnit.compiles_only = staticmethod(claim_unit)
    for model in pickle.loads((folder / MODELS_FILE).read_bytes()):
        with suppress(Exception):  # the main process reports what is wrong with a model
            Simulation(model, requests_path=folder / "unused").cluster.start_components()


if __name__ == "__main__":
    _compile_units_of_models(Path(sys.argv[1]))
