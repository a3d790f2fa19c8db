"""Give each traffic class the keys under `defaults.traffic`."""

from sim.scenario.sections.traffic import OWN_KEYS
from sim.scenario.variants.kinds import scenario_node
from sim.scenario.variants.patch import PatchProblems, apply_merge_patch, canonicalize_keys
from sim.scenario.yaml.tree import SourceMark, YamlMapping, copy_tree, value_at, without_keys

WHOLE_VALUES = ("from", "priority", "key", "tenants")
"""The keys whose value is one distribution, so that a class replaces it instead of merging with it."""


def with_traffic_defaults(document: YamlMapping) -> tuple[YamlMapping, dict[SourceMark, str]]:
    """Return a document in which each traffic class is merged over the defaults, as a variant is over its file.

    The second result has the position of each default that all classes replace, with the reason.
    """
    defaults, traffic = value_at(document, ("defaults", "traffic")), document.get("traffic")
    if not isinstance(defaults, YamlMapping) or not isinstance(traffic, YamlMapping):
        return document, {}
    result, classes, used = without_keys(document), without_keys(traffic), set[str]()
    for name, own in traffic.items():
        if isinstance(own, YamlMapping):
            node = scenario_node().child_node("traffic").child_node(name)
            for mapping in (defaults, own):
                canonicalize_keys(mapping, node)
            replaced = [key for key in own if key in WHOLE_VALUES]
            classes[name] = merged = copy_tree(without_keys(defaults, *OWN_KEYS, *replaced))
            merged.mark = own.mark
            apply_merge_patch(merged, copy_tree(own), node, PatchProblems(), keep_null=True)
            used |= {key for key in defaults if merged.marks.get(key) == defaults.marks[key]}
    result["traffic"] = classes
    return result, {mark: "every traffic class has its own" for key, mark in defaults.marks.items() if key not in used}
