"""Part of `make pictures`: draw the plots of the README and the guide, and those of the tutorial's steps."""

import re
import shlex
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from matplotlib.figure import Figure

import sim
from benchmarks.gallery import shrink

DOCS = Path(__file__).resolve().parents[1] / "docs"
SCENARIO = re.compile(r"```yaml\n(?P<text>scenario: (?P<name>\w+).*?)```", re.DOTALL)
STEP = re.compile(r"\$ dsim (?P<command>compare .*--out runs/(?P<name>\w+))")
PLOTS = {"nodes": "latency", "registry": "views-consul"}
"""The plot of each step that shows another one than `answer`."""
THIN_LINK = """
title: Photos behind a thin link
run: {duration: 60s, warmup: 5s, replications: 3}
nodes: {app: {count: 3, zones: [a, b, c]}}
network:
  across_zones: {latency: 1ms, bandwidth: 1Gbps}
  between: [{zones: [a, b], latency: 2ms, bandwidth: 50Mbps}]
services: {api: {nodes: app, instances: 3, cpu: exponential(10ms), response: 200kB}}
traffic: {users: {to: api, from: {zone: a}, arrivals: poisson(100/s), timeout: 1s}}
failures: {zone c is lost: {at: 30s, for: 10s, partition: [{zone: c}, {zone: [a, b]}]}}
"""


def save(figure: Figure, name: str) -> None:
    with TemporaryDirectory() as folder:
        figure.savefig(path := Path(folder, name), dpi=144)
        shrink(path, DOCS / "pictures" / name)


def two_designs() -> Figure:
    results, figure = sim.run(sim.load("quickstart")), Figure(figsize=(11.0, 5.3))
    for position, variant in enumerate(results.variants[:2]):
        axes = figure.add_axes((position / 2, 0.0, 0.5, 1.0), anchor="N")
        results.plot.system(variant, ax=axes)
        title, subtitle = axes.texts[:2]
        title.set_text(variant.capitalize())
        failed = 1.0 - results.select(variant=variant).table("availability").value.item()
        subtitle.set_text(f"{100 * failed:.1f} % of the requests fail or are late")
    return figure


def main() -> None:
    save(two_designs(), "designs.png")
    save(sim.run(sim.load_text(THIN_LINK, "photos")).plot.system(), "machines.png")
    tutorial = (DOCS / "guide/tutorial.md").read_text("utf-8")
    for step in STEP.finditer(tutorial):
        name = step["name"]
        with TemporaryDirectory() as folder:
            for scenario in SCENARIO.finditer(tutorial):
                Path(folder, f"{scenario['name']}.yaml").write_text(scenario["text"], "utf-8")
            subprocess.run([sys.executable, "-m", "sim", *shlex.split(step["command"])], cwd=folder, check=True)
            plot = Path(folder, "runs", name, "plots", f"{PLOTS.get(name, 'answer')}.png")
            shrink(plot, DOCS / f"pictures/tutorial-{name}.png")


if __name__ == "__main__":
    main()
