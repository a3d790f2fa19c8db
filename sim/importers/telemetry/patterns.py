"""Normalize routes that are regular expressions, and SQL statements. No literal value of a request survives here."""

import re
import zlib

ANY_PATH = "**"
"""Placeholder for any number of path segments."""
MAX_LENGTH = 20_000
"""Maximum number of characters that are read of a statement or a route."""
_IS_REGEX = re.compile(r"^/?\^|\$/?$|\(\?|\(\.[*+]\)")
_IS_CATCH_ALL = re.compile(r"\*\*|<path:|:path\}|\{\*|/\*\w*$")
_CHARACTERS = re.compile(r"(?:\[(?:\\.|[^\]\\])*\]|\\[dwsDWS])(?:[*+?]|\{[0-9,]+\})*")
_GROUP = re.compile(r"\((?:\?P?<(\w+)>|\?[:=!])?([^()]*)\)([*+?]|\{[0-9,]+\})?")
_ONE, _MANY = "\0", "\1"

_IS_SQL = re.compile(r"\s*(?:/\*.*?\*/\s*)*\(*(?:select|insert|update|delete|with|merge)\s", re.IGNORECASE | re.DOTALL)
_COMMENTS = re.compile(r"/\*.*?\*/|--[^\n]*|[\"`;]", re.DOTALL)
_VALUES = re.compile(r"'[^']*'|%\(\w+\)s|%s|\$[0-9]+|(?<!:)[:@]\w+|(?<![\w.])-?[0-9][\w.]*")
_LISTS = re.compile(r"\?(?: ?, ?\?)+|\(\?\)(?: ?, ?\(\?\))+")
_PAGING = re.compile(r" offset \?")
_FILTER = re.compile(r"\bwhere [ (]*(?:not [ (]*)?(?:\w+\.)*([a-z_]\w*) ?(?:[=<>]|in\b|between\b|i?like\b)")
_FEATURES = {
    "count": re.compile(r"^select count\("),
    "search": re.compile(r"@@|\bmatch ?\(|\bilike\b"),
    "grouped": re.compile(r"\bgroup by\b"),
    "joined": re.compile(r"\bjoin\b"),
}


def is_regex(route: str) -> bool:
    """Return whether a route is a regular expression, as Django's `re_path` and Express report them."""
    return bool(_IS_REGEX.search(route))


def is_catch_all(route: str) -> bool:
    """Return whether a route matches paths with different numbers of segments."""
    return bool(_IS_CATCH_ALL.search(route))


def readable_route(regex: str) -> str:
    r"""Return `/users/{pk}` for `^users/(?P<pk>\d+)/$`. An unnamed group is `*`, or `**` if it spans segments."""
    text = _CHARACTERS.sub(_ONE, regex[:MAX_LENGTH]).replace("\\/", "/")
    text = re.sub(r"(?<!\\)\.[*+]\??", _MANY, text)
    for _ in range(20):
        text, groups = _GROUP.subn(_group_text, text)
        if not groups:
            break
    text = re.sub(r"[\\^$?+*()]", "", re.sub(r"\\[AZ]", "", text))
    text = re.sub(f"{_ONE}*{_MANY}[{_ONE}{_MANY}]*", ANY_PATH, text)
    return "/" + re.sub(f"{_ONE}+", "*", text).strip("/")


def _group_text(group: re.Match[str]) -> str:
    name, content, repetition = group.groups()
    if _MANY in content or ("/" in content and repetition):
        return _MANY
    if name:
        return f"{{{name}}}"
    return _ONE if "|" in content else content


def statement_shape(statement: str) -> tuple[int, str]:
    """Return a checksum of an SQL statement without its values, and a few words that describe it.

    Statements that differ only in values, comments or the length of a list have the same shape. Anything that is not
    SQL gives (0, "").
    """
    if not _IS_SQL.match(statement[:2000]):
        return 0, ""
    text = " ".join(_VALUES.sub("?", _COMMENTS.sub("", statement[:MAX_LENGTH].lower())).split())
    for _ in range(2):  # The values of each row, and then the rows.
        text = _LISTS.sub(lambda found: "(?)" if found[0][0] == "(" else "?", text)
    text = _PAGING.sub("", text)
    words = [word for word, feature in _FEATURES.items() if feature.search(text)][:2]
    if column := _FILTER.search(text):
        words.append(f"by {column[1]}")
    return checksum(text), " ".join(words)


def checksum(text: str) -> int:
    """Return a positive number that is the same in every run."""
    return zlib.crc32(text.encode(errors="replace")) + 1
