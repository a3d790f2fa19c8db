"""Classify the inputs of `dsim fit` by their content, and read all but the traces."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from sim.core.confinement import check_readable, refuse_if_confined
from sim.core.encodings import decode_text
from sim.core.errors import DsimError
from sim.core.words import truncate_names
from sim.importers.fitting.inputs.corrections import SAVED_HEADER, SECTION, Correction, parse_corrections
from sim.importers.fitting.writing.names import group_paths_into_routes
from sim.importers.formats import (
    DEPLOYMENT,
    InputFormat,
    UnrecognizedFileError,
    all_inputs,
    formats_of,
    unsupported_reason,
)
from sim.importers.input_limits import check_service_count
from sim.importers.known import SystemFacts
from sim.importers.loadtests.reading import NEEDED as LOAD_TESTS
from sim.importers.loadtests.reading import detect_load_test_format, distinct_stages, read_load_test
from sim.importers.loadtests.stage import Stage
from sim.importers.manifests.cloud.lone_proxy import read_lone_proxy
from sim.importers.manifests.compose.reader import read_compose
from sim.importers.manifests.kubernetes.objects import is_object, tool_needed
from sim.importers.manifests.kubernetes.reader import read_kubernetes
from sim.importers.manifests.proxies.haproxy import is_haproxy_file
from sim.importers.manifests.roles.guessed_limits import discard_guessed_limits
from sim.importers.manifests.roles.limit_files import is_limit_file
from sim.importers.manifests.syntax.compose_files import is_compose, referenced_files
from sim.importers.manifests.syntax.documents import (
    ManifestMap,
    file_label,
    parse_documents,
    read_manifest_text,
)
from sim.importers.manifests.syntax.nginx_syntax import is_nginx_file
from sim.importers.manifests.syntax.unknown_numbers import unknown_setting_warnings
from sim.importers.monitoring.reading import MonitoringReader
from sim.importers.monitoring.server import ADDRESS, check_single_token_recipient
from sim.importers.plausibility import fact_doubts
from sim.importers.telemetry.documents import STANDARD_INPUT, TRACE_FILE_NAME, first_bytes
from sim.importers.telemetry.protobuf import is_protobuf
from sim.importers.telemetry.reading import NoSpansError, read_spans
from sim.scenario.gallery import bundled_or_given

NEEDED = f"must be {all_inputs()}"
HEAD_BYTES = 1 << 16
"""Number of leading bytes from which a file's kind is detected."""
IN_FOLDERS = re.compile(r"\.(ya?ml|prom|metrics|txt|log|csv|tsv|jtl|pb|binpb|proto|tf)(\.|$)|^Procfile$", re.IGNORECASE)
"""File names that are read in folders, in addition to those named like traces."""
_YAML = re.compile(r"^[ \"']*(apiVersion|kind|services|version|include|image|build)[\"']? *:", re.MULTILINE)
_JSON = re.compile(
    r'\s*\{(?:\s*"(?:apiVersion|kind|metadata|spec|items|services|networks)"\s*:|\s*"name"\s*:\s*"[^"]*",\s*"(?:services|networks)")'
)
_JSON_LINE = re.compile(r'\A[\s\[]*\{\s*"|^\{"', re.MULTILINE)
_SPAN_KEY = re.compile(r'"(trace_?id|resource_?spans|spans)\\?"\s*:', re.IGNORECASE)
_NGINX_BLOCK = re.compile(r"^[ \t]*(server|http|upstream \S+)\s*\{", re.MULTILINE)
_DOCUMENTS_AND_CODE = (".tf", ".rst", ".html", ".py", ".js", ".ts", ".go", ".java", ".rb", ".sh", ".toml", ".lock")
_TABLE = re.compile(r"\.(csv|tsv|jtl)(\.|$)", re.IGNORECASE)
_PROXY_FILES = ("nginx.conf", "haproxy.cfg")
_PLAIN_COMPOSE = re.compile(r"(docker-)?compose\.ya?ml")


@dataclass
class Sources:
    """The inputs of `dsim fit`: trace files, facts from manifests, metrics and logs, and load-test stages."""

    traces: list[Path] = field(default_factory=list)
    known: list[SystemFacts] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    merged: set[str] = field(default_factory=set)
    """Names of services in the metrics that were merged into others."""
    stages: list[Stage] = field(default_factory=list)
    """The stages of all load tests. Each stage carries its own notes, which are not repeated in `notes`."""
    corrections: list[Correction] = field(default_factory=list)


def read_sources(
    locations: Iterable[str | Path],
    since_s: float | None = None,
    same: Mapping[str, str] | None = None,
    log_format: str | None = None,
) -> Sources:
    """Read files, folders and Prometheus addresses. Files of no other kind are treated as traces.

    `since_s` is the time range to query from a server. Raises: DsimError.
    """
    sorting = _SourceClassifier(MonitoringReader(since_s, same, log_format))
    locations = list(dict.fromkeys(locations))
    sorting.has_several_files = len(locations) > 1
    check_single_token_recipient(str(location) for location in locations if ADDRESS.match(str(location)))
    for location in locations:
        try:
            sorting.add_location(location)
        except UnrecognizedFileError as error:
            if len(locations) == 1 and log_format is None:
                raise
            sorting.left_out.append(str(error))
    sorting.monitoring.check_log_format()
    return sorting.build_sources()


def is_load_test(file: Path) -> bool:
    """Return whether a file is the result of a load test. Raises: DsimError."""
    is_regular = file.is_file() or str(file) == STANDARD_INPUT  # looking into a pipe would consume it
    return (
        is_regular
        and file.suffix.lower() not in (".yaml", ".yml", *_DOCUMENTS_AND_CODE)
        and not re.search(r"^README|tfplan$", file.name)
        and detect_load_test_format(file) is not None
    )


def is_unrelated(location: str | Path) -> bool:
    """Return whether a file is in none of the formats of `dsim fit`. Raises: DsimError."""
    sorting = _SourceClassifier(MonitoringReader(None))
    sorting.has_several_files = True
    try:
        if Path(location).is_file() and not is_load_test(Path(location)):
            sorting.add_location(location)
    except UnrecognizedFileError:
        return True
    return False


def source_files_in_folder(folder: Path) -> list[Path]:
    """Return the files below a folder that may be inputs of `dsim fit`, judged by their names."""
    inside = [file for file in folder.rglob("*") if file.is_file() and not _is_hidden(file.relative_to(folder))]
    return sorted(file for file in inside if TRACE_FILE_NAME.search(file.name) or IN_FOLDERS.search(file.name))


def read_kubernetes_objects(locations: Iterable[str | Path]) -> list[ManifestMap]:
    """Return only the Kubernetes objects among the inputs. Raises: DsimError."""
    sorting = _SourceClassifier(MonitoringReader(None))
    for location in dict.fromkeys(locations):
        sorting.add_location(location)
    return sorting.objects


def is_scenario(location: Path) -> bool:
    """Return whether a file may be a scenario. Validation is left to the scenario reader."""
    if location.is_dir():
        return False
    head = decode_text(first_bytes(location, HEAD_BYTES))
    if re.search(r"(?:^|[{,]\s*)[\"']?(scenario|traffic|variants)[\"']?\s*:", head, re.MULTILINE):
        return True
    return location.suffix.lower() in (".yaml", ".yml") and not re.search(r"\b(image|build|apiVersion)[\"']? *:", head)


class _SourceClassifier:
    def __init__(self, monitoring: MonitoringReader) -> None:
        self.monitoring, self.has_several_files = monitoring, False
        self.traces: list[Path] = []
        self.compose: list[tuple[Path, ManifestMap]] = []
        self.nginx: list[Path] = []
        """Configurations of nginx that were named; with Compose files, they belong to one of their services."""
        self.haproxy: list[Path] = []
        """Configurations of HAProxy that were named."""
        self.limit_files: list[Path] = []
        """Configurations of other programs that were named."""
        self.objects: list[ManifestMap] = []
        self.object_files: list[Path] = []
        """The Kubernetes objects."""
        self.deployments: dict[InputFormat, dict[Path, bool]] = {}
        """The files of other deployment formats, each with whether the user named it."""
        self.load_tests: list[list[Stage]] = []
        self.correction_files: list[ManifestMap] = []
        self.unbuilt: list[str] = []
        """Messages with the command to run for each kustomization or Helm chart found in a folder."""
        self.left_out: list[str] = []
        """The files in folders that were skipped, each with the reason."""

    def add_location(self, location: str | Path) -> None:
        if ADDRESS.match(str(location)):
            refuse_if_confined("a server's address")
            return self.monitoring.ask(str(location))
        check_readable(location)
        path = bundled_or_given(Path(location))
        if not path.is_dir():
            if str(path) != STANDARD_INPUT and not path.exists():
                shown = (
                    str(location).rpartition("@")[2] if ":" in str(location) else location
                )  # an address, with a password
                raise DsimError(
                    f"{shown}: there is no such file or folder; give files, a folder, -, or http://HOST:9090"
                )
            return self._add_file(path, is_named=True)
        inside = [file for file in path.rglob("*") if file.is_file() and not _is_hidden(file.relative_to(path))]
        named = [file for file in inside if TRACE_FILE_NAME.search(file.name) or IN_FOLDERS.search(file.name)]
        if not named and (proxies := sorted(file for file in inside if file.name in _PROXY_FILES)):
            return self._add_file(proxies[0], is_named=True)
        if not named:
            has = f"{len(inside)} other files, such as {min(inside).name}" if inside else "no files"
            raise UnrecognizedFileError(
                f"{path}: has {has}; must have files named .json, .jsonl, .yaml, .prom, .log, .csv or .pb, "
                "also .gz or .zst"
            )
        self.has_several_files |= len(named) > 1
        before = len(self.compose)
        charts = {file.parent for file in named if file.name == "Chart.yaml"}
        named = [file for file in named if file.name == "Chart.yaml" or charts.isdisjoint(file.parents)]
        for file in sorted(named, key=lambda file: (file.parent, not _PLAIN_COMPOSE.fullmatch(file.name), file.name)):
            try:
                self._add_file(file, is_named=False)
            except DsimError as error:
                self.left_out.append(str(error))
        return self._select_compose_files(path, before)

    def _select_compose_files(self, folder: Path, first: int) -> None:
        """Keep only `compose.yaml` and its override if a folder has them, as Compose does. Other files may be
        fragments."""
        found = self.compose[first:]
        usual = [
            entry
            for entry in found
            if entry[0].parent == folder and _PLAIN_COMPOSE.fullmatch(entry[0].name.replace(".override", ""))
        ]
        if usual:
            self.compose[first:] = usual
            others = [entry[0] for entry in found if entry not in usual and "compose" in entry[0].name]
            used = referenced_files(usual) if others else set()
            others = [file for file in others if file.resolve() not in used]
            self.left_out += [f"{file_label(file)}: is only read if you name it" for file in others]

    def _add_file(self, file: Path, *, is_named: bool) -> None:
        if file.suffix.lower() in _DOCUMENTS_AND_CODE or file.name.lower() in (
            "makefile",
            "justfile",
            "jenkinsfile",
        ):  # They may quote any format.
            raise _unrecognized(file, decode_text(first_bytes(file, HEAD_BYTES)))
        if file.name.endswith("tfplan"):
            raise _unrecognized(file, "")
        if is_protobuf(first_bytes(file, 4096)):
            return self.traces.append(file)
        if is_load_test(file):
            return self.load_tests.append(read_load_test(file))
        head = decode_text(first_bytes(file, HEAD_BYTES))
        if file.suffix.lower() == ".md":
            raise _unrecognized(file, "")
        for row in formats_of(DEPLOYMENT):
            if re.fullmatch(row.file_names, file.name) or (
                file.suffix not in (".yml", ".yaml") and row.function(row.detector)(head)
            ):
                return self.deployments.setdefault(row, {}).update({file: is_named})
        if is_named and is_nginx_file(file, head) and (not is_limit_file(file) or _NGINX_BLOCK.search(head)):
            return self.nginx.append(file)
        if is_named and is_haproxy_file(file, head):
            return self.haproxy.append(file)
        if is_limit_file(file) and not re.search(r"^(apiVersion|services):", head, re.MULTILINE):
            return self.limit_files.append(file) if is_named else None
        if self.monitoring.read_if_recognized(file, head):
            return None
        if unsupported_reason(file.name, head) and not re.search(
            r'^apiVersion:|\bimage"?:|"(traceI[dD]|trace_id|Segments)"', head, re.MULTILINE
        ):
            raise _unrecognized(file, head)
        if is_named and _TABLE.search(file.name):
            raise UnrecognizedFileError(f"{file}: has no columns that dsim knows; {LOAD_TESTS}")
        is_json = head.lstrip()[:1] in ("{", "[") and not head.lstrip().startswith("{{")
        if _JSON.match(head) if is_json else _YAML.search(head) or file.suffix.lower() in (".yaml", ".yml"):
            self._add_manifests(file, is_named=is_named)
        elif TRACE_FILE_NAME.search(file.name) or (is_named and (not head.strip() or _JSON_LINE.search(head))):
            if self.has_several_files and file.is_file():
                _require_spans(file, head)
            self.traces.append(file)
        else:
            raise _unrecognized(file, head)
        return None

    def _add_manifests(self, file: Path, *, is_named: bool) -> None:
        text = read_manifest_text(file)
        found = parse_documents(text, file_label(file))
        if needed := next(filter(None, (tool_needed(document, file_label(file.parent)) for document in found)), ""):
            if is_named:
                raise DsimError(f"{file}: {needed}")
            return self.unbuilt.append(f"{file_label(file)}: {needed}")
        if found and list(found[0]) == [SECTION]:
            is_for_other_scenario = text.startswith(SAVED_HEADER) and not is_named
            return None if is_for_other_scenario else self.correction_files.append(found[0])
        objects = [document for document in found if is_object(document)]
        compose = [(file, document) for document in found if not is_object(document) and is_compose(document)]
        self.compose += compose
        self.objects += objects
        self.object_files += [file] if objects else []
        if not compose and not objects:
            is_ours = any("traffic" in document and "services" in document for document in found)
            problem = "is a scenario already" if is_ours else "is not a manifest" if found else "is empty"
            raise UnrecognizedFileError(f"{file}: {problem}; {NEEDED}")
        return None

    def _kubernetes_facts(self, *, is_alone: bool) -> list[SystemFacts]:
        """Read the Kubernetes objects. If `dsim fit` has other inputs too, manifests without workloads are skipped."""
        try:
            found = [read_kubernetes(self.objects, self.object_files)] if self.objects else []
        except DsimError as error:
            if is_alone:
                raise DsimError(
                    "; ".join(truncate_names(self.unbuilt or [*self.left_out[:2], str(error)], 3))
                ) from None
            found = []
            self.left_out.append(str(error))
        if found:
            found[0].warnings += [f"{text}. The files were read as they are." for text in self.unbuilt[:2]]
        elif self.unbuilt and is_alone:
            raise DsimError("; ".join(truncate_names(self.unbuilt, 3)))
        else:
            self.left_out += self.unbuilt
        return found

    def _other_deployments(self) -> list[SystemFacts]:
        """Read the first format that has workloads. A project's further deployments describe the same services."""
        found: list[SystemFacts] = []
        for row in filter(self.deployments.__contains__, formats_of(DEPLOYMENT)):
            files = self.deployments[row]
            if found or self.compose or self.objects:
                self.left_out[:0] = [f"{file_label(file)}: is a second deployment; give it alone" for file in files]
                continue
            try:
                found.append(row.function(row.reader)(list(files)))
            except DsimError as error:
                if any(files.values()):
                    raise
                self.left_out.insert(0, str(error))
        return found

    def _lone_proxy(self) -> list[SystemFacts]:
        """Read the configuration of a proxy that no Compose file describes."""
        if self.compose:
            self.left_out += [f"{file}: is only read where the Compose file mounts it" for file in self.haproxy]
            return []
        if self.nginx and self.haproxy:
            advice = "give one of them, or the Compose file that connects them"
            raise DsimError(f"{self.nginx[0]} and {self.haproxy[0]}: configure two proxies; {advice}")
        given = {"nginx": self.nginx, "haproxy": self.haproxy}
        return [read_lone_proxy(product, files) for product, files in given.items() if files]

    def build_sources(self) -> Sources:
        if not self.compose and (self.objects or self.deployments or self.load_tests or self.monitoring.has_read):
            proxies = (*self.nginx, *self.haproxy)
            self.left_out += [f"{file}: is only read with a Compose file, or on its own" for file in proxies]
            self.left_out += [f"{file}: is only read with a Compose file" for file in self.limit_files]
            self.nginx, self.haproxy, self.limit_files = [], [], []
        if self.limit_files and not self.compose:
            raise DsimError(
                f"{self.limit_files[0]}: is a configuration file; also give the Compose file with its service"
            )
        names = {name for _, document in self.compose for name in document.map("services")}
        check_service_count(len(names), "Compose services", "give the files of one application")
        known = [read_compose(self.compose, self.nginx, self.limit_files)] if self.compose else []
        known += [*self._lone_proxy(), *self._other_deployments()]
        stages = distinct_stages(self.load_tests)
        known = [
            *self._kubernetes_facts(is_alone=not (known or self.traces or stages or self.monitoring.has_read)),
            *known,
        ]
        for manifests in known:
            manifests.warnings += unknown_setting_warnings(manifests.parts.values())
            if self.traces or stages or self.monitoring.has_read:
                manifests.notes += discard_guessed_limits(manifests.parts.values())
        configured = [part for manifests in known for part in manifests.parts.values()]
        known += self.monitoring.known(group_paths_into_routes, self.left_out, bool(known or self.traces), configured)
        for facts in known:
            facts.warnings += list(dict.fromkeys(fact_doubts(facts)))[:5]
        skipped = truncate_names([text.replace(f"; {NEEDED}", "") for text in self.left_out], 3)
        if not any(facts.parts or not facts.busy_cores for facts in known) and not self.traces and not stages:
            needed = "" if self.monitoring.has_read else f"; {NEEDED}"
            raise DsimError(f"{'; '.join(skipped) or 'got no files'}{needed}")
        notes = [f"Left out: {'; '.join(skipped)}."] if skipped else []
        corrections = [one for file in self.correction_files for one in parse_corrections(file[SECTION], file.where())]
        return Sources(list(dict.fromkeys(self.traces)), known, notes, self.monitoring.merged, stages, corrections)


def _require_spans(file: Path, head: str) -> None:
    """Try to parse a file unless it starts like a trace, so that an unrelated file cannot stop the fit.

    Raises: UnrecognizedFileError.
    """
    is_trace = _SPAN_KEY.search(head) and not re.search(r"^[ \t]*/[/*]", head, re.MULTILINE)
    if is_trace or ("\0" in head and TRACE_FILE_NAME.match(file.suffix)):
        return
    try:
        read_spans([file])
    except NoSpansError:
        raise UnrecognizedFileError(f"{file}: has no spans; {NEEDED}") from None
    except DsimError as error:
        raise UnrecognizedFileError(str(error).partition("; ")[0]) from None


def _unrecognized(file: Path, head: str) -> UnrecognizedFileError:
    reason = unsupported_reason(file.name, head) or "is not in a format that dsim reads"
    return UnrecognizedFileError(f"{file}: {reason}; {NEEDED}")


def _is_hidden(file: Path) -> bool:
    return any(name.startswith(".") or name == "node_modules" for name in file.parts)
