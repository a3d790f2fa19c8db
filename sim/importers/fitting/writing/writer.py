"""Write what is known of a system as a scenario, with the origin of each value and the unknowns."""

from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass
from itertools import islice
from pathlib import Path as FilePath
from typing import Any

from sim.core.errors import DsimError, ScenarioErrors
from sim.importers.fitting.writing.yaml_text import (
    CommentedValue,
    Path,
    count_with_noun,
    format_yaml,
    make_printable,
    without_own_comment,
)
from sim.importers.known import Basis, Fact, SystemFacts, SystemPart, UncertainRange
from sim.scenario import Scenario, load_text
from sim.scenario.yaml.files import MAX_FILE_BYTES

FIRST = ("scenario", "run", "recorded")
LAST = ("stores", "services", "traffic", "variants", "play")
"""The sections that end the scenario file, in order. Sections that are neither here nor in `FIRST` are written before
them."""
UNLABELLED = ("run", "recorded", "play")
"""The scenario sections that describe the experiment and not the system, and so get no entry in `origins`."""


@dataclass(frozen=True)
class ServiceSummaryRow:
    """A row in the table of services."""

    name: str
    instances: int
    per_s: float
    limit: str
    calls: tuple[str, ...]
    guessed_calls: tuple[str, ...] = ()
    """The callees among `calls` that neither measurements nor a configuration show."""
    consumes: str = ""
    """The broker from which the service takes jobs."""
    is_guessed_consumer: bool = False


@dataclass(frozen=True)
class WrittenScenario:
    text: str
    scenario: Scenario
    lines: dict[Path, int]
    """The line number of each key that has its own line."""


class ScenarioWriter:
    """Builds the document of a scenario.

    Args:
        settings: the values that come from manifests, by path. One that the scenario cannot have is left out, and
            `warnings` says why.
    """

    def __init__(self, name: str, system: SystemFacts, settings: Mapping[Path, Fact]) -> None:
        self.system, self.settings, self.warnings = system, dict(settings), list[str]()
        tree: dict[str, Any] = {"scenario": name}
        if any(path[0] == "variants" for path in system.sections):
            tree["variants"] = CommentedValue({"as_it_is": {}}, is_block=True)
        if any(path[0] == "stores" for path in system.sections):
            tree["stores"] = CommentedValue({}, is_block=True)
        for path, fact in system.sections.items():
            parent = tree
            for key in path[:-1]:
                parent = without_own_comment(parent.setdefault(key, {}))
            parent[path[-1]] = _annotate_fact(fact)
        tree["services"] = CommentedValue(
            {name: self._service_section(part) for name, part in system.parts.items()}, is_block=True
        )
        tree["traffic"] = CommentedValue(
            {name: _annotate_fact(fact) for name, fact in system.traffic.items()}, is_block=True
        )
        order = [*FIRST, *(key for key in tree if key not in FIRST + LAST), *LAST]
        self.tree = {key: tree[key] for key in order if key in tree}

    def _service_section(self, part: SystemPart) -> CommentedValue:
        keys = {key: _annotate_fact(part.keys[key]) for key in sorted(part.keys, key=_key_order)}
        calls = {
            callee: {key: _annotate_fact(fact) for key, fact in policy.items()} for callee, policy in part.calls.items()
        }
        if calls := {callee: policy for callee, policy in calls.items() if policy}:
            keys["calls"] = CommentedValue(calls, is_block=True)
        endpoints = {
            name: CommentedValue(handler.steps, handler.comment, handler.is_block, handler.basis)
            for name, handler in part.handlers.items()
        }
        keys |= (
            {"steps": endpoints["main"]}
            if list(endpoints) == ["main"]
            else {"endpoints": CommentedValue(endpoints, "", True)}
        )
        source, remarks = "; ".join(filter(None, (part.origin, *part.remarks))), list[str]()
        if part.observed and (part.observed.has_limit or "concurrency" not in part.keys):
            remarks.append(f"limit: {part.observed.limit}")
        basis = max(handler.basis for handler in part.handlers.values())
        return CommentedValue(
            keys, "; ".join(filter(None, (source, *remarks))), True, basis, source if part.origin else ""
        )

    def write(self, above: list[str], file: str, folder: FilePath | None) -> WrittenScenario:
        """Return the scenario's text, headed by the comment lines `above`, and the loaded scenario. Raises:
        ScenarioErrors."""
        while True:
            text, lines = format_yaml(self.tree | self._unknowns_and_origins(), above)
            self._check_scenario_size(text)
            try:
                return WrittenScenario(text, load_text(text, file, folder=folder, tries_play=not self.settings), lines)
            except ScenarioErrors as errors:
                blamed = {
                    path: message
                    for message in errors.messages
                    for path in islice(self._settings_suspected_of_error(message), 1)
                }
                if not blamed:
                    raise
                for path, message in blamed.items():
                    self._drop_value(path, message.split(": ", 2)[-1].partition("; ")[0])

    def _check_scenario_size(self, text: str) -> None:
        if len(text) > MAX_FILE_BYTES:
            raise DsimError(
                f"the scenario of these {len(self.system.parts):,} services would have {len(text):,} characters; must "
                f"be at most {MAX_FILE_BYTES:,}; give one namespace or application at a time"
            )

    def _unknowns_and_origins(self) -> dict[str, CommentedValue]:
        unknowns = dict(self.system.unknowns)
        for name, part in self.system.parts.items():
            unknowns |= {("services", name, key): unknown for key, unknown in part.unknowns.items()}
        ranges = {
            _dotted_key(path): CommentedValue(_explicitly_set_fields(unknown), is_line=True)
            for path, unknown in unknowns.items()
        }
        sections = (
            origin
            for key, value in self.tree.items()
            if key not in UNLABELLED
            for origin in _value_origins(value, (key,))
        )
        found = {
            "unknowns": CommentedValue(
                ranges, "values that the data does not determine; delete a line once known", is_block=True
            )
        }
        return (found if ranges else {}) | {
            "origins": CommentedValue(dict(sections), "how each value is known", is_block=True)
        }

    def _settings_suspected_of_error(self, message: str) -> Iterator[Path]:
        """Yield the settings that an error of the scenario may be about, the nearest first."""
        location = next((word for word in message.split(": ") if word.split(".")[0] in self.tree), "")
        for path in self.settings:
            if f"{location}.".startswith(f"{_dotted_key(path)}.") or location.startswith(f"{_dotted_key(path)}["):
                yield path
        yield from (path for path in reversed(self.settings) if _dotted_key(path[:-1]) == location)

    def _drop_value(self, path: Path, reason: str) -> None:
        setting = f"{path[-1]} of {path[1]}" if len(path) > 2 else path[-1]
        self.warnings.append(f"Left out: {setting} ({self.settings.pop(path).why}): {reason}.")
        parent = self.tree
        for key in path[:-1]:
            parent = without_own_comment(parent[str(key)])
        del parent[str(path[-1])]

    def service_summary_row(self, part: SystemPart) -> ServiceSummaryRow:
        """Return a service's row, with the configured limits where none was observed."""
        cores, serving, scaler = (
            self.settings.get(("services", part.name, key)) for key in ("cores", "concurrency", "autoscale")
        )
        limits = (
            [f"{cores.value['limit']} CPU"]
            if cores and isinstance(cores.value, dict) and "limit" in cores.value
            else []
        )
        if serving and isinstance(serving.value, dict):
            mark = "?" if serving.basis < Basis.CONFIGURED else ""
            limits.append(count_with_noun(serving.value["threads"]["workers"], "thread") + mark)
        limit, pools = ", ".join([*limits, *(["autoscaled"] if scaler else [])]), dict[str, str]()
        callees = [callee for callee in part.calls if "." not in callee]
        if observed := part.observed:
            limit, pools = observed.limit if observed.has_limit else limit or observed.limit, observed.pools
            callees = list(observed.slowest_s)
        calls = tuple(f"{callee} ({pools[callee]})" if callee in pools else callee for callee in callees)
        return ServiceSummaryRow(part.name, part.instance_count, part.per_s, limit, calls)


def _annotate_fact(fact: Fact) -> CommentedValue:
    return CommentedValue(fact.value, fact.why, fact.is_block, fact.basis)


def _key_order(key: str) -> int:
    return {"profile": -2, "instances": -1, "consume": 1}.get(key, 0)


def _dotted_key(path: Path) -> str:
    return ".".join(map(str, path))


def _explicitly_set_fields(unknown: UncertainRange) -> dict[str, Any]:
    return {key: value for key, value in asdict(unknown).items() if value is not None}


def _value_origins(value: Any, path: Path, inherited: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the `origins` entry (measured, configured, assumed and so on) of each value for which it differs from that
    of the parent mapping."""
    if isinstance(value, CommentedValue) and value.basis is not None:
        if value.source:
            yield (
                _dotted_key(path),
                CommentedValue({"basis": value.basis.label, "source": make_printable(value.source)}, is_line=True),
            )
        elif value.basis.label != inherited:
            yield _dotted_key(path), value.basis.label
        inherited = value.basis.label
    for key, item in without_own_comment(value).items() if isinstance(without_own_comment(value), dict) else ():
        yield from _value_origins(item, (*path, key), inherited)
