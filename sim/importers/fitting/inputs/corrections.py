"""Parse, apply and save the user's corrections of what `dsim fit` infers."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import yaml

from sim.core.errors import DsimError
from sim.importers.known import Basis, Fact, QueueConsumer, ServiceLink, SystemFacts, SystemPart
from sim.importers.manifests.syntax.documents import ManifestMap, file_label, parse_documents, read_manifest_text
from sim.model.forms.base import unknown
from sim.model.forms.scalar import to_inline_yaml

SECTION = "corrections"
EXAMPLES = {
    "entries": "entries: [web]",
    "calls": "calls: {web: [stock, db]}",
    "no_calls": "no_calls: {worker: [web]}",
    "workers": "workers: {mailer: queue-store}",
    "ignore": "ignore: [debug]",
    "same": "same: {cart-v2: cart}",
    "set": "set: {services.web.instances: 3}",
}
"""The keys of the section `corrections`, each with an example."""
FLAGS = {"entries": "--entry", "calls": "--call", "no_calls": "--no-call", "workers": "--worker", "ignore": "--ignore"}
FLAGS |= {"same": "--same", "set": "--set"}
SAVED_HEADER = "# Saved by dsim fit"
_HAS_TARGETS = ("calls", "no_calls", "workers", "same", "set")


@dataclass(frozen=True)
class Correction:
    """One correction. `key` is one of `EXAMPLES`, `target` is a callee or a broker, and `where` is its flag or line.
    For `set`, `service` is the scenario key and `target` its value in YAML."""

    key: str
    service: str
    target: str
    where: str
    is_saved: bool = False
    """Whether it comes from an earlier fit. If it no longer applies, that is a warning and not an error."""


def parse_corrections(section: Any, where: str = "") -> list[Correction]:
    """Parse the section `corrections` of a file, or the same data from flags or Python. Raises: DsimError."""
    if not isinstance(section, Mapping):
        raise DsimError(f"{where or SECTION}: must be a mapping; write e.g. {SECTION}: {{{EXAMPLES['entries']}}}")
    found = []
    for key, value in section.items():
        place = section.where(key) if isinstance(section, ManifestMap) else FLAGS.get(key, SECTION)
        if key not in EXAMPLES:
            raise DsimError(f"{place}: {unknown('key', str(key), EXAMPLES)}")
        pairs = _value_pairs(value) if key == "set" else _name_pairs(value)
        needs_target = key in ("calls", "no_calls", "same", "set")
        if pairs is None or any((needs_target and not to) or (to and key not in _HAS_TARGETS) for _, to in pairs):
            shape = "a mapping of services to names" if key in _HAS_TARGETS else "a list of services"
            shape = "a mapping of scenario keys to values" if key == "set" else shape
            raise DsimError(f"{place}: {key} must be {shape}; write e.g. {EXAMPLES[key]}")
        found += [Correction(key, service, target, place) for service, target in pairs]
    return found


def _value_pairs(values: Any) -> list[tuple[str, str]] | None:
    if not isinstance(values, Mapping):
        return None
    return [(str(key), value if isinstance(value, str) else _yaml_text(value)) for key, value in values.items()]


def _yaml_text(value: Any) -> str:
    """Return a value in the syntax of `--set`. The parser of manifests leaves numbers and booleans as text."""
    return re.sub(r"""(["'])(-?[0-9.]+|true|false)\1""", r"\2", to_inline_yaml(value))


def saved_file(scenario: str | Path) -> Path:
    return Path(scenario).with_suffix(".corrections.yaml")


def with_saved(given: list[Correction], file: Path) -> list[Correction]:
    """Return the corrections in a file that the given ones do not replace, and then those. Raises: DsimError."""
    documents = parse_documents(read_manifest_text(file), file_label(file)) if file.is_file() else []
    if any(list(document) != [SECTION] for document in documents):
        raise DsimError(f"{file}: must have only the section {SECTION}; rename it, or give another --out")
    saved = [one for document in documents for one in parse_corrections(document[SECTION] or {}, document.where())]
    replaced = {*map(_subject, given), *(("ignore", name) for one in given for name in (one.service, one.target))}
    return [*(replace(one, is_saved=True) for one in saved if _subject(one) not in replaced), *given]


def _subject(correction: Correction) -> tuple[str, ...]:
    """Return what a correction decides. The entry points are one decision."""
    if correction.key in ("calls", "no_calls"):
        return "calls", correction.service, correction.target
    return correction.key, "" if correction.key == "entries" else correction.service


def format_corrections(corrections: Iterable[Correction]) -> str:
    """Return the text of a file with these corrections, or "" if there are none."""
    section: dict[str, Any] = {}
    for one in corrections:
        if one.key in ("calls", "no_calls"):
            section.setdefault(one.key, {}).setdefault(one.service, []).append(one.target)
        elif one.key in _HAS_TARGETS:
            section.setdefault(one.key, {})[one.service] = one.target or None
        else:
            section.setdefault(one.key, []).append(one.service)
    header = f"{SAVED_HEADER}, and applied again in each fit of this scenario. Delete a line to undo it.\n"
    return header + yaml.safe_dump({SECTION: section}, sort_keys=False) if section else ""


def _name_pairs(value: Any) -> list[tuple[str, str]] | None:
    """Return the (name, target) pairs of a name, a list or a mapping; None if the value has another shape."""
    if isinstance(value, Mapping):
        pairs = [(name, to or "") for name, targets in value.items() for to in _as_list(targets)]
    else:
        pairs = [(name, "") for name in _as_list(value) if name is not None]
    return pairs if all(isinstance(text, str) for pair in pairs for text in pair) else None


def _as_list(value: Any) -> list[Any]:
    return list(value) if isinstance(value, list | tuple) else [value]


def apply_corrections(known: SystemFacts, corrections: Iterable[Correction]) -> list[str]:
    """Change the parts and links of a system, and return the entry points that the user named. Raises: DsimError."""
    names = {alias: part for part in known.parts.values() for alias in part.also} | known.parts
    entries: dict[str, None] = {}
    for correction in sorted(corrections, key=lambda correction: correction.key == "ignore"):
        if wrong := next((name for name in (correction.service, correction.target) if name and name not in names), ""):
            reject(correction, unknown("service", wrong, known.parts), known.warnings)
            continue
        part, target = names[correction.service], names.get(correction.target)
        if correction.key == "ignore":
            part.role = "tool"
        elif correction.key == "entries":
            _put_on_request_path(part)
            part.is_entry, part.entry_evidence, entries[part.name] = True, correction.where, None
        elif correction.key == "workers":
            _make_worker(part, target, correction.where)
        elif target:
            _correct_call(known, part, target, correction)
    return [name for name in entries if known.parts[name].role != "tool"]


def reject(correction: Correction, reason: str, warnings: list[str]) -> None:
    """Report a correction that cannot be applied. Raises: DsimError, unless an earlier fit saved it."""
    if not correction.is_saved:
        raise DsimError(f"{correction.where}: {reason}")
    warnings.append(f"A saved correction was not applied ({correction.where}): {reason}")


def _put_on_request_path(part: SystemPart) -> None:
    if part.role in ("tool", "load"):
        part.role = "service" if part.store is None else "database"
    part.background = part.consumer = None


def _make_worker(part: SystemPart, broker: SystemPart | None, where: str) -> None:
    if broker and broker.role not in ("database", "broker"):
        raise DsimError(f"{where}: got {broker.name} as the broker of {part.name}; must be a database, cache or broker")
    if part.role in ("database", "broker", "split"):
        raise DsimError(f"{where}: got {part.name}, which is not an application; name the service that takes the jobs")
    consumer = part.consumer or QueueConsumer(Fact("", ""))
    program = Fact(consumer.program.value or "a worker", where)
    part.consumer = replace(consumer, program=program, broker=broker.name if broker else "")
    part.role, part.background = "service", None


def _correct_call(known: SystemFacts, caller: SystemPart, callee: SystemPart, correction: Correction) -> None:
    if caller is callee or caller.role in ("database", "broker"):
        needed = "two different services, of which the first is not a store"
        raise DsimError(f"{correction.where}: got {caller.name} → {callee.name}; must be {needed}")
    old = next((link for link in known.links if (link.caller, link.callee) == (caller.name, callee.name)), None)
    if old:
        known.links.remove(old)
    if correction.key == "no_calls":
        known.denied_calls.add((caller.name, callee.name))
        return
    _put_on_request_path(callee)
    if caller.role == "tool" or caller.background:
        _put_on_request_path(caller)
    link = old or ServiceLink(caller.name, callee.name, "")
    known.links.append(replace(link, why=correction.where, basis=max(link.basis, Basis.CONFIGURED), is_doubtful=False))
