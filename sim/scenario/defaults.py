"""What applies if a key is left out, in words: for the reference, and in the schema for the page's forms."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from sim.core.parameters import Parameter, Settings
from sim.model.forms.fields import LEFT_OUT
from sim.model.forms.parameters import default_as_yaml
from sim.model.forms.scalar import to_inline_yaml

REQUIRED = "required"


def field_default(info: Any) -> str:
    if info.is_required():
        return REQUIRED
    is_plain = isinstance(info.default, str | int | float) and info.default != ""
    return str(info.json_schema_extra[LEFT_OUT] or (as_code(to_inline_yaml(info.default)) if is_plain else "none"))


def version_defaults(cls: type[Settings], rule: Parameter) -> dict[str, str]:
    """Return the default of each version that has its own."""
    others = {name: defaults[rule.attribute] for name, defaults in cls.versions.items() if rule.attribute in defaults}
    return {name: parameter_default(replace(rule, default=value, left_out="")) for name, value in others.items()}


def parameter_default(rule: Parameter, is_required: bool = False) -> str:
    if rule.left_out or is_required:
        return rule.left_out or REQUIRED
    if rule.item and all(item.default is not None for item in rule.item.values()):
        return as_code(
            f"{{{', '.join(f'{key}: {default_as_yaml(item_rule)}' for key, item_rule in rule.item.items())}}}"
        )
    if rule.default is None and None not in rule.words.values():
        return "hosts of its own" if rule.kind == "names" else "none"
    return as_code(default_as_yaml(rule).replace("µ", "u"))


def as_code(text: str) -> str:
    text = text.strip('"')
    return text if text.isdecimal() or text == "none" else f"`{text}`"


def schema_defaults(rules: Mapping[str, Parameter]) -> dict[str, str]:
    """Return the default of each product or version, without those that equal the general one under ""."""
    texts = {name: parameter_default(rule).replace("`", "") for name, rule in rules.items()}
    return {name: text for name, text in texts.items() if not name or text != texts.get("")}
