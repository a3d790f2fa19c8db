"""Read a lesson: a Markdown file whose sections are steps, each with a view of a scenario and perhaps a question."""

import re
import warnings
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from markdown_it.tree import SyntaxTreeNode

from sim.core.errors import DsimError
from sim.core.units import UnitError, parse_duration
from sim.model import Model
from sim.model.forms import MistakeError, show, unknown
from sim.model.reporting.claims import Claim
from sim.scenario import Scenario, load
from sim.scenario.gallery import gallery_scenarios
from sim.scenario.sections.expectations import parse_claims
from sim.scenario.yaml.files import SUFFIXES, read_scenario
from sim.scenario.yaml.reader import read_tree
from sim.search.challenges.course_folder import COURSE_FOLDER
from sim.search.objectives import read_metric
from sim.systems.sharding.router import shard_maps
from sim.ui.site.markdown import MarkdownError, parse_blocks, parse_inline, plain_text

LESSON_SUFFIXES = (".md", ".markdown")
BUNDLED = {file.stem: file for file in sorted(COURSE_FOLDER.glob("lessons/*.md"))}
VIEW_KEYS = ("variant", "at", "until", "speed", "open", "messages", "show", "latency_of")
STEP_KEYS = (*VIEW_KEYS, "expect", "slider", "scenario", "picture", "axis")
KEYS_WITHOUT_PICTURE = ("picture", "scenario", "variant", "expect")
LATENCY_AXES = ("logarithmic", "linear")
PICTURE_VIEWS = ("services", "machines")
MAX_LATENCY_LINES = 2
SLIDER_KEYS = ("label", "variants", "caption")
WATCH_S = 12.0
"""How long a step plays, unless it sets a speed."""
CHECKBOX = re.compile(r"\[([\sxX]?)\]\s+")
Blocks = Sequence[SyntaxTreeNode]


@dataclass(frozen=True)
class View:
    """The part of a run that a step plays. `speed` is in simulated seconds per second."""

    variant: str
    at: float
    until: float
    speed: float
    open: list[str]
    messages: bool = False
    show: str = PICTURE_VIEWS[0]
    latency_of: list[str] = field(default_factory=list)
    """The traffic classes whose mean latencies the chart shows, instead of the percentiles of all traffic."""


@dataclass(frozen=True)
class Slider:
    """A control that switches a step between variants. `positions` has the label and the view of each."""

    label: str
    caption: str
    positions: Sequence[tuple[str, View]]


@dataclass(frozen=True)
class Answer:
    """A possible prediction, with the reply to a reader who chooses it."""

    text: Blocks
    is_right: bool
    reply: Blocks


@dataclass(frozen=True)
class Step:
    heading: SyntaxTreeNode
    view: View
    claims: Sequence[Claim]
    text: Blocks
    answers: Sequence[Answer]
    explanation: Blocks
    slider: Slider | None
    scenario: Scenario
    """Steps that name the same scenario share this object."""
    has_picture: bool
    latency_axis: str


@dataclass(frozen=True)
class Lesson:
    path: Path
    title: str
    summary: str
    scenario: Scenario
    steps: Sequence[Step]


def read_lesson(path: Path) -> Lesson:
    """Read a lesson and its scenario. Raises: DsimError."""
    try:
        return _read_lesson(path)
    except MarkdownError as error:
        raise DsimError(f"{path}:{error}") from None


def _read_lesson(path: Path) -> Lesson:
    sections: list[list[SyntaxTreeNode]] = [[]]
    text = re.sub(r"(?m)^(#+|[-*+])\xa0", r"\1 ", read_scenario(path))  # as word processors write them
    for block in parse_blocks(text):
        if block.tag == "h2":
            sections.append([])
        sections[-1].append(block)
    if len(sections) < 2 or not sections[0] or sections[0][0].tag != "h1":
        raise DsimError(f"{path}: a lesson starts with “# Title”, and has a heading “## …” for each step")
    settings, (title, *summary) = _split_settings(sections[0], ("scenario",))
    if other := next((block for block in summary if block.tag != "p"), None):
        raise MarkdownError(other, "only a summary in plain paragraphs may precede the first step")
    scenarios: dict[str, Scenario] = {}

    def scenario_named(name: str, heading: SyntaxTreeNode) -> Scenario:
        if name not in scenarios:
            scenarios[name] = load(_scenario_file(path, name, heading))
        return scenarios[name]

    scenario = scenario_named(str(settings.get("scenario", path.stem)), title)
    steps = [_read_step(blocks, scenario, scenario_named) for blocks in sections[1:]]
    if any(one.named_files for one in scenarios.values()):
        raise DsimError(f"{path}: its scenario needs a data file, which a site cannot load")
    _warn_of_plain_formulas(path, [title, *summary], steps)
    return Lesson(path, plain_text(title), " ".join(map(plain_text, summary)), scenario, steps)


def _warn_of_plain_formulas(path: Path, introduction: Blocks, steps: Sequence[Step]) -> None:
    blocks = list(introduction)
    for step in steps:
        labels = [step.slider.label, *(label for label, _ in step.slider.positions)] if step.slider else []
        blocks += [step.heading, *(block for answer in step.answers for block in answer.text)]
        blocks += [parse_inline(label, step.heading) for label in labels]
    for formula in (node for block in blocks for node in block.walk() if node.type == "formula"):
        text = f"{formula.content} is shown as text; move it to a step's text or caption, or use Unicode symbols"
        warnings.warn(f"{path}:{MarkdownError(formula, text)}", stacklevel=1)


def _scenario_file(lesson: Path, name: str, title: SyntaxTreeNode) -> Path:
    beside = (lesson.parent / f"{name}{suffix}" for suffix in (*SUFFIXES, ""))
    if file := next(filter(Path.is_file, beside), None) or gallery_scenarios().get(name):
        return file
    advice = "add that file, or name another with scenario: in a dsim block"
    raise MarkdownError(title, f"there is no scenario {name} beside the lesson or in the gallery; {advice}")


def _is_settings(block: SyntaxTreeNode) -> bool:
    return block.type == "fence" and block.info.strip().lower() == "dsim"


def _split_settings(blocks: Blocks, keys: Sequence[str]) -> tuple[Mapping[str, Any], Blocks]:
    """Return the contents of a section's `dsim` block, and its other blocks."""
    fences = [node for block in blocks for node in block.walk() if _is_settings(node)]
    if not fences:
        return {}, blocks
    if len(fences) > 1 or fences[0] not in blocks:
        raise MarkdownError(fences[-1], "a section has at most one dsim block, outside of lists and quotes")
    try:
        settings, problems = read_tree(fences[0].content, "in this dsim block")
    except DsimError as error:
        raise MarkdownError(fences[0], str(error)) from None
    if texts := [text for _, text in problems] + [unknown("key", key, keys) for key in settings if key not in keys]:
        raise MarkdownError(fences[0], texts[0])
    return settings, [block for block in blocks if block is not fences[0]]


def _read_step(section: Blocks, default: Scenario, scenario_named: Callable[[str, SyntaxTreeNode], Scenario]) -> Step:
    settings, (heading, *blocks) = _split_settings(section, STEP_KEYS)
    scenario = scenario_named(str(settings["scenario"]), heading) if "scenario" in settings else default
    try:
        has_picture, axis = _read_display(settings)
        model = variant_model(scenario, str(settings.get("variant", scenario.baseline)))
        view = _read_view(settings, model)
        slider = _read_slider(settings, view, scenario) if "slider" in settings else None
        claims = [claim for text in _texts(settings.get("expect", [])) for claim in parse_claims(text)]
        for claim in claims:
            for one in (model, variant_model(scenario, claim.of or model.variant)):
                read_metric(f"{claim.source or ''}.{claim.metric}", [s.name for s in one.sources], one.consumers)
    except (DsimError, MistakeError, UnitError) as error:
        text = error.text if isinstance(error, MistakeError) else str(error)
        raise MarkdownError(next(filter(_is_settings, section), heading), text) from None
    questions = [block for block in blocks if block.tag in ("ul", "ol") and any(map(_checkbox, block.children))]
    step = Step(heading, view, claims, blocks, (), (), slider, scenario, has_picture, axis)
    if not questions:
        return step
    if len(questions) > 1:
        raise MarkdownError(questions[1], "a step has at most one list of answers; start another step with “## …”")
    index = blocks.index(questions[0])
    return replace(step, text=blocks[:index], answers=_read_answers(questions[0]), explanation=blocks[index + 1 :])


def _read_display(settings: Mapping[str, object]) -> tuple[bool, str]:
    """Return whether a step has a picture, and the kind of its latency axis."""
    if not isinstance(has_picture := settings.get("picture", True), bool):
        raise DsimError(f"picture: got {show(has_picture)}; must be true or false")
    if not has_picture and (unused := [key for key in settings if key not in KEYS_WITHOUT_PICTURE]):
        raise DsimError(f"{unused[0]}: has no effect with picture: false; remove one of the two")
    if (axis := settings.get("axis", LATENCY_AXES[0])) not in LATENCY_AXES:
        raise DsimError(f"axis: got {show(axis)}; must be {' or '.join(LATENCY_AXES)}")
    return has_picture, str(axis)


def variant_model(scenario: Scenario, variant: str) -> Model:
    if variant not in scenario.variants:
        raise DsimError(unknown("variant", variant, scenario.variants))
    return scenario.resolve(variant)


def _texts(value: Any) -> list[str]:
    return [str(item) for item in (value if isinstance(value, list) else [value])]


def _read_view(settings: Mapping[str, Any], model: Model) -> View:
    end_s = model.run.duration_s
    at_s = parse_duration(str(settings.get("at", "0s")))
    until_s = parse_duration(str(settings["until"])) if "until" in settings else end_s
    if not 0.0 <= at_s < until_s <= end_s:
        raise DsimError(f"at, until: got {at_s:g}s and {until_s:g}s; must be in this order, within 0s to {end_s:g}s")
    speed = settings.get("speed", (until_s - at_s) / WATCH_S)
    if isinstance(speed, bool) or not isinstance(speed, int | float) or not 0.0 < speed < 1e9:
        raise DsimError(f"speed: got {show(speed)}; must be the simulated seconds per second, such as 0.1")
    parts, opened = _part_names(model), _texts(settings.get("open", []))
    if wrong := [name for name in opened if name not in parts]:
        raise DsimError(f"open: {unknown('part', wrong[0], parts)}")
    if not isinstance(messages := settings.get("messages", False), bool) or (messages and not opened):
        raise DsimError(f"messages: got {show(messages)}; must be false, or true together with open")
    if (shown := settings.get("show", PICTURE_VIEWS[0])) not in PICTURE_VIEWS:
        raise DsimError(f"show: got {show(shown)}; must be {' or '.join(PICTURE_VIEWS)}")
    if shown == "machines" and opened:
        raise DsimError("open: has no effect with show: machines, which shows all instances; remove one of the two")
    return View(model.variant, at_s, until_s, speed, opened, messages, shown, _read_latency_classes(settings, model))


def _read_latency_classes(settings: Mapping[str, Any], model: Model) -> list[str]:
    names, known = _texts(settings.get("latency_of", [])), [source.name for source in model.sources]
    if wrong := [name for name in names if name not in known]:
        raise DsimError(f"latency_of: {unknown('traffic class', wrong[0], known)}")
    if len(names) > MAX_LATENCY_LINES:
        raise DsimError(f"latency_of: got {len(names)} traffic classes; must be at most {MAX_LATENCY_LINES}")
    return names


def _read_slider(settings: Mapping[str, Any], view: View, scenario: Scenario) -> Slider:
    given = settings["slider"]
    slider = given if isinstance(given, Mapping) else {}
    if wrong := [key for key in slider if key not in SLIDER_KEYS]:
        raise DsimError(f"slider: {unknown('key', wrong[0], SLIDER_KEYS)}")
    if not slider.get("label") or not isinstance(labels := slider.get("variants"), Mapping) or len(labels) < 2:
        example = "{label: Load, variants: {low: 5/s, high: 9/s}}"
        raise DsimError(f"slider: got {show(given)}; must have a label and two or more variants, such as {example}")
    positions = [
        (str(name if label is None else label), _read_view(settings, variant_model(scenario, str(name))))
        for name, label in labels.items()
    ]
    if view.variant not in map(str, labels):
        raise DsimError(f"slider: its variants must include {view.variant}, with which the step starts")
    if not isinstance(caption := slider.get("caption", ""), str):
        raise DsimError(f"slider: got the caption {show(caption)}; must be a text in quotes")
    return Slider(str(slider["label"]), caption, positions)


def _part_names(model: Model) -> list[str]:
    names = [service.name for service in model.services]
    groups = [shard_map.name for shard_map in shard_maps(model)]
    return [*names, *groups, *(source.name for source in model.sources)]


def _checkbox(item: SyntaxTreeNode) -> re.Match[str] | None:
    return CHECKBOX.match(plain_text(item))


def _read_answer(item: SyntaxTreeNode, *, is_right: bool) -> Answer:
    """Read an item of a list of answers. A quotation below its first paragraph is its reply."""
    quotes = [block for block in item.children[1:] if block.tag == "blockquote"]
    reply = [block for quote in quotes for block in quote.children]
    return Answer([block for block in item.children if block not in quotes], is_right, reply)


def _read_answers(question: SyntaxTreeNode) -> list[Answer]:
    answers = [
        _read_answer(item, is_right=bool(box[1].strip())) for item in question.children if (box := _checkbox(item))
    ]
    if len(answers) < max(len(question.children), 2) or not any(answer.is_right for answer in answers):
        raise MarkdownError(question, "write two or more answers, the right one as “- [x] …”, the others as “- [ ] …”")
    return answers
