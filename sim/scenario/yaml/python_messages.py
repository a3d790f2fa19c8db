"""Word the errors of a scenario that was given as Python values, which has no lines and no YAML."""

import keyword
import re

from sim.core.errors import ScenarioErrors
from sim.scenario.yaml.python_values import METHODS
from sim.scenario.yaml.reader import parse_yaml_value
from sim.scenario.yaml.tree import Path, SourceMark, path_text

_EXAMPLE = re.compile(
    r"(^|e\.g\. | or | (?=\w+: ))(?:(\w+): )?"
    r"([\[{].*[\]}]|\w+\([^()]*\)|(?(2)\w|\d)[\w./%-]*)(?=$|[,;]| (?:or|and|for) )"
)
"""A YAML value in a message's advice, with what introduces it and its key."""


def argument_name(key: str) -> str:
    """Return the Python argument for a scenario key: `for_` for `for`, and `p99_9` for `p99.9`."""
    return f"{key}_" if keyword.iskeyword(key) else key.replace(".", "_")


def dict_message(mark: SourceMark, text: str) -> str:
    """Return an error that names the key: `services.db.cpu: …`."""
    return (f"{path_text(mark.path)}: " if mark.path else "") + _with_python_advice(text)


def system_message(mark: SourceMark, text: str) -> str:
    """Return an error that names the call of `System` and its argument: `service("db"), steps[0].cpu: …`."""
    if mark.origin or len(mark.path) < 2 or mark.path[0] not in METHODS:
        return dict_message(mark, text)
    call, below = f'{METHODS[str(mark.path[0])]}("{mark.path[1]}")', mark.path[2:]
    argument = f", {path_text((argument_name(str(below[0])), *below[1:]))}" if below else ""
    return f"{call}{argument}: {_with_python_advice(text, below)}"


def _with_python_advice(text: str, below_call: Path | None = None) -> str:
    def translated(found: re.Match[str]) -> str:
        before, key, example = found.groups()
        try:
            value = repr(parse_yaml_value(example, "")[0]).replace("'", '"')
        except ScenarioErrors:
            return found[0]
        if key is None:
            return before + value
        return before + (f"{argument_name(key)}={value}" if below_call in ((), (key,)) else f'"{key}": {value}')

    problem, separator, advice = text.replace("with --over", "with sim.sweep").partition("; write ")
    return problem + separator + _EXAMPLE.sub(translated, advice)
