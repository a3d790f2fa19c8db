"""`make results`: compare the variants of every gallery scenario, or of those that are named, and write `results/`.

Each scenario gets the picture that `dsim compare` draws and an entry in `results/README.md`. The same code writes the
same bytes. With `--reports` (`make reports`), write the interactive reports for the manual to `build/reports` instead.
"""

from __future__ import annotations

import re
import sys
import tomllib
from collections.abc import Mapping
from dataclasses import replace
from io import StringIO
from pathlib import Path
from typing import Any

from PIL import Image
from rich.console import Console

import sim
from sim.answer.traffic import MAX_UNSORTED_VARIANTS
from sim.experiment import Results
from sim.experiment._running.execution import Experiment
from sim.scenario.gallery import gallery_scenarios
from sim.search.causes.why import find_causes
from sim.ui.page.precomputed import PrecomputedReport
from sim.ui.page.report import report
from sim.ui.report import print_comparison

ROOT = Path(__file__).resolve().parents[1]
RESULTS, PAGE, ANSWERS = ROOT / "results", ROOT / "results/README.md", ROOT / "results/answers.toml"
REPORTS = ROOT / "build/reports"
WIDTH = 100
INTRODUCTION = """\
# The gallery

Each scenario asks one question; guess the answer before you look at its picture. `dsim compare NAME` repeats it,
`dsim play NAME` explores it in a browser, and `dsim new mine --from NAME` makes a copy for you to change. In the manual
(`make reports docs`), each entry also links to an interactive report that needs nothing installed.
"""
CLOSING = "`make results` writes this page, from the scenarios and `results/answers.toml`.\n"


def compare(name: str) -> str:
    """Run a scenario, and return what `dsim compare` prints."""
    return comparison_text(sim.run(sim.load(name)))


def comparison_text(results: Results) -> str:
    """Return what `dsim compare` prints for these results."""
    printed = StringIO()
    if len(results.variants) <= MAX_UNSORTED_VARIANTS:
        find_causes(results)
    print_comparison(results, results.compare(), Console(file=printed, width=WIDTH))
    return "\n".join(line.rstrip() for line in printed.getvalue().splitlines()).strip() + "\n"


def shrink(picture: Path, target: Path) -> None:
    """Rewrite a PNG with a palette and without metadata, which halves its size."""
    Image.open(picture).convert("RGB").quantize().save(target, optimize=True)


def write_answer_picture(name: str, results: Results) -> None:
    path = RESULTS / f"{name}.png"
    path.write_bytes(results.plot().png())
    shrink(path, path)


def compact_report(name: str, results: Results) -> str:
    """Return a scenario's interactive report, without the parts that take the most space."""
    scenario = sim.load(name)
    precomputed = PrecomputedReport(scenario, results.variants)
    plans = {variant: replace(results.models[variant].run, record="none") for variant in results.variants}
    models = [replace(scenario.resolve(variant), run=plan) for variant, plan in plans.items()]
    precomputed.add_variant_runs(Experiment(models, results.runs, results.warmup))
    for state in precomputed.states:
        trim_report_state(name, state)
    return report(precomputed, results, f"dsim report {name}")


def trim_report_state(name: str, state: dict[str, Any]) -> None:
    """Remove from one variant's report data the timelines of all runs but one, and the traces of example requests."""
    missing = {"error": f"The gallery's reports have no traces. To see them, run: dsim play {name}"}
    state["others"], state["point"]["views"] = {}, [state["point"]["view"]]
    state["journeys"] = {kind: [missing] * len(windows) for kind, windows in state["journeys"].items()}


def committed() -> dict[str, str]:
    """Return what each comparison printed when the page was written, by scenario name."""
    entry = r"^dsim compare ([\w-]+)\n```$.*?^```text\n(.*?)^```$"
    return dict(re.findall(entry, PAGE.read_text("utf-8"), re.DOTALL | re.MULTILINE))


def answers_by_topic() -> dict[str, dict[str, str]]:
    """Return the two-sentence answer of each scenario, by topic and scenario name."""
    return tomllib.loads(ANSWERS.read_text("utf-8"))


def page(printed: Mapping[str, str]) -> str:
    """Return the text of `results/README.md`: the index, then the entries by topic."""
    index, entries = ["| topic | scenarios |", "| --- | --- |"], []
    for topic, answers in answers_by_topic().items():
        links = (f"[{sim.load(name).title}](#{name})" for name in answers)
        index.append(f"| [{topic.capitalize()}](#topic-{topic}) | {'<br>'.join(links)} |")
        entries.append(f'<a id="topic-{topic}"></a>\n\n## {topic.capitalize()}\n')
        entries += [section(name, answer, printed[name]) for name, answer in answers.items()]
    return "\n".join([INTRODUCTION, "\n".join(index) + "\n", *entries, CLOSING])


def section(name: str, answer: str, printed: str) -> str:
    """Return one scenario's entry: its question, picture, answer and command, and the details folded away."""
    texts = sim.load(name).texts
    file = gallery_scenarios()[name].relative_to(ROOT).as_posix()
    return f"""\
<a id="{name}"></a>

### {texts["title"]}

**{texts["question"].strip()}**

![{texts["title"]}]({name}.png)

{answer}

```sh
dsim compare {name}
```

<details markdown><summary>Explanation and output</summary>

{texts["look_at"].strip()}

```text
{printed}```

Scenario: [{file}](../{file})

</details>
"""


def write_results(names: list[str]) -> None:
    printed = committed()
    for name in names:
        print(name, flush=True)
        results = sim.run(sim.load(name))
        printed[name] = comparison_text(results)
        write_answer_picture(name, results)
    PAGE.write_text(page(printed), encoding="utf-8")


def write_reports(names: list[str], folder: Path = REPORTS) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for name in names:
        print(name, flush=True)
        results = sim.run(sim.load(name))
        if len(results.variants) <= MAX_UNSORTED_VARIANTS:
            find_causes(results)
        (folder / f"{name}.html").write_text(compact_report(name, results), encoding="utf-8")


def main(*arguments: str) -> None:
    names = [argument for argument in arguments if argument != "--reports"] or list(gallery_scenarios())
    answered = {name for answers in answers_by_topic().values() for name in answers}
    if missing := [name for name in names if name not in answered or name not in gallery_scenarios()]:
        sys.exit(f"{missing[0]}: must be a gallery scenario with an answer in results/{ANSWERS.name}")
    (write_reports if "--reports" in arguments else write_results)(names)


if __name__ == "__main__":
    main(*sys.argv[1:])
