"""What a person sees when something goes wrong, and the exit status that a script sees."""

from __future__ import annotations

import errno
import os
import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from enum import IntEnum

import typer

from sim.core.errors import DsimError, ScenarioErrors
from sim.ui.cli.interrupt import INTERRUPTED, tell_interrupted
from sim.ui.cli.output import printable

NO_ROOM = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)


class Status(IntEnum):
    """Exit statuses of every command."""

    FINE = 0
    VIOLATED = 1
    """A claim of `expect:` failed, one of the scenario's `invariants` found a rule broken, or `upgrade --check` an old
    name."""
    BAD_INPUT = 2
    STOPPED = 3
    """A run stopped at a limit; what was measured up to there is kept."""
    UNDECIDED = 4
    """The allowed replications and time were not enough for a decision."""
    BUG = 70
    INTERRUPTED = INTERRUPTED


@dataclass(slots=True)
class Stage:
    """How far a command is: `outcome` is what it says after a mistake. It changes once something runs."""

    outcome: str

    def runs(self) -> None:
        self.outcome = "the run ended there"


@contextmanager
def exit_status(left_out: str = "nothing was run") -> Iterator[Stage]:
    """Turn exceptions of a command into sentences on stderr and an exit status; bad input ends with `left_out`."""
    stage = Stage(left_out)
    try:
        yield stage
        sys.stdout.flush()
    except DsimError as error:
        _print_mistakes(error, stage.outcome)
        raise typer.Exit(Status.BAD_INPUT) from None
    except KeyboardInterrupt:
        raise typer.Exit(tell_interrupted()) from None
    except BrokenPipeError:  # the reader (head, less) has seen enough
        drop_output()
        raise typer.Exit(Status.FINE) from None
    except OSError as error:
        tell(error, stage.outcome)
        raise typer.Exit(Status.BAD_INPUT) from None
    except MemoryError:
        _print_mistakes(DsimError("there is not enough memory; use fewer --workers or a smaller system"), stage.outcome)
        raise typer.Exit(Status.BAD_INPUT) from None
    except typer.Exit:
        raise
    except Exception:
        traceback.print_exc()
        print("This is a bug in dsim, not in your input: please report it with the scenario file.", file=sys.stderr)
        raise typer.Exit(Status.BUG) from None


def tell(error: OSError, outcome: str) -> None:
    """Say what the system refused: a disk is full, a name too long."""
    drop_output()
    reason = os.strerror(error.errno) if error.errno else str(error)
    advice = "; make room, or write to another place" if error.errno in NO_ROOM else ""
    _print_mistakes(DsimError(f"{error.filename or 'the output'}: {reason}{advice}"), outcome)


def drop_output() -> None:
    """Output that cannot be written is not tried again when the program ends."""
    for stream in (sys.stdout, sys.stderr):
        try:
            stream.flush()
        except OSError:
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())


def _print_mistakes(error: DsimError, outcome: str) -> None:
    messages = error.messages if isinstance(error, ScenarioErrors) else [str(error)]
    count = f"{len(messages)} mistake{'s' if len(messages) != 1 else ''}; {outcome}."
    with suppress(OSError):  # the disk may be full that stderr goes to
        print(*map(printable, messages), count, sep="\n", file=sys.stderr)
