"""Render the page as one HTML file that works without a server, between a summary and the details."""

import base64
import gzip
import json
import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from hashlib import sha256
from html import escape
from typing import Any

from sim.answer import Overview, runs_sentence
from sim.core.grid import TextTable, html_paragraph
from sim.core.numbers import format_quantity
from sim.experiment import Results
from sim.scenario import Scenario
from sim.scenario.resolved import model_to_yaml
from sim.ui.page import bundle
from sim.ui.page.content.simplified import simplifications_used
from sim.ui.page.editing.canvas import drawing_of
from sim.ui.page.editing.link import LinkContent
from sim.ui.page.editing.view import initial_view
from sim.ui.page.html_report.markup import block_html, table_html
from sim.ui.page.html_report.precomputed import PrecomputedReport
from sim.ui.page.html_report.summary import summary_html
from sim.ui.report.tables.causes import cause_html, known_causes

MOST_EVENTS = 200
"""Maximum number of control-plane events in the timeline table."""
MAX_RESOLVED_SERVICES = 50
"""Largest number of services for which the report prints a variant with all defaults filled in. Each service takes
about 100 lines."""
WIDTH = 110
"""Line width of the YAML."""
_LOADER = """
const bytes = Uint8Array.from(atob(document.getElementById("packed-script").text), (letter) => letter.charCodeAt(0));
const text = await new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).text();
document.body.append(Object.assign(document.createElement("script"), { type: "module", text }));
"""
"""Starts the report's script, which is compressed because it would be most of the file."""
_EMPTY_HEAD = re.compile(r"<th\b[^>]*></th>")
_EMPTY_HEADS = re.compile(rf"<tr>(?:{_EMPTY_HEAD.pattern})+</tr>")
"""Matches a row of empty table headers, which a screen reader would announce."""


def report(precomputed: PrecomputedReport, results: Results, command: str, *, ask: bool = False) -> str:
    """Return the report's HTML. `command` reproduces it; with `ask`, it asks for a prediction first, and the summary
    follows the picture."""
    tested = {variant: cause for state in precomputed.own.values() for variant, cause in state.causes.items()}
    results = replace(results, causes=results.causes | tested)
    comparison = results.compare() if len(results.variants) > 1 else None
    summary = summary_html(
        Overview(results, comparison), precomputed.scenario.texts, precomputed.refused_replays.values()
    )
    document = {
        "opening": _initial_metadata(precomputed, ask),
        "drawing": drawing_of(precomputed.scenario),
        "structures": precomputed.structures,
        "states": precomputed.states,
    }
    script = bundle.bundle_script("report")
    licences = escape("".join(script.partition("/*! @license")[1:]))
    allowed = " ".join(
        f"'sha256-{base64.b64encode(sha256(one.encode()).digest()).decode()}'" for one in (_LOADER, script)
    )
    policy = f"default-src 'none'; script-src {allowed}; style-src 'unsafe-inline'; img-src data:"
    title = escape(precomputed.scenario.title or precomputed.scenario.name)
    return f"""<!doctype html>
<html lang="en" class="report">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="{policy}">
<title>{title} · dsim</title>
<link rel="icon" href="data:,">
<style>{bundle.bundle_style_sheets()}</style>
</head>
<body>
{bundle.html_body() + summary if ask else summary + bundle.html_body()}
<article class="document" role="region" aria-label="The evidence in full">
{"".join(_detail_sections(precomputed, Overview(results, comparison, has_details=True), command))}
</article>
<script type="text/plain" id="baked">{_packed(json.dumps(document, separators=(",", ":"), allow_nan=False))}</script>
<script type="text/plain" id="packed-script">{_packed(script)}</script>
<script type="module">{_LOADER}</script>
<template>{licences}</template>
</body>
</html>
"""


def _packed(text: str) -> str:
    return base64.b64encode(gzip.compress(text.encode(), 9, mtime=0)).decode()


def _initial_metadata(precomputed: PrecomputedReport, ask: bool) -> dict[str, Any]:
    scenario = precomputed.scenario
    hidden = () if ask else ("question", "predict")
    return {
        "scenario": scenario.name,
        "path": next(iter(scenario.files)),
        "file": LinkContent.from_scenario(scenario).to_dict(),
        "title": scenario.title,
        "question": scenario.texts.get("question", ""),
        "texts": {name: text for name, text in scenario.texts.items() if name not in hidden},
        "variants": precomputed.variants,
        "baseline": precomputed.variants[0],
        "replications": max(len(result.runs) for result in precomputed.own.values()),
        "view": initial_view(scenario),
        "error": "",
        "acts": {},
        "can": {"save": False, "act": False, "trace": True},
    }


def _detail_sections(precomputed: PrecomputedReport, overview: Overview, command: str) -> Iterator[str]:
    results, causes = overview.results, known_causes(overview.results)
    yield _html_section("All rows", *map(block_html, [*overview.evidence_blocks(), *overview.closing_blocks()]))
    for variant in overview.variants:
        parts = cause_html(causes[variant]) if variant in causes else "", _timeline_table(precomputed, variant)
        if any(parts):
            yield _html_section(variant if len(overview.variants) > 1 else "The run", *parts)
    if results.notes:
        yield _html_section("Notes on the file", *(html_paragraph([str(note)]) for note in results.notes))
    yield _html_section("Run it again", *_reproduction_section(precomputed.scenario, results, command))
    yield _html_section("The scenario", *_scenario_html(precomputed.scenario, precomputed.variants))
    simplifications = simplifications_used(form.given for form in precomputed.scenario.forms.values())
    texts = (f"<p><b>{escape(entry.feature)}</b>: {escape(entry.text)}</p>" for entry in simplifications)
    yield _html_section("What is simplified", *texts)


def _html_section(title: str, *parts: str) -> str:
    body = _EMPTY_HEAD.sub("<td></td>", _EMPTY_HEADS.sub("", "".join(parts)))
    return f"<section><h2>{escape(title)}</h2>{body}</section>\n"


def _timeline_table(precomputed: PrecomputedReport, variant: str) -> str:
    """Return a table of faults, rollouts, scheduled jobs and control-plane events in time order."""
    figures = next(entry for entry in precomputed.states if entry["state"] == {"variant": variant, "set": {}})["point"]
    shaded = [
        (entry["from_s"], f"{entry['name']}, for {format_quantity(entry['to_s'] - entry['from_s'], 'time')}")
        for entry in figures["shaded"]
    ]
    rows = sorted([*shaded, *map(tuple, figures["events"])])[:MOST_EVENTS]
    if not rows:
        return ""
    title = f"What happened in run {figures['view'] + 1}"
    table = TextTable("", ["", ""], [[format_quantity(at_s, "time"), text] for at_s, text in rows], names=2)
    return f"<details><summary>{title}</summary>{table_html(table)}</details>"


def _reproduction_section(scenario: Scenario, results: Results, command: str) -> Iterator[str]:
    seeds = dict.fromkeys(run.seed for run in results.runs)
    packages = ", ".join(f"{package} {number}" for package, number in results.origin.versions.items())
    yield html_paragraph([runs_sentence(results), f"Seed {', '.join(map(str, seeds))}", packages])
    yield f"<pre>{escape(command)}</pre>"


def _scenario_html(scenario: Scenario, variants: Sequence[str]) -> Iterator[str]:
    for name, text in scenario.files.items():
        yield f"<details><summary>{escape(name)}</summary><pre>{escape(text)}</pre></details>"
    for variant in variants:
        model = scenario.resolve(variant)
        too_long = f"Too long for this page. dsim explain FILE --resolved --variant {variant} prints it."
        text = escape(
            _without_folders(model_to_yaml(model, WIDTH)) if len(model.services) <= MAX_RESOLVED_SERVICES else too_long
        )
        yield f"<details><summary>{escape(variant)}, with all defaults</summary><pre>{text}</pre></details>"


def _without_folders(resolved: str) -> str:
    """Reduce the path of each data file in a resolved scenario to its name. Reports are read by other people."""
    return re.sub(r"""(\borigin: ["']?)[^\n]*[/\\]""", r"\1", resolved)
