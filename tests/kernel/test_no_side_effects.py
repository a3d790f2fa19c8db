"""Using dsim as a library leaves the caller's interpreter as it was."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

PROGRAM = """
import dataclasses, gc, sys

class Recorder:
    "Notes every module that has ever stood in sys.modules when an import began."
    def find_spec(self, name, *_):
        if "scipy.special" in sys.modules:
            specials.add(sys.modules["scipy.special"])

def collector():
    return gc.isenabled(), gc.get_threshold(), gc.get_freeze_count()

# On first use, the module resolves a lazy import and compiles a pattern, which changes its own variables.
dataclasses.make_dataclass("First", [("field", "int")])

specials = set()
sys.meta_path.insert(0, Recorder())
gc.set_threshold(901, 11, 12)
settings, modules, members = collector(), dict(sys.modules), dict(vars(dataclasses))

from sim.experiment import Results
assert "sim.ui.report" not in sys.modules
assert hasattr(Results, "plot") and hasattr(Results, "_repr_html_")
methods = dict(vars(Results))

import sim
results = sim.run(sim.load_text('''
run: {duration: 2s, replications: 2}
services: {api: {cpu: exponential(8ms)}}
traffic: {users: {to: api, arrivals: poisson(50/s)}}
''', "small.yaml"))
assert results._estimates("baseline", "users")["throughput_per_s"].high > 0
import sim.ui.report, scipy.special

assert collector() == settings, collector()
assert vars(dataclasses) == members
assert vars(Results) == methods
assert [name for name, module in modules.items() if sys.modules.get(name) is not module] == []
assert specials == {sys.modules["scipy.special"]}, specials
assert sys.modules["scipy.special"].__spec__.origin
"""


def test_a_run_leaves_the_collector_and_other_modules_alone() -> None:
    done = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=False, timeout=300)
    assert done.returncode == 0, done.stderr
