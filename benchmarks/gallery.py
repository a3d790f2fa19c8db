"""`make results`: compare the variants of every gallery scenario, or of those that are named, and write `results/`.

Each scenario gets a row in `results/README.md` and a digest of its output. The output is not committed: it goes to
`build/reports`, where the manual finds it (`tools/site_gallery.py`). A picture is drawn only if it is missing or
`--pictures` is given, because every version of it stays in the history. The same code writes the same bytes.
"""

import argparse
import json
import re
import sys
import tomllib
from hashlib import sha256
from io import StringIO
from pathlib import Path
from typing import Any

import yaml
from PIL import Image
from rich.console import Console

import sim
from benchmarks.gallery_pictures import answer_picture, picture_contents
from sim.experiment import Results
from sim.scenario.gallery import gallery_scenarios
from sim.ui.page.html_report.document import report
from sim.ui.page.html_report.precomputed import PrecomputedReport
from sim.ui.report import print_comparison

ROOT = Path(__file__).resolve().parents[1]
RESULTS, PAGE, ANSWERS = ROOT / "results", ROOT / "results/README.md", ROOT / "results/answers.toml"
DIGESTS, REPORTS = RESULTS / "digests.toml", ROOT / "build/reports"
WIDTH = 100
FIGURE = re.compile(r"(?<![\w.,])\d[\d,]*(?:\.\d+)?(?<!,)")
INTRODUCTION = """\
# The gallery

Each scenario asks one question; guess the answer before you look at its picture. `dsim compare NAME` repeats it,
`dsim play NAME` explores it in a browser, and `dsim new mine --from NAME` makes a copy for you to change.
"""
FIRST_SCENARIOS = {
    "utilization-knee": "Busy servers cost less, but make requests wait",
    "balancers": "A balancer that knows more gives shorter queues",
    "quickstart": "Separate services add calls that can fail",
    "queue-or-call": "A queue turns failures into delays",
    "retry-storm": "Retries hide errors, but can sustain an overload",
    "cache": "A cache adds capacity, until it is empty",
    "tail-at-scale": "Extra calls buy a shorter tail",
    "database-failover": "Fast writes can be lost in a failover",
    "quorums": "In a partition, reads are either fresh or available",
    "saga": "Consistency across services needs locks or compensation",
    "range-or-hash": "Spreading keys evenly makes scans slower",
    "daily-peak": "Spare capacity costs money, and scaling takes time",
}
INDEX_NOTE = """\
The manual shows each picture with its explanation: run `make docs`, and open `build/site/gallery/index.html`.
`make reports docs` also simulates every scenario, and adds its output and an interactive report.
`make results` writes this index, from the scenarios and `results/answers.toml`.
"""
DIGESTS_NOTE = """\
# Written by `make results`: the digests of the scenario's file and of what `dsim compare` prints, and the figures of
# the answer that occur in that text.
"""


def comparison_text(results: Results) -> str:
    """Return what `dsim compare` prints for these results."""
    printed = StringIO()
    print_comparison(results, results.compare(), Console(file=printed, width=WIDTH))
    return "\n".join(line.rstrip() for line in printed.getvalue().splitlines()).strip() + "\n"


def shrink(picture: Path, target: Path) -> None:
    """Rewrite a PNG with a palette and without metadata, which halves its size."""
    Image.open(picture).convert("RGB").quantize().save(target, optimize=True)


def write_answer_picture(name: str, results: Results) -> None:
    path = RESULTS / f"{name}.png"
    path.write_bytes(answer_picture(results, picture_contents()[name], answer_of(name)).png())
    shrink(path, path)


def compact_report(name: str, results: Results) -> str:
    """Return a scenario's interactive report, without the parts that take the most space."""
    precomputed = PrecomputedReport(sim.load(name), results.variants)
    precomputed.add_results(results)
    for state in precomputed.states:
        trim_report_state(name, state)
    return report(precomputed, results, f"dsim report {name}")


def trim_report_state(name: str, state: dict[str, Any]) -> None:
    """Remove from one variant's report data the timelines of all runs but one, and the traces of example requests."""
    missing = {"error": f"The gallery's reports have no traces. To see them, run: dsim play {name}"}
    state["others"], state["point"]["views"] = {}, [state["point"]["view"]]
    state["journeys"] = {kind: [missing] * len(windows) for kind, windows in state["journeys"].items()}


def committed() -> dict[str, dict[str, Any]]:
    """Return the `fingerprint` of what each comparison printed when it was last run, by scenario name."""
    return tomllib.loads(DIGESTS.read_text("utf-8"))


def fingerprint(name: str, printed: str) -> dict[str, Any]:
    """Return the digest of a comparison's output, and the figures that the scenario's answer quotes from it."""
    figures = set(FIGURE.findall(answer_of(name))) & set(FIGURE.findall(printed))
    return {"file": file_digest(name), "sha256": sha256(printed.encode()).hexdigest(), "figures": sorted(figures)}


def file_digest(name: str) -> str:
    """Return a digest of a scenario's file that ignores comments and layout."""
    loader = getattr(yaml, "CBaseLoader", yaml.BaseLoader)  # both read every value as text
    content = yaml.load(gallery_scenarios()[name].read_text("utf-8"), loader)
    return sha256(json.dumps(content).encode()).hexdigest()[:16]


def changed_scenarios() -> list[str]:
    """Return the scenarios that are new, or have been edited since their output was recorded."""
    recorded = committed()
    return [name for name in gallery_scenarios() if recorded.get(name, {}).get("file") != file_digest(name)]


def answers_by_topic() -> dict[str, dict[str, str]]:
    """Return the two-sentence answer of each scenario, by topic and scenario name."""
    return tomllib.loads(ANSWERS.read_text("utf-8"))


def answer_of(name: str) -> str:
    (answer,) = (answers[name] for answers in answers_by_topic().values() if name in answers)
    return answer


def first_scenarios(link: str) -> str:
    """Return the section with which the index begins. `link` is the address of a scenario, with `{}` for its name."""
    rows = (
        f"| {trade_off} | [{sim.load(name).title}]({link.format(name)}) (`{name}`) |"
        for name, trade_off in FIRST_SCENARIOS.items()
    )
    return "\n".join(["## Start with these twelve", "", "| trade-off | scenario |", "| --- | --- |", *rows, ""])


def index() -> str:
    """Return the text of `results/README.md`: by topic, each scenario's answer, file and picture."""
    lines = [INTRODUCTION, first_scenarios("{}.png"), INDEX_NOTE.rstrip()]
    for topic, answers in answers_by_topic().items():
        lines.append(f"\n## {topic.capitalize()}\n\n| scenario | question and picture | answer |\n| --- | --- | --- |")
        for name, answer in answers.items():
            file, texts = gallery_scenarios()[name].relative_to(ROOT).as_posix(), sim.load(name).texts
            question = " ".join(texts["question"].split())
            lines.append(f"| [`{name}`](../{file}) | [{texts['title']}]({name}.png)<br>{question} | {answer} |")
    return "\n".join(lines) + "\n"


def write_index(fingerprints: dict[str, dict[str, Any]]) -> None:
    lines = (
        f'{name} = {{file = "{one["file"]}", sha256 = "{one["sha256"]}", figures = {json.dumps(one["figures"])}}}\n'
        for name, one in sorted(fingerprints.items())
        if name in gallery_scenarios()
    )
    DIGESTS.write_text(DIGESTS_NOTE + "".join(lines), encoding="utf-8")
    PAGE.write_text(index(), encoding="utf-8")


def run_and_save_output(name: str, folder: Path) -> tuple[Results, str]:
    """Run a scenario, and write what `dsim compare` prints to the folder. Return the results and that text."""
    print(name, flush=True)
    results = sim.run(sim.load(name))
    folder.mkdir(parents=True, exist_ok=True)
    (folder / f"{name}.txt").write_text(printed := comparison_text(results), encoding="utf-8")
    return results, printed


def write_results(names: list[str], *, renews_pictures: bool) -> None:
    fingerprints = committed()
    for name in names:
        results, printed = run_and_save_output(name, REPORTS)
        fingerprints[name] = fingerprint(name, printed)
        if renews_pictures or not (RESULTS / f"{name}.png").exists():
            write_answer_picture(name, results)
    write_index(fingerprints)


def write_reports(names: list[str], folder: Path = REPORTS) -> None:
    for name in names:
        results, _ = run_and_save_output(name, folder)
        (folder / f"{name}.html").write_text(compact_report(name, results), encoding="utf-8")


def main(*arguments: str) -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.gallery", description=__doc__)
    parser.add_argument("names", nargs="*", help="gallery scenarios; by default all")
    parser.add_argument("--changed", action="store_true", help="only the scenarios whose files have changed")
    parser.add_argument("--pictures", action="store_true", help="also redraw the pictures")
    parser.add_argument("--reports", action="store_true", help="write only the outputs and the interactive reports")
    options = parser.parse_args(arguments)
    names = options.names or (changed_scenarios() if options.changed else list(gallery_scenarios()))
    answered = {name for answers in answers_by_topic().values() for name in answers}
    if missing := [name for name in names if name not in answered or name not in gallery_scenarios()]:
        sys.exit(f"{missing[0]}: must be a gallery scenario with an answer in results/{ANSWERS.name}")
    if missing := [name for name in names if name not in picture_contents()]:
        sys.exit(f"{missing[0]}: name the measures that its picture draws in results/pictures.toml")
    if options.reports:
        write_reports(names)
    else:
        write_results(names, renews_pictures=options.pictures)


if __name__ == "__main__":
    main(*sys.argv[1:])
