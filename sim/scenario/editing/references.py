"""Rename a part of a scenario together with the references to it, in all variants."""

import re
from typing import Any

_CALLEES = ("services", "stores", "calls", "consume", "to")
_TARGETS = (
    "crash",
    "restart",
    "pause",
    "slow",
    "errors",
    "stress",
    "slow_disk",
    "memory_pressure",
    "clock_jump",
    "node",
)
_USES = (
    "call",
    "scatter",
    "broadcast",
    "publish",
    "outbox",
    "log",
    "in",
    "store",
    "leader",
    "instance",
    "service",
    "rolling_restart",
    "dns_outage",
    "replica_lag",
)
_REFERRING_KEYS = {
    "services": (*_CALLEES, *_TARGETS, *_USES),
    "stores": (*_CALLEES, *_TARGETS, *_USES),
    "nodes": (
        "nodes",
        "controller_nodes",
        "coordinator_nodes",
        "dcs_nodes",
        "gossip_nodes",
        "sentinel_nodes",
        *_TARGETS,
    ),
    "traffic": ("traffic", "source", "over"),
    "variants": ("variants", "variant", "baseline"),
}
"""For each section, the keys whose values or own keys name its entries."""


def _has_shards(entry: object) -> bool:
    """Return whether a service, or the settings of a store, have the key `shards`."""
    return isinstance(entry, dict) and any(
        isinstance(one, dict) and "shards" in one for one in (entry, *entry.values())
    )


def with_renamed_part(document: dict[str, Any], section: str, old: str, new: str) -> dict[str, Any]:
    """Return a copy of a document in which the entry `old` of a section is called `new`."""
    referring, name = _REFERRING_KEYS.get(section, (section,)), re.escape(old)
    in_dotted_key = re.compile(rf"((?:^|\.)(?:{'|'.join(referring)})\.){name}(?=$|\.)")
    in_claim = {"traffic": rf"(^|\s){name}(?=\.)", "variants": rf"(\s){name}(?=$|\s)"}.get(section)
    is_node_group = old in (document.get("nodes") or ())

    # A variant may add the shards, so a name like a shard's is another part only if it has an entry of its own.
    entries = {**(document.get("services") or {}), **(document.get("stores") or {})}
    others = (
        [] if _has_shards(entries.get(old)) else [other for other in entries if re.fullmatch(rf"{name}-s\d+", other)]
    )

    def rename(text: str, parent: str) -> str:
        if parent in referring:
            names_instance = parent == "instance" or (parent in _TARGETS and not is_node_group)
            suffix = r"(-host)?-\d+$" if names_instance else r"\."
            if section == "nodes":
                suffix = r"-(\d+|\*)$"
            if any(re.match(rf"{re.escape(other)}($|{suffix})", text) for other in others):
                return text
            return re.sub(rf"^{name}(?=(-s\d+)?($|{suffix}))", lambda _: new, text)
        pattern = in_claim if in_claim and parent in ("that", "expect", "judge_by") else in_dotted_key
        return re.sub(pattern, lambda match: match[1] + new, text)

    def visit(value: Any, parent: str) -> Any:
        if isinstance(value, dict):
            holds_names = parent in ("services", "stores", "traffic", "variants", "calls")
            return {
                rename(key, parent): visit(item, "" if holds_names else key.rpartition(".")[2])
                for key, item in value.items()
            }
        if isinstance(value, list):
            return [visit(item, parent) for item in value]
        return rename(value, parent) if isinstance(value, str) else value

    return dict(visit(document, ""))
