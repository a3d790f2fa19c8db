"""Read a challenge: a scenario, the keys that may change, a goal, a budget, and the faults to withstand."""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, replace
from functools import cache, partial
from pathlib import Path
from typing import Any

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.units import UnitError, parse_duration
from sim.model.forms import MistakeError, show, unknown
from sim.model.reporting.claims import Claim
from sim.scenario.choices import AllowedChange, parse_allowed_change
from sim.scenario.loader import load_untrusted_text
from sim.scenario.yaml.files import read_scenario
from sim.scenario.yaml.reader import read_tree
from sim.scenario.yaml.tree import YamlMapping, locate_mark
from sim.search.challenges.course_folder import COURSE_FOLDER, exercise_files, exercise_name
from sim.search.challenges.lab_code import PROCESS, placeholder_process
from sim.search.disturbances import KINDS, Disturbance
from sim.search.objectives import read_metric, read_upper_bounds
from sim.search.system import LintedSystem

KEYS = ("title", "topic", "task", "goal", "budget", "may_change", "faults", "hints", "prediction", "scenario")
_ALL_KEYS = (*KEYS, "difficulty", "code", "search", "explanation")
_SEARCHED_AS = dict.fromkeys(("crash", "node_crash", "zone_outage"), "crash") | {"partition": "partition"}
DIFFICULTIES = ("easy", "medium", "hard")
FAULT_KEYS = ("kind", "target", "level", "for")
PREDICTION_KEYS = ("question", "metric", "explanation")
LEVEL_IS_OPTIONAL = frozenset({"stall", "crash", "hang", "node_crash", "zone_outage", "partition", "drain"})


@dataclass(frozen=True, slots=True)
class PredictionQuestion:
    """A question about the unchanged scenario, whose answer is the value of `metric`."""

    question: str
    metric: str
    explanation: str


@dataclass(frozen=True)
class ChallengeDefinition:
    """The contents of a challenge file."""

    name: str
    title: str
    topic: str
    task: str
    goal: tuple[Claim, ...]
    """The claims that must hold without faults, and under each fault."""
    budget: tuple[Claim, ...]
    """The claims about cost, which must hold without faults."""
    may_change: tuple[AllowedChange, ...]
    faults: tuple[Disturbance, ...]
    """The faults of the grading. One with an empty target strikes each possible target in turn."""
    hints: tuple[str, ...]
    prediction: PredictionQuestion | None
    scenario_text: str
    start: LintedSystem
    """The unchanged scenario."""
    difficulty: str = ""
    code: str = ""
    """The Python code to start from, if the challenge is a lab."""
    file_text: str = ""
    search_faults: tuple[str, ...] = ()
    """The kinds of fault with which a lab's grading searches for a counterexample."""
    explanation: str = ""
    """Why the intended solution works. A grade shows it once the challenge is solved."""


@cache
def catalog_files() -> dict[str, Path]:
    """Return the file of each challenge that comes with dsim by its name, in the order of their numbers."""
    return _files_in("challenges")


@cache
def bundled_files() -> dict[str, Path]:
    """Return the files of the catalog, followed by those of the labs."""
    return catalog_files() | _files_in("labs")


def _files_in(folder: str) -> dict[str, Path]:
    return {exercise_name(file): file for file in exercise_files(COURSE_FOLDER / folder)}


def read_challenge(given: str | Path) -> ChallengeDefinition:
    """Read a challenge of the catalog by its name, or a challenge file. Raises: DsimError."""
    name, path = (given, bundled_files()[given]) if given in bundled_files() else (Path(given).stem, Path(given))
    if not path.exists():
        advice = "give a name that dsim challenge lists, or the path of a challenge file"
        raise DsimError(f"{unknown('challenge', str(given), bundled_files())}; {advice}")
    return parse_challenge(read_scenario(path), str(path), str(name))


def parse_challenge(text: str, file: str, name: str) -> ChallengeDefinition:
    tree, problems = read_tree(text, file)
    if problems:
        raise ScenarioErrors([mark.message_prefix(file) + text for mark, text in problems])
    with placeholder_process() if "code" in tree else nullcontext():
        return replace(_ChallengeReader(tree, file).read_definition(name), file_text=text)


@dataclass(frozen=True)
class _ChallengeReader:
    tree: YamlMapping
    file: str

    def read_definition(self, name: str) -> ChallengeDefinition:
        if "goal" not in self.tree and ("services" in self.tree or "traffic" in self.tree):
            raise DsimError(f"{self.file}: is a scenario, not a challenge; name the challenge first, then the solution")
        for key in self.tree:
            self._parse_entry(key, partial(_check_key, _ALL_KEYS, key))
        text = self._parse_entry("scenario", _parse_text)
        above = "\n" * locate_mark(self.tree, ["scenario"]).line  # errors then have their line in the challenge file
        scenario = load_untrusted_text(above + text, self.file)
        start = LintedSystem(scenario, scenario.baseline, self.file)
        if start.model.run.warmup_auto:
            raise DsimError(f"{self.file}: run.warmup: got auto; must be a time, because the grading injects faults")
        code = self._parse_entry("code", partial(self._parse_code, start)) if "code" in self.tree else ""

        def parse_claims(value: Any) -> tuple[Claim, ...]:
            return tuple(read_upper_bounds(_parse_text(value), start.model))

        definition = ChallengeDefinition(
            name,
            self._parse_entry("title", _parse_text),
            self._parse_entry("topic", _parse_text) if "topic" in self.tree else "",
            self._parse_entry("task", _parse_text),
            self._parse_entry("goal", parse_claims),
            self._parse_entry("budget", parse_claims) if "budget" in self.tree else (),
            tuple(
                self._parse_list(
                    "may_change", lambda value: parse_allowed_change(_parse_text(value)), required=not code
                )
            ),
            tuple(self._parse_list("faults", lambda value: _parse_fault(value, start))),
            tuple(self._parse_list("hints", _parse_text)),
            self._parse_entry("prediction", lambda v: _parse_prediction(v, start))
            if "prediction" in self.tree
            else None,
            text,
            start,
            self._parse_entry("difficulty", _parse_difficulty) if "difficulty" in self.tree else "",
            code,
            explanation=self._parse_entry("explanation", _parse_text) if "explanation" in self.tree else "",
        )
        return replace(definition, search_faults=self._parse_entry("search", partial(_parse_search, definition)))

    def _parse_code(self, start: LintedSystem, value: Any) -> str:
        for key in ("may_change", "prediction"):
            if key in self.tree:
                raise MistakeError(f"makes this a lab, which cannot have {key}; remove one of the two")
        if not any(start.value_in_file(f"services.{name}.process") == PROCESS for name in start.form.services):
            raise MistakeError(f"no service runs it; write process: {PROCESS} in a service of the scenario")
        return _parse_text(value)

    def _parse_entry[T](self, key: str, parse: Callable[[Any], T], index: int | None = None) -> T:
        """Parse a top-level entry or one of its items, and add its line to any error. Raises: DsimError."""
        value = self.tree.get(key) if index is None else self.tree[key][index]
        try:
            return parse(value)
        except (MistakeError, DsimError, UnitError) as error:
            text = error.text if isinstance(error, MistakeError) else str(error).removeprefix("claim: ")
            line = locate_mark(self.tree, [key] if index is None else [key, index]).line
            raise DsimError(f"{self.file}:{line}: {key}: {text}") from None

    def _parse_list[T](self, key: str, parse: Callable[[Any], T], *, required: bool = False) -> Iterator[T]:
        if required or key in self.tree:
            for index in range(self._parse_entry(key, _list_length)):
                yield self._parse_entry(key, parse, index)


def _check_key(known: Sequence[str], key: str, value: Any) -> None:
    if key not in known:
        raise MistakeError(unknown("key", key, known))


def _list_length(value: Any) -> int:
    if not isinstance(value, list) or not value:
        raise MistakeError(f"got {show(value)}; must be a list with at least one entry")
    return len(value)


def _parse_text(value: Any, key: str = "") -> str:
    if not isinstance(value, str) or not value.strip():
        problem = "is missing" if value is None else f"got {show(value)}"
        raise MistakeError(f"{f'{key}: ' if key else ''}{problem}; must be a text")
    return value


def _parse_difficulty(value: Any) -> str:
    if value not in DIFFICULTIES:
        raise MistakeError(f"got {show(value)}; must be one of {', '.join(DIFFICULTIES)}")
    return str(value)


def _parse_search(lab: ChallengeDefinition, value: Any) -> tuple[str, ...]:
    if value is None:
        return tuple(sorted({_SEARCHED_AS[fault.kind] for fault in lab.faults if fault.kind in _SEARCHED_AS}))
    if not lab.code:
        raise MistakeError("applies only to a lab, which has code; remove it")
    from sim.search.counterexamples.search import read_kinds

    try:
        return tuple(read_kinds(value))
    except DsimError as error:
        raise MistakeError(str(error).removeprefix("faults: ")) from None


def _parse_mapping(value: Any, keys: Sequence[str]) -> Mapping[str, Any]:
    if not isinstance(value, Mapping):
        raise MistakeError(f"got {show(value)}; must be a mapping with the keys {', '.join(keys)}")
    for key, item in value.items():
        _check_key(keys, key, item)
    return value


def _parse_fault(value: Any, start: LintedSystem) -> Disturbance:
    fields = _parse_mapping(value, FAULT_KEYS)
    kind, target = _parse_text(fields.get("kind"), "kind"), fields.get("target", "")
    if kind not in KINDS:
        raise MistakeError(unknown("kind", kind, KINDS))
    targets = list(KINDS[kind].targets(start))
    if not targets:
        zones = "; spread its nodes over zones, e.g. nodes: {host: {count: 3, zones: [a, b, c]}}"
        advice = zones if kind == "partition" else ""
        raise MistakeError(f"the scenario has nothing that a fault of the kind {kind} can strike{advice}")
    if target != "" and target not in targets:
        raise MistakeError(unknown("target", str(target), targets) if any(targets) else f"a {kind} has no target")
    level = fields.get("level", 1 if kind in LEVEL_IS_OPTIONAL else None)
    lowest = 0.001 if kind == "packet_loss" else 1
    if isinstance(level, bool) or not isinstance(level, int | float) or not lowest <= level <= 1000:
        raise MistakeError(f"level: got {show(level)}; a {kind} needs a number from {lowest:g} to 1,000")
    for_s = parse_duration(str(fields["for"])) if "for" in fields else math.inf
    if not for_s > 0.0 or (math.isinf(for_s) and math.isfinite(KINDS[kind].longest_s)):
        raise MistakeError(f"for: a {kind} needs a duration above 0s, such as for: 10s")
    return Disturbance(kind, target, for_s, float(level))


def _parse_prediction(value: Any, start: LintedSystem) -> PredictionQuestion:
    fields = _parse_mapping(value, PREDICTION_KEYS)
    question = PredictionQuestion(*(_parse_text(fields.get(key), key) for key in PREDICTION_KEYS))
    read_metric(question.metric, [source.name for source in start.model.sources])
    return question
