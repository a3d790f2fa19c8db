"""The command line."""

from __future__ import annotations

from typing import Any


def main() -> None:
    """The script `dsim`."""
    from sim.ui.cli.interrupt import end_in_time, tell_interrupted

    try:
        end_in_time()  # before the imports, which take longest
        _run()
    except KeyboardInterrupt:
        raise SystemExit(tell_interrupted()) from None


def _run() -> None:
    import sys
    import warnings

    from sim.core.startup import hurry

    hurry()
    from sim.ui.cli.commands import build_app
    from sim.ui.cli.errors import Status, drop_output, tell
    from sim.ui.cli.output import open_streams

    open_streams()
    warnings.formatwarning = lambda message, *_: f"{message}\n"  # a sentence, not its place
    warnings.filterwarnings("ignore", "Glyph")  # a picture's font lacks a letter of a name: nobody can help it
    try:
        build_app(next(iter(sys.argv[1:]), None))()
    except OSError as error:  # of what no command prints: help, and the version
        tell(error, "nothing was done")
        sys.exit(Status.BAD_INPUT)
    finally:
        drop_output()


def __getattr__(name: str) -> Any:
    """`app`, with all commands."""
    if name != "app":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from sim.ui.cli.commands import app

    return app
