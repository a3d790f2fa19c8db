"""Turn errors into messages on stderr and into exit statuses."""

import errno
import os
import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from enum import IntEnum

import typer

from sim.core.address_space.on_demand import out_of_memory_message
from sim.core.errors import DsimError, ScenarioErrors, UndecidedError
from sim.core.memory import is_out_of_memory
from sim.ui.cli.interrupt import INTERRUPTED, report_interrupt
from sim.ui.cli.output import escape_control_characters

NO_ROOM = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)


class ExitStatus(IntEnum):
    """Exit statuses of every command."""

    FINE = 0
    VIOLATED = 1
    """A claim under `expect:` failed, an invariant was violated, or `upgrade --check` found an outdated name."""
    BAD_INPUT = 2
    STOPPED = 3
    """A run stopped early because it hit a limit. The measurements up to that point are kept."""
    UNDECIDED = 4
    """The result is undecided: the budget ran out first, or the long run cannot decide it."""
    BUG = 70
    INTERRUPTED = INTERRUPTED


@dataclass(slots=True)
class CommandStage:
    """Tracks how far a command has got, for its error message. `outcome` is the text printed after an error, and
    changes once the simulation has started."""

    outcome: str

    def mark_simulation_started(self) -> None:
        self.outcome = "the run ended there"


@contextmanager
def exit_status(left_out: str = "nothing was run") -> Iterator[CommandStage]:
    """Turn a command's exceptions into messages on stderr and an exit status. `left_out` describes the work that was
    not done because of the error."""
    stage = CommandStage(left_out)
    try:
        yield stage
        sys.stdout.flush()
    except DsimError as error:
        _print_errors(error, stage.outcome)
        raise typer.Exit(ExitStatus.UNDECIDED if isinstance(error, UndecidedError) else ExitStatus.BAD_INPUT) from None
    except KeyboardInterrupt:
        raise typer.Exit(report_interrupt()) from None
    except BrokenPipeError:  # the reader (head, less) closed the pipe
        drop_output()
        raise typer.Exit(ExitStatus.FINE) from None
    except OSError as error:
        print_os_error(error, stage.outcome)
        raise typer.Exit(ExitStatus.BAD_INPUT) from None
    except typer.Exit:
        raise
    except Exception as error:
        if is_out_of_memory(error):
            _print_memory_error(stage.outcome)
            raise typer.Exit(ExitStatus.BAD_INPUT) from None
        traceback.print_exc()
        print("This is a bug in dsim, not in your input: please report it with the scenario file.", file=sys.stderr)
        raise typer.Exit(ExitStatus.BUG) from None


def print_os_error(error: OSError, outcome: str) -> None:
    """Print an operating-system error, such as a full disk or a name that is too long."""
    drop_output()
    if is_out_of_memory(error):
        _print_memory_error(outcome)
        return
    reason = os.strerror(error.errno) if error.errno else str(error)
    advice = "; free some space, or write elsewhere" if error.errno in NO_ROOM else ""
    _print_errors(DsimError(f"{error.filename or 'the output'}: {reason}{advice}"), outcome)


def drop_output() -> None:
    """Discard output that cannot be flushed, so that it does not fail again at exit."""
    for stream in (sys.stdout, sys.stderr):
        try:
            stream.flush()
        except OSError:
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())


def _print_memory_error(outcome: str) -> None:
    _print_errors(DsimError(out_of_memory_message()), outcome)


def _print_errors(error: DsimError, outcome: str) -> None:
    messages = error.messages if isinstance(error, ScenarioErrors) else [str(error)]
    count = f"{len(messages)} error{'s' if len(messages) != 1 else ''}; {outcome}."
    with suppress(OSError):  # stderr may go to the disk that is full
        print(*map(escape_control_characters, messages), count, sep="\n", file=sys.stderr)
