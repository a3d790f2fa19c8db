"""Resolve a variant with some of its uncertain values (`unknowns`) set to their pessimistic or optimistic extremes."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from sim.scenario.findings import Finding
from sim.scenario.resolution.validation import ValidationResult, validate_variant
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.variants.patch import PatchProblems, apply_override
from sim.scenario.variants.regional_counts import keep_regions, regional_services
from sim.scenario.variants.unknowns import KEY, Corner, Unknown
from sim.scenario.yaml.tree import YamlMapping, copy_tree, value_at

PLAIN_KEYS = frozenset({"concurrency", "core_contention", "cores", "cpu_scale", "cpu_share", "io_scale", "scheduler"})
"""Service keys that conflict with no other key. They can be set directly, which avoids the 2 ms per key that
`apply_override` takes."""
Assignment = Mapping[Unknown, Corner]
"""Maps each uncertain scenario value to the extreme (pessimistic or optimistic) that it takes. Values that are not
listed stay as in the file."""


@dataclass(frozen=True, slots=True)
class VariantDocument:
    """A variant's YAML tree with all overrides applied, and the uncertain values (`unknowns`) that it does not fix."""

    tree: YamlMapping = field(repr=False)
    unknowns: tuple[Unknown, ...]


def resolve_with_unknown_values(
    tree: YamlMapping, values: Assignment, variant: str, folder: Path | None, like: ScenarioForm
) -> ValidationResult:
    """Resolve a scenario document with its uncertain values set to the given extremes. Services that those values do
    not affect are reused from `like`."""
    tree, problems = copy_tree(tree), PatchProblems()
    regional = regional_services(tree)
    for unknown, corner in values.items():
        if unknown.entry is not None and corner in unknown.entry:
            value, mark = copy_tree(unknown.entry[corner]), unknown.entry.marks[corner]
            if value is not None and (service := _service_with_plain_key(tree, unknown.key)) is not None:
                service.put(unknown.key.rpartition(".")[2], value, mark)
            else:
                problems.add(apply_override(tree, unknown.key, value, mark))
    keep_regions(regional, tree)
    return validate_variant(tree, variant, folder, like).with_problems(problems)


def _service_with_plain_key(tree: YamlMapping, key: str) -> YamlMapping | None:
    """Return the service that a key such as `services.web.cores` belongs to, if the key is one of `PLAIN_KEYS`."""
    section, *rest = key.split(".")
    if section != "services" or len(rest) != 2 or rest[1] not in PLAIN_KEYS:
        return None
    service = value_at(tree, (section, rest[0]))
    return service if isinstance(service, YamlMapping) else None


def unknowns_with_errors(findings: tuple[Finding, ...], values: Assignment) -> list[Unknown]:
    """Return the uncertain values (`unknowns`) whose pessimistic or optimistic value caused a validation error."""
    keys = {finding.mark.path[1] for finding in findings if finding.mark.path[:1] == (KEY,)}
    return [unknown for unknown in values if unknown.key in keys]
