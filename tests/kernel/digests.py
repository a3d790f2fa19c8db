"""Digests of seeded results. `python -m tests.kernel.digests` (`make digests`) renews the stored ones.

With `--missing` (`make generated`), it only adds those of new runs, so that it hides no unintended change.
"""

import hashlib
import json
import platform
import sys
from functools import cache
from importlib.metadata import version
from pathlib import Path
from tempfile import TemporaryDirectory

import llvmlite.binding as llvm

import sim
from sim.engine import Run, Simulation
from sim.engine.observed.blame import default_tracing
from sim.model import Model
from sim.model.balancing import POLICIES
from sim.scenario import Scenario, load
from tests.kernel.fingerprint import digest, fingerprint, model_of

FOLDER = Path(__file__).parent / "digested"
STORED = FOLDER / "digests.json"


def define_process() -> None:
    """Define the class of `processes.yaml`. Each test forgets it."""

    class Relay(sim.Process):
        async def main(self, hops=2):
            await self.cpu(self.random.expovariate(500))
            if hops:
                self.send("relay", "main", 0)
                await self.call(self.random.choice(self.peers), "main", hops - 1, timeout=0.1)


@cache
def scenarios() -> dict[str, Scenario]:
    define_process()
    return {path.stem: load(path) for path in sorted(FOLDER.glob("*.yaml"))}


def names() -> list[str]:
    variants = [f"{stem}:{variant}" for stem, scenario in scenarios().items() for variant in scenario.variants]
    policies = [f"policy:{name}" for name in sorted(POLICIES) if POLICIES[name].__module__.startswith("sim.")]
    return [*variants, *policies, "everything:as_it_is"]


def model(name: str) -> Model:
    stem, _, variant = name.partition(":")
    define_process()
    return scenarios()[stem].resolve(variant) if stem in scenarios() else model_of(name)


def digests(name: str) -> dict[str, str]:
    """Return the digests of a run that samples its paths, as those of an experiment do.

    `bits` covers everything measured, and `paths` the totals from which breakdowns are made. `rounded` covers the
    counts and mean latencies, without their last bits.
    """
    system = model(name)
    with TemporaryDirectory() as folder:
        run = Simulation(system, requests_path=Path(folder) / "requests.parquet", tracing=default_tracing(system)).run()
        bits = fingerprint(run)
    rounded = [(s.name, s.cohort.offered, s.cohort.outcomes, s.attempts, f"{s.latency.mean_s:.6g}") for s in run.scopes]
    return {"bits": _hash(bits), "rounded": _hash(rounded), "paths": _hash(_path_totals(run))}


def _path_totals(run: Run) -> list[str]:
    totals = run._path_totals
    groups = (totals.key, totals.ending, totals.latency_class, totals.items, totals.samples)
    entries = (totals.entry_group, totals.entry_label, totals.is_failure, totals.amount, totals.calls)
    return [repr(totals.keys), repr(totals.labels), *map(digest, (*groups, *entries))]


def environment() -> dict[str, str]:
    """What besides dsim may change the last bits of a result."""
    return {
        "cpu": llvm.get_host_cpu_name(),
        # NumPy selects its routines by these, and virtual machines with one CPU name can differ in them.
        "cpu_features": _hash(llvm.get_host_cpu_features().flatten()),
        "system": " ".join([platform.system(), platform.machine(), *platform.libc_ver()]).strip(),
        "python": ".".join(platform.python_version_tuple()[:2]),
    } | {package: version(package) for package in ("llvmlite", "numba", "numpy", "scipy")}


def _hash(value: object) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:16]


def stored_text(environment: dict[str, str], runs: dict[str, dict[str, str]]) -> str:
    """Return the file's JSON, with one run on each line."""
    lines = ",\n".join(f"    {json.dumps(name)}: {json.dumps(digest)}" for name, digest in runs.items())
    head = json.dumps({"environment": environment}, indent=2).removesuffix("\n}")
    return f'{head},\n  "runs": {{\n{lines}\n  }}\n}}\n'


def main() -> None:
    if "--missing" in sys.argv:
        stored = json.loads(STORED.read_text("utf-8"))
    else:
        stored = {"environment": environment(), "runs": {}}
    runs = {name: stored["runs"].get(name) or digests(name) for name in names()}
    STORED.write_text(stored_text(stored["environment"], runs))


if __name__ == "__main__":
    main()
