"""The table of commands. Each has its own file, and imports its dependencies only when it runs."""

from importlib import import_module
from typing import Annotated, Any

import typer

from sim.core.version import __version__

_INTRODUCTION = """See how a distributed system behaves under load and failure.

\b
Compare designs:               dsim compare quickstart
Test your protocol in Python:  dsim challenge start unique-ids
Learn or teach in a browser:   dsim play watch-raft
"""
EPILOG = "First steps: dsim run quickstart, then dsim list. For your own system: dsim fit FILES, or dsim new shop"
COMMANDS = {
    "run": ("run", "run"),
    "compare": ("compare", "compare"),
    "play": ("play", "play"),
    "fit": ("fit", "fit"),
    "lint": ("lint", "lint"),
    "check": ("check", "check"),
    "sweep": ("sweep", "sweep"),
    "capacity": ("capacity", "capacity"),
    "advise": ("advise", "advise"),
    "break": ("break_", "break_"),
    "rank": ("rank", "rank"),
    "verify": ("verify", "verify"),
    "report": ("report", "report"),
    "site": ("site", "site"),
    "explain": ("explain", "explain"),
    "diff": ("diff", "diff"),
    "states": ("states", "states"),
    "trace": ("trace", "trace"),
    "list": ("list", "list_"),
    "new": ("new", "new"),
    "challenge": ("challenge", "challenge"),
    "format": ("upgrade", "format_"),
    "upgrade": ("upgrade", "upgrade"),
    "schema": ("schema", "schema"),
    "maelstrom": ("maelstrom", "maelstrom"),
    "mcp": ("mcp", "mcp"),
}
"""The module and function of each command."""
_GROUPS = {
    "Essentials": ("new", "run", "compare", "capacity", "play"),
    "Simulate": ("check", "sweep", "explain", "states", "trace", "maelstrom"),
    "Search": ("advise", "lint", "break", "rank"),
    "Model a real system": ("fit", "verify"),
    "Teach and share": ("report", "site", "challenge", "mcp"),
    "Scenario files": ("list", "diff", "format", "upgrade", "schema"),
}
"""The headings and the order of the commands in `--help`."""


def _import_command(name: str) -> Any:
    module, function = COMMANDS[name]
    return getattr(import_module(f"sim.ui.cli.{module}"), function)


def _print_version(wanted: bool) -> None:
    if wanted:
        print(f"dsim {__version__}")
        raise typer.Exit


def _global_options(
    version: Annotated[
        bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Print the version.")
    ] = False,
) -> None:
    """See how a distributed system behaves under load and failure."""


def build_app(wanted: str | None = None) -> typer.Typer:
    """Return the Typer application. If `wanted` names a command, only that one is imported, which starts faster."""
    built = typer.Typer(
        add_completion=False,
        no_args_is_help=True,
        pretty_exceptions_enable=False,
        help=_INTRODUCTION,
        epilog=EPILOG,
    )
    built.callback()(_global_options)
    headings = {name: heading for heading, names in _GROUPS.items() for name in names}
    names = [wanted] if wanted in COMMANDS else sorted(COMMANDS, key=list(headings).index)
    for name in [] if wanted == "--version" else names:
        built.command(name, rich_help_panel=headings[name])(_import_command(name))
    return built


def __getattr__(name: str) -> Any:
    """Return `app`, the Typer application with all commands, or a command's function, on first use."""
    if name == "app":
        return globals().setdefault(name, build_app())
    if name.removesuffix("_") in COMMANDS:
        return _import_command(name.removesuffix("_"))
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
