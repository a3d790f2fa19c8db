"""The `dsim` command-line interface."""

from typing import Any


def main() -> None:
    """Run the `dsim` command."""
    from sim.ui.cli.interrupt import install_watchdog, report_interrupt
    from sim.ui.cli.output import open_streams

    try:
        open_streams()  # first, or the watchdog's socket would take the descriptor of a closed stream
        install_watchdog()  # before the imports, which take longest
        _run()
    except KeyboardInterrupt:
        raise SystemExit(report_interrupt()) from None


def _run() -> None:
    import sys
    import warnings

    from sim.core.startup import prepare_for_imports

    prepare_for_imports()
    from sim.core.shell import read_arguments
    from sim.ui.cli.commands import build_app
    from sim.ui.cli.errors import ExitStatus, drop_output, print_os_error

    warnings.formatwarning = lambda message, *_: f"{message}\n"  # print the message without its source location
    warnings.filterwarnings("ignore", "Glyph")  # a plot's font lacks a character of a name, which the user cannot fix
    try:
        build_app(next(iter(sys.argv[1:]), None))(read_arguments(sys.argv[1:]))
    except OSError as error:  # raised while printing the help or the version
        print_os_error(error, "nothing was done")
        sys.exit(ExitStatus.BAD_INPUT)
    finally:
        drop_output()


def __getattr__(name: str) -> Any:
    """Return `app`, the Typer application with all commands, on first use."""
    if name != "app":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from sim.ui.cli.commands import app

    return app
