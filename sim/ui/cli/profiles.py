"""`dsim list PROFILE`: print the data file of a built-in profile."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import typer

from sim.model.forms.base import resolve_name
from sim.scenario.profiles.catalog import built_in_tree, profile_text
from sim.scenario.sections.profile_names import BUILT_IN
from sim.ui.cli.output import print_json


def find_profile(written: str) -> str | None:
    """Return the name of the built-in profile that a word means, if any."""
    name = resolve_name(written, dict.fromkeys(BUILT_IN))
    return name if name in BUILT_IN else None


def show_profile(name: str, as_json: bool) -> None:
    if as_json:
        print_json({"profile": name, **built_in_tree(name)})
    else:
        typer.echo(profile_text(name), nl=False)
