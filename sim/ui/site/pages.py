"""The HTML files of a site. Their addresses are relative, and their security policies need no header."""

from base64 import b64encode
from collections.abc import Mapping, Sequence
from hashlib import sha256
from html import escape

from sim.core.version import __version__
from sim.search.challenges.definition import DIFFICULTIES
from sim.ui.gallery_folders import GALLERY_FOLDERS
from sim.ui.page.bundle import WEB
from sim.ui.site.content import CHALLENGES, LABS, LESSONS, SiteEntry
from sim.ui.site.course import Unit
from sim.ui.site.course_links import unit_entries
from sim.ui.site.course_notebook import Notebook, notebook_address

POLICY = (
    "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src 'self' blob:; style-src 'self'; "
    "img-src 'self' data:; connect-src 'self'; frame-src 'self'; base-uri 'none'; form-action 'none'"
)
SANDBOX_SCRIPT = """
onmessage = ({ data: { script, files }, source, ports }) => {
  if (source !== parent || origin !== "null") return;
  new Worker("data:text/javascript," + encodeURIComponent(script), { type: "module" }).postMessage(files, [...ports]);
};
"""
COURSE, NOTEBOOKS = "Course", "Notebooks"
FIRST_SECTIONS = {
    COURSE: "Take the units in order: learn, practise, and go deeper.",
    LESSONS: "One idea a step: predict, then watch.",
    GALLERY_FOLDERS["protocols"]: "Step through the messages, and see who waits for them.",
    CHALLENGES: "Fix a flawed design within a budget.",
    LABS: "Write a protocol in Python, and test it against crashes and partitions.",
    NOTEBOOKS: "Compare simulation with theory. Read them here, or download and run them.",
}
UNIT_SECTIONS = {
    "Learn": "Predict what the system will do, watch it, and read why.",
    "Practise": "Apply the lesson. Each exercise grades itself.",
    "Go deeper": FIRST_SECTIONS[NOTEBOOKS],
}
READING_HEADER = (
    '<header class="actions"><a id="home" href="index.html">dsim</a>'
    '<a href="index.html#course">All units</a></header>\n'
)


def play_page(assets: str) -> str:
    """Return the page of `dsim play` with the site's script. `assets` is the folder of all other files."""
    html = (WEB / "index.html").read_text("utf-8").replace("dsim play</title>", "dsim</title>")
    html = html.replace("<title>", f'<meta http-equiv="Content-Security-Policy" content="{POLICY}">\n<title>')
    html = html.replace("</head>", '<link rel="stylesheet" href="web/site.css">\n</head>')
    return html.replace("web/play.js", "web/site.js").replace('"web/', f'"{assets}/')


def sandbox_page() -> str:
    """Return the frame that starts the worker of a lab. Its policy names no host, not even the site's own."""
    allowed = b64encode(sha256(SANDBOX_SCRIPT.encode()).digest()).decode()
    policy = f"default-src 'none'; script-src 'sha256-{allowed}' blob: 'wasm-unsafe-eval'; worker-src data:"
    return (
        f'<!doctype html>\n<meta http-equiv="Content-Security-Policy" content="{policy}">\n'
        f"<title>Sandbox</title>\n<script>{SANDBOX_SCRIPT}</script>\n"
    )


def _page(assets: str, script: str, layout: str, body: str) -> str:
    sheets = "style", "charts", "picture", "site", layout
    links = "".join(f'<link rel="stylesheet" href="{assets}/{name}.css">\n' for name in sheets)
    return f"""<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="{POLICY}">
<title>dsim</title>
<link rel="icon" href="data:,">
{links}<link rel="modulepreload" href="{assets}/picture.js">
<script type="module" src="{assets}/{script}.js"></script>
</head>
<body class="{layout}">
{body}
</body>
</html>
"""


def guided_page(assets: str, script: str) -> str:
    """Return the page of a lesson or a challenge: a guide beside the picture."""
    body = """<header id="header"><a id="home" href="index.html">dsim</a><h1></h1></header>
<main>
<p id="loading" role="status">Loading…</p>
<section id="guide" aria-label="Guide"></section>
<section id="stage" aria-label="System"></section>
<section id="charts" aria-label="Time series"></section>
</main>"""
    return _page(assets, script, "guided", body)


def home_page(
    assets: str,
    entries: Sequence[SiteEntry],
    pictures: Mapping[str, str],
    units: Sequence[Unit],
    notebooks: Mapping[str, Notebook],
) -> str:
    """Return the home page. `pictures` has the SVG of the entries, by their `asset`."""
    headings = dict.fromkeys([*FIRST_SECTIONS, *(entry.heading for entry in entries)])
    cards = {heading: _cards([e for e in entries if e.heading == heading], pictures) for heading in headings}
    cards[COURSE] = "".join(map(_unit_card, units))
    cards[NOTEBOOKS] = "".join(_notebook_card(name, notebooks[name], unit) for unit in units for name in unit.notebooks)
    cards = {heading: html for heading, html in cards.items() if html}
    links = "".join(
        f'<a href="#{_anchor(heading)}">{heading}</a>' for heading in list(cards)[: len(FIRST_SECTIONS) + 1]
    )
    start = ""
    if units:
        start = f'<a class="button main" href="{units[0].address}">Start the course</a>'
    elif lesson := next((entry for entry in entries if entry.lesson), None):
        start = f'<a class="button main" href="{lesson.address}">Start a lesson</a>'
    body = f"""<main>
<section id="welcome">
<div>
<p id="home">dsim</p>
<h1>See how distributed systems work, and how they fail</h1>
<p>A simulator that runs in your browser. Nothing is installed, and nothing is uploaded.</p>
<p class="actions">{start}<a class="button" href="play.html#new">Draw a system</a>
<label class="button">Open a file<input type="file" class="visually-hidden" accept=".yaml,.yml"></label></p>
<p role="alert"></p>
</div>
<div id="demo">
<div id="breakers" role="group" aria-label="Break the system"></div>
<div id="stage"></div>
<p id="outcome"></p>
</div>
</section>
<nav aria-label="Gallery">{links}
<input type="search" aria-label="Search the gallery" placeholder="Search: raft, cache, retry …"></nav>
<p id="matches" role="status"></p>
{"".join(_gallery(heading, FIRST_SECTIONS.get(heading, ""), html) for heading, html in cards.items())}</main>
<footer>Your plugins and data files need the installed dsim. Progress is kept in this browser only.
Version {__version__} ·
<a href="{assets}/licences.txt">Licences</a></footer>"""
    return _page(assets, "home", "home", body)


def _anchor(heading: str) -> str:
    return heading.lower().replace(" ", "-")


def units_page(
    assets: str,
    entries: Sequence[SiteEntry],
    pictures: Mapping[str, str],
    units: Sequence[Unit],
    notebooks: Mapping[str, Notebook],
) -> str:
    """Return the page that has all units. Its script keeps the one that the address names."""
    articles = []
    for unit in units:
        lessons, exercises = unit_entries(unit, entries)
        cards = {
            "Learn": "".join(_card(entry, pictures.get(entry.asset, "")) for entry in lessons),
            "Practise": "".join(_card(entry, pictures.get(entry.asset, "")) for entry in exercises),
            "Go deeper": "".join(_notebook_card(name, notebooks[name], unit) for name in unit.notebooks),
        }
        sections = "".join(_gallery(heading, UNIT_SECTIONS[heading], html) for heading, html in cards.items() if html)
        articles.append(
            f'<template data-unit="{unit.number}"><h1>{escape(unit.heading)}</h1>'
            f'<p class="goal"><b>Goal.</b> {escape(unit.goal)}</p>{sections}{_neighbours(unit, units)}</template>\n'
        )
    return _page(assets, "unit", "home", f'{READING_HEADER}<main class="unit"></main>\n{"".join(articles)}')


def notebook_page(assets: str) -> str:
    body = f'{READING_HEADER}<main class="notebook"><p id="loading" role="status">Loading…</p></main>'
    return _page(assets, "notebook-reader", "home", body)


def _neighbours(unit: Unit, units: Sequence[Unit]) -> str:
    links = ""
    for other in units:
        if other.number == unit.number - 1:
            links += f'<a class="button" rel="prev" href="{other.address}">← {escape(other.heading)}</a>'
        elif other.number == unit.number + 1:
            links += f'<a class="button main" rel="next" href="{other.address}">{escape(other.heading)} →</a>'
    return f'<footer class="actions">{links}</footer>'


def _unit_card(unit: Unit) -> str:
    names = escape(" ".join([*unit.lessons, *unit.exercises]))  # for the search
    return (
        f'<li data-name="{names}"><a href="{unit.address}">{escape(unit.heading)}</a> <p>{escape(unit.goal)}</p></li>\n'
    )


def _notebook_card(name: str, notebook: Notebook, unit: Unit) -> str:
    return (
        f'<li data-name="{escape(name)}"><a href="{notebook_address(name)}">{escape(notebook.title)}</a> '
        f'<p class="labels"><span class="label">notebook of unit {unit.number}</span></p></li>\n'
    )


def _cards(entries: Sequence[SiteEntry], pictures: Mapping[str, str]) -> str:
    ordered = sorted(entries, key=lambda one: (not one.file, [level not in one.tags for level in DIFFICULTIES]))
    return "".join(_card(entry, pictures.get(entry.asset, "")) for entry in ordered)


def _gallery(heading: str, description: str, cards: str) -> str:
    header = f"<header><h2>{heading}</h2><p>{description}</p></header>"
    return f'<section class="gallery" id="{_anchor(heading)}">{header}\n<ul>\n{cards}</ul></section>\n'


def _card(entry: SiteEntry, picture: str) -> str:
    title, name = escape(entry.title), escape(entry.name)
    if entry.file is None:
        return f'<li class="installed"><b>{title}</b><p>Needs the installed version: dsim play {name}</p></li>\n'
    tags = "".join(
        f'<span class="label {tag if tag in DIFFICULTIES else ""}">{escape(tag)}</span> ' for tag in entry.tags if tag
    )
    return (
        f'<li data-page="{entry.page}" data-name="{name}">{picture} <a href="{entry.address}">{title}</a> '
        f'<p>{escape(entry.summary)}</p> <p class="labels">{tags}</p></li>\n'
    )
