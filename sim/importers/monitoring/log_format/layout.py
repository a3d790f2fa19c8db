"""Match log lines against a sequence of literal text and variables."""

import json
import re
from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import NamedTuple

from sim.core.errors import DsimError
from sim.importers.monitoring.log_entries import LineFields

DATE = r"\d\d/\w\w\w/\d{4}:\d\d:\d\d:\d\d"
ZONED_DATE = DATE + r" [+-]\d{4}"
PATH_START = r"(?=\\/|[/*<\"]|https?://|-(?!\w))"
MAX_PREFIX_WORDS = 12
"""The number of words that syslog, `kubectl logs` or Compose may put before a line."""
MIN_TRUNCATED_LENGTH = 900
"""The length from which a line may lack its last quote. HAProxy cuts lines at 1,024 bytes, with their prefix."""
MAX_LENGTH = 20_000
"""The length above which a line is not matched, because free text can make the match quadratic."""


class Variable(NamedTuple):
    """A variable in a format. Without a `pattern`, its value ends at the next literal character."""

    name: str
    pattern: str = ""
    is_free_text: bool = False
    """Whether the value may contain that character, as a header may contain spaces."""
    guard: str = ""
    """A lookahead for the start of the value."""


class LogLayout(ABC):
    """A compiled format. `warnings` say what it lacks."""

    def __init__(self, tokens: Sequence[str | Variable], wanted: Sequence[str]) -> None:
        self.names = {token.name for token in tokens if isinstance(token, Variable)}
        self.warnings: list[str] = []
        self._match = re.compile(_pattern(_joined_literals(tokens), set(wanted))).match

    def first(self, *names: str) -> str:
        """Return the first of these variables that the format has, or ""."""
        return next(filter(self.names.__contains__, names), "")

    def time_variable(self, sign: str, *names: str) -> str:
        """Return the first of these variables that the format has. Raises: DsimError."""
        if not (name := self.first(*names)):
            raise DsimError(
                f"--log-format: has no timestamp that dsim reads; must have one of {', '.join(sign + n for n in names)}"
            )
        return name

    def check_route(self, request: str, method: str, path: str) -> None:
        """Warn if the format lacks these variables, from which routes are made."""
        if request not in self.names and not path:
            self.warnings.append("--log-format has no path that dsim reads, so all requests count as one route.")
        elif request not in self.names and method not in self.names:
            self.warnings.append("--log-format has no method, so all requests are taken as GET.")

    def parse(self, text: str) -> LineFields | None:
        """Return the request in a line, or None if the line has another format."""
        if len(text) > MAX_LENGTH:
            return None
        try:
            found = self._match(json.loads(text)["log"] if text.startswith('{"log":') else text)  # Docker's wrapper
            found = found or (self._match(text + '"') if len(text) >= MIN_TRUNCATED_LENGTH else None)
            return self.build_line(found.groupdict("")) if found else None
        except ValueError, TypeError, OverflowError, RecursionError:
            return None

    def parse_batch(self, texts: list[str]) -> list[LineFields | None]:
        return list(map(self.parse, texts))

    @abstractmethod
    def build_line(self, values: dict[str, str]) -> LineFields:
        """Return the request that the values of the wanted variables describe. Raises: ValueError."""


def _joined_literals(tokens: Sequence[str | Variable]) -> list[str | Variable]:
    joined: list[str | Variable] = []
    for token in filter(None, tokens):
        if joined and isinstance(token, str) and isinstance(joined[-1], str):
            joined[-1] += token
        else:
            joined.append(token)
    return joined


def _pattern(tokens: Sequence[str | Variable], wanted: set[str]) -> str:
    """Return the pattern of a line. Each wildcard starts an atomic group, so they cannot multiply the backtracking."""
    pieces = [rf"(?:\S*+\s++){{0,{MAX_PREFIX_WORDS}}}?(?>"]
    for position, token in enumerate(tokens):
        if isinstance(token, str):  # HAProxy merges the spaces around an empty value.
            pieces.append(r"(?>\s|(?<=\s)|$)".join(map(re.escape, re.split(r"\s", token))))
            continue
        value = token.pattern or _value_pattern(
            token, tokens[position + 1 :], is_wanted=token.name in wanted, is_first=not position
        )
        pieces += [token.guard]
        pieces += [")(?>"] if value.endswith("*?") else []
        pieces.append(f"(?P<{token.name}>{value})" if token.name in wanted else f"(?:{value})")
        wanted = wanted - {token.name}
    return "".join([*pieces, r"\s*+$)"])


def _value_pattern(variable: Variable, rest: Sequence[str | Variable], *, is_wanted: bool, is_first: bool) -> str:
    """Return the pattern of a value whose end only the rest of the format tells."""
    end = next((token[0] for token in rest if isinstance(token, str)), " ")
    is_adjacent = bool(rest) and isinstance(rest[0], Variable)
    if end == '"' and (is_wanted or not is_adjacent):
        return r'(?>[^"]*+(?<!\\)|(?:[^"\\]++|\\.)*+)'
    if end == "\t" and not is_adjacent and not is_first:
        return r"[^\t]*+"
    if is_wanted:  # Of these, only the request line has spaces.
        word = rf"[^\s{re.escape(end)}]*+"
        return r"[A-Z]++ \S++ HTTP/[\d.]++|<BADREQ>|-" if variable.is_free_text else word
    if variable.is_free_text:
        return ".*?"
    if end == ":" or is_adjacent:  # as in $host$uri; an IPv6 address has colons
        return r"\S*?"
    return r"\S*+" if end == " " else f"[^{re.escape(end)}]*+"
