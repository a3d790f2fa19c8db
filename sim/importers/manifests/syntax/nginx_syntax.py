"""Parse nginx's configuration language into directives.

Source: nginx 1.31.5, `ngx_conf_read_token` in src/core/ngx_conf_file.c. Messages never quote a file, because it may
hold secrets.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path, PurePosixPath

from sim.core.errors import DsimError

MAX_DEPTH = 50
MAX_TIME_S = 1e9
"""The longest time that a scenario accepts, about 32 years."""
MAX_EXPANDED_DIRECTIVES = 500_000
_UNITS_S = {"ms": 0.001, "": 1, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604_800, "M": 2_592_000, "y": 31_536_000}
_NEEDS_NO_FILE = re.compile(r"[*?[]|mime\.types|_params$|fastcgi(-php)?\.conf$|ssl")
_TOKEN = re.compile(
    r"""(?P<space>\s+|\#[^\n]*)|(?P<mark>[{};])|"(?P<double>(?:[^"\\]|\\.)*)"|'(?P<single>(?:[^'\\]|\\.)*)'"""
    r"""|(?P<word>(?:\$\{[^}\s]*\}|\\.|[^\s{;])+)""",
    re.DOTALL,
)
_LUA_TOKEN = re.compile(
    r"""[{}]|(?:--)?\[(=*)\[.*?(?:\]\1\]|\Z)|--[^\n]*|"(?:[^"\\\n]|\\.)*+"?|'(?:[^'\\\n]|\\.)*+'?""", re.DOTALL
)
"""Matches a brace of Lua, or a string or comment that may hide one."""
_SETTING = re.compile(
    r"(?:proxy|fastcgi|uwsgi|grpc)_(?:pass|\w+_timeout|next_upstream\w*|http_version|ignore_client_abort)"
)
"""Matches the names of directives that are read, and that are never an argument."""
_STARTS_DIRECTIVE = re.compile(
    r"(?:proxy|fastcgi|uwsgi|grpc)_cache\w*|server|location|upstream|include|least_conn|ip_hash|keepalive\w*|limit_req"
)
"""Matches further names, which begin a directive if they begin a line."""
_IS_NGINX = re.compile(
    r"(?:^|[{;\r])[^\S\n]*(?:(?:proxy|fastcgi|uwsgi|grpc)_pass\s+[^\s;]+\s*;|(?:upstream\s+\S+|http|server|events)\s*\{)",
    re.MULTILINE,
)


@dataclass
class Directive:
    """A directive with its arguments, its location as `file:line`, and the directives of its block."""

    name: str
    arguments: list[str]
    where: str
    block: list[Directive] = field(default_factory=list)
    lacks_semicolon: bool = False

    def walk(self) -> Iterator[Directive]:
        """Yield all directives inside this one, at any depth."""
        for directive in self.block:
            yield directive
            yield from directive.walk()


def parse_seconds(text: str) -> float | None:
    """Return an nginx time such as `1h30m` in seconds, or None if it is not valid. A bare number is seconds."""
    parts = re.findall(r"([0-9]{1,9}(?:\.[0-9]+)?)(ms|[smhdwMy]?)", text)
    if not parts or "".join(number + unit for number, unit in parts) != text.replace(" ", ""):
        return None
    return min(sum(float(number) * _UNITS_S[unit] for number, unit in parts), MAX_TIME_S)


def is_nginx(text: str) -> bool:
    """Return whether a text looks like an nginx configuration."""
    return bool(_IS_NGINX.search(text))


def is_nginx_file(file: Path, head: str) -> bool:
    """Return whether a file is an nginx configuration, and not a manifest that quotes one."""
    is_manifest = file.suffix.lower() in (".yaml", ".yml", ".json") or re.search(r"^(apiVersion|services):", head, re.M)
    return not is_manifest and not head.lstrip().startswith(("{", "[")) and file.is_file() and is_nginx(head)


def parse(text: str, file: str, first_line: int = 1) -> list[Directive]:
    """Return the top-level directives. A semicolon that is missing before a well-known directive is added.

    Raises: DsimError where braces or other semicolons do not match.
    """
    last_word_line = first_line
    stack, words, line, where = [Directive("", [], file)], list[str](), first_line, file
    text, position = text.strip("\ufeff\x1a\0").replace("\r\n", "\n").replace("\r", "\n"), 0
    while token := _TOKEN.search(text, position):
        mark, position = token["mark"], token.end()
        if mark == "}":
            if words or len(stack) == 1:
                raise _syntax_error(f"{file}:{line}", "a ; is missing before }" if words else "this } closes no block")
            stack.pop()
        elif mark:
            name, *arguments = words or [""]
            stack[-1].block.append(directive := Directive(name, arguments, where))
            words = []
            if mark == "{":
                stack.append(directive)
                position = _end_of_lua(text, position) if name.endswith("_by_lua_block") else position
            if len(stack) > MAX_DEPTH:
                raise _syntax_error(where, "blocks are nested too deeply")
        elif not token["space"]:
            if words and _is_next_directive(token["word"] or "", words, starts_line=line > last_word_line):
                stack[-1].block.append(Directive(words[0], words[1:], where, lacks_semicolon=True))
                words = []
            last_word_line = line
            where = where if words else f"{file}:{line}"
            words.append(token["word"] or token["double"] or token["single"] or "")
        line += text.count("\n", token.start(), position)
    if words or len(stack) > 1:
        raise _syntax_error(
            where if words else stack[-1].where, "a ; is missing" if words else "this block is not closed"
        )
    return stack[0].block


def _is_next_directive(word: str, words: list[str], *, starts_line: bool) -> bool:
    """Return whether a word begins a directive, although the one with `words` has not ended."""
    if starts_line or (word == words[0] == "server" and len(words) > 1):
        return bool(_SETTING.fullmatch(word) or _STARTS_DIRECTIVE.fullmatch(word))
    return len(words) > 1 and bool(_SETTING.fullmatch(word))


def _end_of_lua(text: str, start: int) -> int:
    """Return the position of the brace that closes a block of Lua code, or else the end of the text."""
    depth = 1
    for token in _LUA_TOKEN.finditer(text, start):
        depth += {"{": 1, "}": -1}.get(token[0], 0)
        if not depth:
            return token.start()
    return len(text)


def expand_includes(files: Mapping[str, list[Directive]]) -> tuple[Directive, list[Directive]]:
    """Replace each `include` by the directives of the files that it matches, as `ngx_conf_include` does.

    `files` has the directives of each file by its path in the container. Returns a block with all files that no other
    includes, and the includes that match no file, except those of the image's own files and wildcards.
    """
    paths = {path: re.sub(r"/templates/(.*)\.template$", r"/conf.d/\1", path) for path in files}  # as the image does
    included, missing, room = set[str](), list[Directive](), [MAX_EXPANDED_DIRECTIVES]

    def expanded(block: list[Directive], above: tuple[str, ...]) -> Iterator[Directive]:
        for item in block:
            room[0] -= 1
            if item.name != "include" or not item.arguments:
                yield replace(item, block=list(expanded(item.block, (*above, ""))))
                continue
            pattern = item.arguments[0]
            matches = sorted(
                path
                for path in files
                if PurePosixPath(paths[path]).match(pattern.lstrip("./") or "?") and path not in above
            )
            included.update(matches)
            if room[0] < 0 or len(above) > MAX_DEPTH or not (matches or _NEEDS_NO_FILE.search(pattern)):
                missing.append(item)
            else:
                yield from (inner for path in matches for inner in expanded(files[path], (*above, path)))

    blocks = {path: list(expanded(block, (path,))) for path, block in files.items()}
    roots = [path for path in blocks if path not in included] or list(blocks)[:1]
    return Directive("", [], "", [item for path in roots for item in blocks[path]]), missing


def _syntax_error(where: str, cause: str) -> DsimError:
    return DsimError(f"{where}: is not a valid nginx configuration ({cause}); check it with nginx -t")
