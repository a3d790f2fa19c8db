"""Read the settings by which a worker program differs from its profile, such as Celery's `task_acks_late`.

`products.toml` lists them under `consume` of each program.
"""

import re
from collections.abc import Mapping
from typing import Any

from sim.importers.command_lines import CommandLine
from sim.importers.known import Basis, Fact
from sim.scenario.profiles.catalog import built_in_tree
from sim.scenario.yaml.tree import value_at

_TRUE = ("1", "true", "yes", "on")


def profile_default(program: Mapping[str, Any], path: str) -> int:
    """Return a number of a program's profile, by its key path in the service."""
    return int(value_at(built_in_tree(program["profile"]), ("service", *path.split("."))))


def consume_settings(program: Mapping[str, Any], step: CommandLine) -> dict[str, Fact]:
    """Return the keys of `consume` that a worker's command, variables, files or code set."""
    found = ((key, _setting(rule, step)) for key, rule in program.get("consume", {}).items())
    return {key: fact for key, fact in found if fact}


def _setting(rule: Mapping[str, Any], step: CommandLine) -> Fact | None:
    if "if_true" in rule:
        return _switch(rule, step)
    options = (step.integer_option(option) for option in rule.get("options", ()))
    number = next(filter(None, options), None) or step.integer_variable(*rule.get("variables", ()))
    if number is None and "file" in rule:
        text, where = step.settings_files.get(rule["file"], ("", ""))
        line = re.search(rf"(?m)^:?{rule['key']}: *([1-9][0-9]{{0,4}})[ \t\r]*(?:#.*)?$", text)
        number = Fact(int(line[1]), f"{where} {rule['key']}") if line else None
    return Fact(f"{number.value}{rule['unit']}", number.why) if number and "unit" in rule else number


def _switch(rule: Mapping[str, Any], step: CommandLine) -> Fact | None:
    """Return the value for a setting that is switched on. In code, it may be that of only some tasks."""
    for name in rule["variables"]:
        value, where = step.variables.get(name, (None, ""))
        if value is not None:
            return Fact(rule["if_true"], f"{where} {name}") if value.strip().lower() in _TRUE else None
    where = getattr(getattr(step, "code", None), rule["in_code"], "")
    return Fact(rule["if_true"], f"{where} {rule['in_code']}, assumed for all tasks", Basis.GUESSED) if where else None
