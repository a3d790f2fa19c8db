"""Write commands that users can paste into their shell: a POSIX shell, or on Windows both PowerShell and cmd.exe.

The shells of Windows have only double quotes in common. Each still interprets a few characters within them, and no
escape works in both. So such a character is written as its code point, like `<U+0024>` for `$`, and the `dsim` command
restores it. No file name on Windows contains `<`.
"""

import re
import shlex
import sys
from collections.abc import Iterable
from pathlib import PurePath

IS_WINDOWS = sys.platform == "win32"
_PLAIN_ARGUMENT = re.compile(r"-[\w-]*|[\w./\\][\w./\\:=+-]*")
_INTERPRETED_CHARACTER = re.compile(
    r"""
    ["\r\n] | \\\Z     # would end the quotes or the command, or escape the closing quote
    | [$`“”„]          # PowerShell's variables, escapes and other double quotes
    | %(?=[A-Za-z_])   # cmd.exe's variables
    | <(?=U\+)         # would be taken for a code point
    """,
    re.VERBOSE,
)
_CODE_POINT = re.compile(r"<U\+([0-9A-F]{4})>")
_WINDOWS_ARGUMENT = re.compile(r'(?:"[^"]*"|[^\s"])+')


def quote_argument(argument: str | PurePath) -> str:
    """Return the text that this platform's shells pass to dsim as one argument."""
    argument = str(argument)
    if not IS_WINDOWS:
        return shlex.quote(argument)
    if _PLAIN_ARGUMENT.fullmatch(argument):
        return argument
    escaped = _INTERPRETED_CHARACTER.sub(lambda found: f"<U+{ord(found[0]):04X}>", argument)
    return f'"{escaped}"'


def join_command(arguments: Iterable[str]) -> str:
    """Return a command line for this platform's shells."""
    return " ".join(map(quote_argument, arguments))


def split_command(command: str) -> list[str]:
    """Return the arguments of a command line that `join_command` has written."""
    if not IS_WINDOWS:
        return shlex.split(command)
    return [_restore_characters(text.replace('"', "")) for text in _WINDOWS_ARGUMENT.findall(command)]


def read_arguments(arguments: Iterable[str]) -> list[str]:
    """Return what the arguments from a shell mean.

    On Windows, this restores code points, and expands `~` and patterns of file names, which the shells leave to the
    program. Typer's own expansion would also replace `$NAME` and `%NAME%` in names and values.
    """
    if not IS_WINDOWS:
        return list(arguments)
    from glob import glob
    from os.path import expanduser

    patterns = (expanduser(_restore_characters(argument)) for argument in arguments)
    return [path for pattern in patterns for path in sorted(glob(pattern, recursive=True)) or [pattern]]


def _restore_characters(argument: str) -> str:
    return _CODE_POINT.sub(lambda found: chr(int(found[1], 16)), argument)
