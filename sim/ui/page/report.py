"""The page as one file that opens without a server, with the evidence below it."""

from __future__ import annotations

import base64
import gzip
import json
import re
from collections.abc import Iterator, Sequence
from hashlib import sha256
from html import escape
from typing import Any

from sim.answer import answers, runs_sentence
from sim.answer.claims import claim_lines
from sim.core.grid import Grid, paragraph, to_html
from sim.core.numbers import write
from sim.experiment import Results
from sim.experiment.origin import versions
from sim.scenario import Scenario
from sim.scenario.resolved import as_yaml
from sim.ui.page import bundle
from sim.ui.page.link import LinkContent
from sim.ui.page.precomputed import Baked
from sim.ui.page.simplified import simplified
from sim.ui.report.comparison import comparison_html
from sim.ui.report.summary import MOST_SERVICES, services_grid, variants_grid

MOST_EVENTS = 200
"""Of the control plane, in the table of what happened."""
MOST_SPELT_OUT = 50
"""Services of a variant that is shown with all defaults. Each takes about a hundred lines."""
WIDTH = 110
"""Of a line of YAML."""
_EMPTY_HEAD = re.compile(r"<th\b[^>]*></th>")
_EMPTY_HEADS = re.compile(rf"<tr>(?:{_EMPTY_HEAD.pattern})+</tr>")
"""A screen reader would announce heads that say nothing."""


def report(baked: Baked, results: Results, command: str, *, ask: bool = False) -> str:
    """The whole file. `command` writes it again; `ask`: it begins with the scenario's question."""
    document = {"opening": _opening(baked, ask), "structures": baked.structures, "states": baked.states}
    packed = gzip.compress(json.dumps(document, separators=(",", ":"), allow_nan=False).encode(), 9, mtime=0)
    script = bundle.script("report")
    allowed = base64.b64encode(sha256(script.encode()).digest()).decode()
    policy = f"default-src 'none'; script-src 'sha256-{allowed}'; style-src 'unsafe-inline'; img-src data:"
    title = escape(baked.scenario.title or baked.scenario.name)
    return f"""<!doctype html>
<html lang="en" class="report">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="{policy}">
<title>{title} · dsim</title>
<link rel="icon" href="data:,">
<style>{bundle.sheets()}</style>
</head>
<body>
{bundle.body()}
<article role="region" aria-label="The evidence in full">
{"".join(_evidence(baked, results, command))}
</article>
<script type="text/plain" id="baked">{base64.b64encode(packed).decode()}</script>
<script type="module">{script}</script>
</body>
</html>
"""


def _opening(baked: Baked, ask: bool) -> dict[str, Any]:
    scenario = baked.scenario
    hidden = () if ask else ("question", "predict")
    return {
        "scenario": scenario.name,
        "path": next(iter(scenario.files)),
        "file": LinkContent.of(scenario).to_dict(),
        "title": scenario.title,
        "question": scenario.texts.get("question", ""),
        "texts": {name: text for name, text in scenario.texts.items() if name not in hidden},
        "variants": baked.variants,
        "baseline": baked.variants[0],
        "replications": max(len(seen.runs) for seen in baked.own.values()),
        "error": "",
        "acts": {},
        "can": {"save": False, "act": False, "trace": True},
    }


def _evidence(baked: Baked, results: Results, command: str) -> Iterator[str]:
    found = answers(results, MOST_SERVICES)
    if len(found) > 1:
        yield _section("All variants", to_html(variants_grid(found)), comparison_html(results.compare()))
    if claims := claim_lines(results):
        yield _section("What the scenario expects", paragraph(claims))
    for answer in found:
        name = answer.variant if len(found) > 1 else "The evidence"
        alerts = "".join(f"<p><b>{escape(alert)}</b></p>" for alert in answer.alerts)
        lines = to_html(Grid("", ["", ""], [[label, text] for label, text in answer.lines.items()], names=2))
        services = to_html(services_grid(answer)) if answer.services else ""
        yield _section(name, alerts, lines, services, _happened(baked, answer.variant))
    if results.notes:
        yield _section("Notes on the file", *(paragraph([str(note)]) for note in results.notes))
    yield _section("Run it again", *_again(baked.scenario, results, command))
    yield _section("The scenario", *_scenario(baked.scenario, baked.variants))
    simplifications = simplified(form.given for form in baked.scenario.forms.values())
    texts = (f"<p><b>{escape(of.feature)}</b>: {escape(of.text)}</p>" for of in simplifications)
    yield _section("What is simplified", *texts)


def _section(title: str, *parts: str) -> str:
    body = _EMPTY_HEAD.sub("<td></td>", _EMPTY_HEADS.sub("", "".join(parts)))
    return f"<section><h2>{escape(title)}</h2>{body}</section>\n"


def _happened(baked: Baked, variant: str) -> str:
    """Faults, roll-outs and what the control plane did, on one clock."""
    seen = next(of for of in baked.states if of["state"] == {"variant": variant, "set": {}})["point"]
    shaded = [(of["from_s"], f"{of['name']}, for {write(of['to_s'] - of['from_s'], 'time')}") for of in seen["shaded"]]
    rows = sorted([*shaded, *map(tuple, seen["events"])])[:MOST_EVENTS]
    if not rows:
        return ""
    title = f"What happened in run {seen['view'] + 1}"
    return to_html(Grid(title, ["", ""], [[write(at_s, "time"), text] for at_s, text in rows], names=2))


def _again(scenario: Scenario, results: Results, command: str) -> Iterator[str]:
    seeds = dict.fromkeys(run.seed for run in results.runs)
    packages = ", ".join(f"{package} {number}" for package, number in versions().items())
    yield paragraph([runs_sentence(results), f"Seed {', '.join(map(str, seeds))}", packages])
    yield f"<pre>{escape(command)}</pre>"


def _scenario(scenario: Scenario, variants: Sequence[str]) -> Iterator[str]:
    for name, text in scenario.files.items():
        yield f"<details><summary>{escape(name)}</summary><pre>{escape(text)}</pre></details>"
    for variant in variants:
        model = scenario.resolve(variant)
        too_long = f"Too long for this page. dsim explain FILE --resolved --variant {variant} prints it."
        text = escape(as_yaml(model, WIDTH) if len(model.services) <= MOST_SPELT_OUT else too_long)
        yield f"<details><summary>{escape(variant)}, with all defaults</summary><pre>{text}</pre></details>"
