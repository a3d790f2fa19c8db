"""What `dsim fit` is given, sorted by what is in it: traces, and what all else knows."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from sim.core.errors import DsimError
from sim.core.words import first_few
from sim.importers.fitting.names import routes
from sim.importers.known import SystemFacts
from sim.importers.loadtests.reading import NEEDED as LOAD_TESTS
from sim.importers.loadtests.reading import distinct, format_of, read_load_test
from sim.importers.loadtests.stage import Stage
from sim.importers.manifests.compose import read_compose
from sim.importers.manifests.compose_files import is_compose
from sim.importers.manifests.documents import Map, decoded, documents, label_of, text_of
from sim.importers.manifests.kubernetes.objects import is_object, tool_needed
from sim.importers.manifests.kubernetes.reader import read_kubernetes
from sim.importers.manifests.nginx_syntax import is_nginx_file
from sim.importers.monitoring.reading import Monitoring
from sim.importers.monitoring.server import ADDRESS
from sim.importers.telemetry.documents import NAMED, STANDARD_INPUT, first_bytes, standard_input
from sim.importers.telemetry.protobuf import is_protobuf

NEEDED = "must be traces, Compose files, manifests of Kubernetes, metrics of Prometheus, access logs, or load tests"
HEAD = 1 << 16
"""Bytes by which a file's kind is told."""
IN_FOLDERS = re.compile(r"\.(ya?ml|prom|metrics|txt|log|csv|tsv|jtl|pb|binpb|proto)(\.|$)", re.IGNORECASE)
"""Read in folders, beside those that are named like traces."""
_YAML = re.compile(r"^[ \"']*(apiVersion|kind|services|version|include|image|build)[\"']? *:", re.MULTILINE)
_JSON = re.compile(
    r'\s*\{(?:\s*"(?:apiVersion|kind|metadata|spec|items|services|networks)"\s*:|\s*"name"\s*:\s*"[^"]*",\s*"(?:services|networks)")'
)
_TABLE = re.compile(r"\.(csv|tsv|jtl)(\.|$)", re.IGNORECASE)
_PLAIN_COMPOSE = re.compile(r"(docker-)?compose\.ya?ml")


@dataclass
class Sources:
    traces: list[Path] = field(default_factory=list)
    known: list[SystemFacts] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    merged: set[str] = field(default_factory=set)
    """Services of metrics that are part of others by now."""
    stages: list[Stage] = field(default_factory=list)
    """The stages of all load tests. Their notes are not in `notes`."""


def read_sources(
    places: Iterable[str | Path], since_s: float | None = None, same: Mapping[str, str] | None = None
) -> Sources:
    """What is of no other kind is taken for traces. `since_s`: of how long a server is asked. Raises: DsimError."""
    sorting = _Sorting(Monitoring(since_s, same))
    for place in dict.fromkeys(places):
        sorting.add(place)
    return sorting.sources()


def is_load_test(file: Path) -> bool:
    """Tell whether a file is the result of a load test. Raises: DsimError."""
    is_regular = file.is_file() or str(file) == STANDARD_INPUT  # looking into a pipe would consume it
    return is_regular and file.suffix.lower() not in (".yaml", ".yml") and format_of(file) is not None


def files_in(folder: Path) -> list[Path]:
    """Return the files below a folder that may be sources, judged by their names."""
    inside = [file for file in folder.rglob("*") if file.is_file() and not _is_hidden(file.relative_to(folder))]
    return sorted(file for file in inside if NAMED.search(file.name) or IN_FOLDERS.search(file.name))


def read_objects(places: Iterable[str | Path]) -> list[Map]:
    """Only the manifests of Kubernetes. Raises: DsimError."""
    sorting = _Sorting(Monitoring(None))
    for place in dict.fromkeys(places):
        sorting.add(place)
    return sorting.objects


def is_scenario(place: Path) -> bool:
    """Might it be one? Its mistakes are for its own reader to tell."""
    if place.is_dir():
        return False
    head = decoded(first_bytes(place, HEAD))
    if re.search(r"(?:^|[{,]\s*)[\"']?(scenario|traffic|variants)[\"']?\s*:", head, re.MULTILINE):
        return True
    return place.suffix.lower() in (".yaml", ".yml") and not re.search(r"\b(image|build|apiVersion)[\"']? *:", head)


class _Sorting:
    def __init__(self, monitoring: Monitoring) -> None:
        self.monitoring = monitoring
        self.traces: list[Path] = []
        self.compose: list[tuple[Path, Map]] = []
        self.nginx: list[Path] = []
        """Configurations of nginx that were named; they belong to a service of the Compose files."""
        self.objects: list[Map] = []
        """Of Kubernetes."""
        self.load_tests: list[list[Stage]] = []
        self.unbuilt: list[str] = []
        """What to run for the kustomizations and charts in folders."""
        self.left_out: list[str] = []
        """Files of folders, each with the reason."""

    def add(self, place: str | Path) -> None:
        if ADDRESS.match(str(place)):
            return self.monitoring.ask(str(place))
        path = Path(place)
        if not path.is_dir():
            if str(path) != STANDARD_INPUT and not path.exists():
                shown = str(place).rpartition("@")[2] if ":" in str(place) else place  # an address, with a password
                raise DsimError(
                    f"{shown}: there is no such file or folder; give files, a folder, -, or http://HOST:9090"
                )
            return self._file(path, is_named=True)
        inside = [file for file in path.rglob("*") if file.is_file() and not _is_hidden(file.relative_to(path))]
        named = [file for file in inside if NAMED.search(file.name) or IN_FOLDERS.search(file.name)]
        if not named:
            has = f"{len(inside)} other files, such as {min(inside).name}" if inside else "no files"
            raise DsimError(
                f"{path}: has {has}; must have files named .json, .jsonl, .yaml, .prom, .log, .csv or .pb, "
                "also .gz or .zst"
            )
        before = len(self.compose)
        charts = {file.parent for file in named if file.name == "Chart.yaml"}
        named = [file for file in named if file.name == "Chart.yaml" or charts.isdisjoint(file.parents)]
        for file in sorted(named, key=lambda file: (file.parent, not _PLAIN_COMPOSE.fullmatch(file.name), file.name)):
            try:
                self._file(file, is_named=False)
            except DsimError as error:
                self.left_out.append(str(error))
        return self._as_compose_chooses(path, before)

    def _as_compose_chooses(self, folder: Path, first: int) -> None:
        """Of a folder with a `compose.yaml`, that and its override. Others may be its parts, or for other purposes."""
        found = self.compose[first:]
        usual = [
            of
            for of in found
            if of[0].parent == folder and _PLAIN_COMPOSE.fullmatch(of[0].name.replace(".override", ""))
        ]
        if usual:
            self.compose[first:] = usual
            others = [of[0] for of in found if of not in usual and "compose" in of[0].name]
            self.left_out += [f"{label_of(file)}: is only read if you name it" for file in others]

    def _file(self, file: Path, *, is_named: bool) -> None:
        if is_protobuf(first_bytes(file, 4096)):
            return self.traces.append(file)
        if is_load_test(file):
            return self.load_tests.append(read_load_test(file))
        head = decoded(first_bytes(file, HEAD))
        if is_named and is_nginx_file(file, head):
            return self.nginx.append(file)
        if self.monitoring.takes(file, head):
            return None
        if is_named and _TABLE.search(file.name):
            raise DsimError(f"{file}: has no columns that dsim knows; {LOAD_TESTS}")
        is_json = head.lstrip()[:1] in ("{", "[") and not head.lstrip().startswith("{{")
        if _JSON.match(head) if is_json else _YAML.search(head) or file.suffix.lower() in (".yaml", ".yml"):
            self._manifests(file, is_named=is_named)
        elif is_named or NAMED.search(file.name):
            self.traces.append(file)
        else:
            raise DsimError(f"{file}: is of no kind that dsim reads")
        return None

    def _manifests(self, file: Path, *, is_named: bool) -> None:
        text = decoded(standard_input().read()) if str(file) == STANDARD_INPUT else text_of(file)
        found = documents(text, label_of(file))
        if needed := next(filter(None, (tool_needed(of, label_of(file.parent)) for of in found)), ""):
            if is_named:
                raise DsimError(f"{file}: {needed}")
            return self.unbuilt.append(f"{label_of(file)}: {needed}")
        objects = [document for document in found if is_object(document)]
        compose = [(file, document) for document in found if not is_object(document) and is_compose(document)]
        self.compose += compose
        self.objects += objects
        if not compose and not objects:
            is_ours = any("traffic" in document and "services" in document for document in found)
            what = "is a scenario already" if is_ours else "is no manifest" if found else "is empty"
            raise DsimError(f"{file}: {what}; {NEEDED}")
        return None

    def _cluster(self, *, is_alone: bool) -> list[SystemFacts]:
        """Beside other sources, manifests in which nothing runs are left out."""
        try:
            found = [read_kubernetes(self.objects)] if self.objects else []
        except DsimError as error:
            if is_alone:
                raise DsimError("; ".join(first_few(self.unbuilt or [*self.left_out[:2], str(error)], 3))) from None
            found = []
            self.left_out.append(str(error))
        if found:
            found[0].warnings += [f"{text}. The files were read as they are." for text in self.unbuilt[:2]]
        elif self.unbuilt and is_alone:
            raise DsimError("; ".join(first_few(self.unbuilt, 3)))
        else:
            self.left_out += self.unbuilt
        return found

    def sources(self) -> Sources:
        if self.nginx and not self.compose:
            raise DsimError(f"{self.nginx[0]}: is an nginx configuration; also give the Compose file with its services")
        known = [read_compose(self.compose, self.nginx)] if self.compose else []
        stages = distinct(self.load_tests)
        known = [*self._cluster(is_alone=not (known or self.traces or stages or self.monitoring.has_read)), *known]
        configured = [part for manifests in known for part in manifests.parts.values()]
        known += self.monitoring.known(routes, self.left_out, bool(known or self.traces), configured)
        told = first_few([text.replace(f"; {NEEDED}", "") for text in self.left_out], 3)
        if not any(of.parts or not of.busy_cores for of in known) and not self.traces and not stages:
            needed = f"; {NEEDED}" * (not self.monitoring.has_read)
            raise DsimError(f"{'; '.join(told) or 'got no files'}{needed}")
        notes = [f"Left out: {'; '.join(told)}."] * bool(told)
        return Sources(list(dict.fromkeys(self.traces)), known, notes, self.monitoring.merged, stages)


def _is_hidden(file: Path) -> bool:
    return any(name.startswith(".") or name == "node_modules" for name in file.parts)
