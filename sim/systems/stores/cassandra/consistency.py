"""Consistency levels: how many replicas must respond to a request."""

Level = int | str
"""A number of replicas, `quorum`, `all`, `local_one` or `local_quorum`."""
_NAMED: dict[str, Level] = {"one": 1, "two": 2, "three": 3}
_NAMED |= {name: name for name in ("quorum", "all", "local_one", "local_quorum")}
LEVELS = _NAMED | {name.upper(): level for name, level in _NAMED.items()}
"""The level for each name in a scenario. Upper case is the spelling of CQL."""


def is_local(level: Level) -> bool:
    """Return whether only replicas in the coordinator's region count."""
    return level in ("local_one", "local_quorum")


def required_responses(level: Level, local_replicas: int, all_replicas: int) -> int:
    """Return the responses that a level needs, given a key's replicas in the coordinator's region and in total."""
    if isinstance(level, int):
        return level
    replicas = local_replicas if is_local(level) else all_replicas
    if level.endswith("quorum"):
        return replicas // 2 + 1
    return replicas if level == "all" else 1
