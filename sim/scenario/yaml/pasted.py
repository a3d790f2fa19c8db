"""Clean up YAML that was pasted from editors, chats, wikis and word processors.

Markdown fences, no-break and zero-width spaces, tabs after a colon and typographic quotes are fixed before parsing.
Line numbers and the text inside values are preserved.
"""

import re

from sim.core.errors import ScenarioErrors
from sim.model.forms import show
from sim.scenario.yaml.syntax import compose_yaml_node

TYPOGRAPHIC_QUOTES = tuple("“”„‘’‚")
_SUSPECT = re.compile("[\t\r\xa0\u2000-\u200b\u202f\u205f\u2060\u3000\ufeff“”„‘’]|^[ ]*(?:```|~~~)", re.MULTILINE)
_GONE = re.compile("[\u200b\u2060\ufeff]")
_BLANK = "\t \xa0\u2000-\u200a\u202f\u205f\u3000"
"""Spaces of all widths, for use in a regular expression's character class."""
_INDENTATION = re.compile(f"^[ \xa0\u2000-\u200a\u202f\u205f\u3000]+(?=[^{_BLANK}])", re.MULTILINE)
_AFTER_SIGN = re.compile(f"(?<=[:,\\[{{])[{_BLANK}]+|^( *-)[{_BLANK}]+|[{_BLANK}]+(?=:[{_BLANK}\n]|# |$)", re.MULTILINE)
_FENCE = re.compile("```|~~~")
_QUOTED = re.compile(
    r"""^([ ]*(?:-[ ]+)*(?:[^\s"'#“„][^"'#“„:\n]*:[ ]+)?)[“”„]([^“”„"\\\n]*)[“”](?=[ ]*(?:[ ]\#.*)?$)""", re.MULTILINE
)
_WORD_QUOTES = re.compile("[“”„]([^“”„]*)[“”]|[‘’‚]([^‘’]*)[‘’]")
_TEXT_LINE = re.compile(r"^(title|description|question|predict|look_at):[ ]+(\S.*?)[ ]*$(?!\n[ ])", re.MULTILINE)
_LOST_COMMENT = re.compile(r"(\S+?)(?:#+|\s+//+)\s+(.*)", re.DOTALL)
_NUMBER_PART = re.compile(r"([0-9]+)([a-zA-Zµ%/]*)")
FREE_TEXTS = (("title",), ("description",), ("question",), ("predict",), ("look_at",))
_KEY = re.compile(r"""[^\s#"'\[{][^:]*:(?:\s|$)|["'\[{%<?&*!-]""")
_EQUALS = re.compile(r"\s*(?:-\s+)?([A-Za-z_][\w.-]*)\s*=\s*(\S.*?)\s*")


def clean_pasted_text(text: str, name: str) -> str:
    """Return the text as its author sees it. Raises: ScenarioErrors if there is text outside of a Markdown fence."""
    if not _SUSPECT.search(text):
        return text
    text = _GONE.sub("", text.replace("\r\n", "\n").replace("\r", "\n"))
    text = _INDENTATION.sub(lambda found: " " * len(found.group()), text)
    text = _AFTER_SIGN.sub(lambda found: (found[1] or "").ljust(len(found[0])), text)
    return _QUOTED.sub(r'\1"\2"', _without_fence(text, name))


def strip_typographic_quotes(text: str) -> str | None:
    """Return the text between typographic quotes if they enclose all of it, else None."""
    found = _WORD_QUOTES.fullmatch(text)
    return None if found is None else found.group(1) or found.group(2) or ""


def may_lose_comments(text: str) -> bool:
    """Return whether a text has a malformed comment, such as `8ms# why` or `8ms // why`."""
    return re.search(r"[^\s#]#+ | //+ ", text) is not None


def fix_inline_comment(value: str) -> str | None:
    """Return the correct spelling of a value that has swallowed its comment, or None."""
    found = _LOST_COMMENT.fullmatch(value)
    return f"{found.group(1)}  # {found.group(2)}" if found else None


def decimal_comma_message(key: str, value: object, rest: str) -> str | None:
    """Return an error message for a number with a comma, or None. YAML reads `{cores: 0,5}` as the keys `cores` and
    `5`."""
    found = _NUMBER_PART.fullmatch(rest)
    if isinstance(value, bool) or not isinstance(value, int) or not found:
        return None
    point, whole = f"{key}: {value}.{rest}", f"{key}: {value}{rest}"
    return f"got {key}: {value},{rest}; write {f'{whole} or {point}' if len(found.group(1)) == 3 else point}"


def with_quoted_texts(text: str) -> str:
    """Quote free texts that are invalid YAML without quotes, as in `title: Zones: does a second one pay?`."""
    return _TEXT_LINE.sub(_quote_free_text, text)


def diagnose_syntax_error(text: str, line: int) -> tuple[int, str] | None:
    """Return the line and an explanation of a common YAML syntax error, or None. `line` is where the parser stopped."""
    lines = text.split("\n")
    first = next((i for i, found in enumerate(lines) if found.strip() and not found.lstrip().startswith("#")), 0)
    if not _KEY.match(lines[first].strip()) and not _EQUALS.fullmatch(lines[first]) and first < line:
        title = lines[first].strip()
        return first + 1, f"got {show(title)} above the first key; put # before it, or write title: {title[:60]}"
    for at in (line - 1, line - 2):
        found = _EQUALS.fullmatch(lines[at]) if 0 <= at < len(lines) else None
        if found:
            key, value = found.groups()
            return at + 1, f"got {show(lines[at].strip())}; a key has a colon, not =; write {key}: {value}"
    return None


def _without_fence(text: str, name: str) -> str:
    """Blank the lines of a Markdown code fence around the whole text."""
    lines = text.split("\n")
    filled = [i for i, line in enumerate(lines) if line.strip()]
    indentation = len(lines[filled[0]]) - len(lines[filled[0]].lstrip()) if filled else 0
    fences = [i for i in filled if _FENCE.match(lines[i], indentation)]
    if not fences:
        return text
    others = [i for i in filled if i < fences[0] or (len(fences) > 1 and i > fences[1])]
    if len(fences) == 1 and fences[0] == filled[-1]:  # the first line was not copied
        others = []
    if others:
        fence = lines[fences[0]].strip()
        raise ScenarioErrors(
            [
                f"{name}:{fences[0] + 1}: got the Markdown fence {fence} with text around it, such as "
                f"{show(lines[others[0]].strip())} in line {others[0] + 1}; must be the scenario alone; remove the "
                "fences, and what is not between them"
            ]
        )
    for i in fences:
        lines[i] = ""
    return "\n".join(lines)


def _quote_free_text(line: re.Match[str]) -> str:
    key, value = line.groups()
    quotes = value.count(value[0]) if value[0] in "\"'" else 0
    has_quotes = quotes == 1 or (quotes == 2 and value.endswith(value[0]))  # perhaps unclosed, or with a wrong escape
    if has_quotes or compose_yaml_node(line.group()):
        return line.group()
    escaped = value.replace("'", "''")
    return f"{key}: '{escaped}'"
