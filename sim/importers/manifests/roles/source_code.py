"""Search a service's source code for the addresses that it uses, and for signs that it consumes or publishes.

This is a text search with the patterns in `products.toml`. Nothing is parsed or run, so every result is a guess. Only
locations and the names of known services reach the scenario.
"""

import os
import re
from collections import Counter
from collections.abc import Container, Iterator
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path
from typing import NamedTuple

from sim.core.confinement import is_readable
from sim.core.errors import DsimError
from sim.importers.manifests.syntax.documents import read_manifest_text
from sim.importers.products import name_words, product_pattern

MAX_FOLDERS, MAX_FILE_BYTES, MAX_BYTES, MAX_LINE_LENGTH = 2000, 200_000, 2_000_000, 400
STUB = "stub://"
"""The prefix of an address that is only the name in an RPC client, as in `NewCartServiceClient`."""
INJECTED = "@Value"
"""The identifier of an address that Spring takes from a setting."""
_GENERATED = re.compile(r"GrpcGenerated|GeneratedCode|protobufPackage|ServiceImplBase implements")
_COMMENT = re.compile(r"^\s*(?://|#|\*|/\*).*|\s(?://|#) .*")
_HINT = re.compile(r"://|:[0-9]{2}|URL|URI|HOST|ADDR|BROKER|SERVERS|ENDPOINT|DSN|SERVICE|[Hh]ost")
_LITERAL = re.compile(
    r"""(?:["'`]|\$\{[\w.-]+:)((?:[\w+:]+:///?|\S*@tcp\()[^"'`\s]+|[A-Za-z][\w.-]*:[0-9]{2,5}\b)"""
    r"""|(?i:host(?:name)?)["']?\)?\s*(?:[:=,]|\|\||\?\?|or)\s*["']([\w.-]+)["']"""
)
_LIST_ITEM = re.compile(r"""\s*[fr$]?(["'`])(?:(?!\1).)*\1[\s,;)\]]*""")
_VARIABLE = re.compile(r"""(?:env\.|["']|\$\{)([A-Z][A-Z0-9]*_[A-Z0-9_]+)\b""")
_ASSIGNED = re.compile(r"""\b([A-Za-z_][\w-]*)["']?(?:: ?\w+)?\s*(?::?=|:(?![/0-9]))""")
_SPRING_VALUE = re.compile(r'@Value\s*\(\s*"\\?\$\{([a-z][\w.-]*)\}')
_FEIGN = re.compile(r'@FeignClient\s*\(\s*(?:[^()]{0,200}?\b(?:name|value)\s*=\s*)?"([\w${}.:-]+)"')
_HELPER = re.compile(r"\b(?:function|def|func|const|async) ((?i:consume|subscribe|publish)\w*)(?:\(| = (?:async )?\()")
_HELPER_USE = re.compile(r"\b((?i:consume|subscribe|publish)\w*+)(?:[()]| = )|target=(\w+)")


class CodeAddress(NamedTuple):
    """An address in code, the environment variable that it is the default of, and the name that it is assigned to. Any
    of them may be empty."""

    value: str
    variable: str
    identifier: str
    where: str


@dataclass
class SourceCode:
    """What the search of one folder found. `consumes`, `publishes` and `serves` locate the first evidence."""

    addresses: list[CodeAddress] = field(default_factory=list)
    words: Counter[str] = field(default_factory=Counter)
    """The number of files that have each identifier, in upper case."""
    consumes: str = ""
    publishes: str = ""
    serves: str = ""
    role: str = ""
    """`gateway` or `tool`, if the code forwards requests or only starts a registry or the like."""
    is_complete: bool = False
    """Whether there is code and all of it was searched, so that the absence of a word means something."""
    takes_jobs: str = ""
    """Where the code waits for a list or a stream of Redis."""
    acks_late: str = ""
    """Where it tells Celery to acknowledge tasks after they have run."""


def search_source_code(folder: Path, others: Container[Path] = ()) -> SourceCode:
    """Search a folder without its tests, its dependencies and the folders of `others`. Of a web front end, only the
    server's files count."""
    package = read_small_file(folder / "package.json") or ""
    is_front_end = bool(product_pattern("code", "browser_packages").search(package)) or (
        os.path.isfile(folder / "index.html") and not package
    )
    texts, code = dict[str, str](), SourceCode()
    size, (files, has_gaps) = 0, _source_files(folder, others)
    for file in files:
        path = file.relative_to(folder).as_posix()
        if is_front_end and not product_pattern("code", "front_end_servers").fullmatch(path):
            continue
        text = read_small_file(file)
        size += len(text or "")
        has_gaps |= text is None or size > MAX_BYTES
        if size > MAX_BYTES:
            break
        lines = (text or "").split("\n")
        text = "\n".join(_COMMENT.sub("", line[:MAX_LINE_LENGTH]) for line in lines)
        long_lines = (line for line in lines if len(line) > MAX_LINE_LENGTH)
        code.words.update(set(re.findall(r"\w+", " ".join([text, *long_lines]).upper())))
        if product_pattern("code", "programs").fullmatch(file.name):
            texts[Path(folder.name, path).as_posix()] = text
    code.addresses = [address for label, text in texts.items() for address in _addresses(text, label)]
    roles = (role for role in ("gateway", "tool") if any(map(product_pattern("code", role).search, texts.values())))
    code.role = next(roles, "")
    uses = Counter(called or target for text in texts.values() for called, target in _HELPER_USE.findall(text))
    code.consumes, code.publishes, code.serves, code.takes_jobs = (
        _first_use(texts, key, uses) for key in ("consumes", "publishes", "serves", "takes_jobs")
    )
    code.acks_late = _first_use(texts, "acks_late", uses)
    code.is_complete = bool(texts) and not has_gaps and not is_front_end
    code.serves = code.serves or _first_use(texts, "serves_rpc", uses)
    return code


def _source_files(folder: Path, others: Container[Path]) -> tuple[list[Path], bool]:
    """Return the files to search, and whether a limit left some out."""
    is_skipped = product_pattern("code", "skipped").fullmatch
    wanted = [product_pattern("code", key) for key in ("programs", "templates")]
    files = list[Path]()
    for number, (parent, folders, names) in enumerate(os.walk(folder)):
        if number == MAX_FOLDERS:
            return files, True
        is_package = "/src/main/" in Path(parent).as_posix()[len(str(folder)) :]  # as com/example
        folders[:] = sorted(name for name in folders if (is_package and name != "static") or not is_skipped(name))
        folders[:] = [name for name in folders if Path(parent, name) not in others]
        if number and all(name in names and os.path.isfile(folder / name) for name in ("package.json", "Dockerfile")):
            folders.clear()  # a project of its own
            continue
        for name in sorted(names):
            if any(pattern.fullmatch(name) for pattern in wanted) and not is_skipped(name):
                files.append(Path(parent, name))
    return files, False


def read_small_file(file: Path) -> str | None:
    try:
        is_small = is_readable(file) and file.is_file() and file.stat().st_size <= MAX_FILE_BYTES
        return read_manifest_text(file) if is_small else None
    except DsimError, OSError:
        return None


def _location(label: str, text: str, position: int) -> str:
    number = text.count("\n", 0, position) + 1
    return f"{label}:{number}"


def _addresses(text: str, label: str) -> Iterator[CodeAddress]:
    for stub in () if _GENERATED.search(text) else product_pattern("code", "stubs").finditer(text):
        yield CodeAddress(f"{STUB}{stub[stub.lastindex or 0]}", "", "", _location(label, text, stub.start()))
    for client in _FEIGN.finditer(text):
        yield CodeAddress(f"lb://{client[1]}", "", "", _location(label, text, client.start()))
    for setting in _SPRING_VALUE.finditer(text):
        name = re.sub(r"[.-]", "_", setting[1]).upper()
        if re.search("URL|URI|HOST|ADDRESS", name) and not product_pattern("code", "not_calls").search(setting[1]):
            yield CodeAddress("", name, INJECTED, _location(label, text, setting.start()))
    lines = text.split("\n")
    for number, line in enumerate(lines):
        if not _HINT.search(line):
            continue
        statement = _statement(lines, number)
        if product_pattern("code", "not_calls").search(statement):
            continue
        literals = [url or f"{host}:0" for url, host in _LITERAL.findall(line)]
        variable, assigned = _VARIABLE.search(statement), _ASSIGNED.search(statement)
        for value in literals or ([""] if variable else []):
            yield CodeAddress(
                value, variable[1] if variable else "", assigned[1] if assigned else "", f"{label}:{number + 1}"
            )


def _statement(lines: list[str], number: int) -> str:
    """Return a line; if it has only a string, then with the lines before it that open its list or expression."""
    first = number
    while first > max(number - 8, 0) and _LIST_ITEM.fullmatch(lines[first]):
        first -= 1
    return " ".join(lines[first : number + 1])


def _first_use(texts: dict[str, str], key: str, helper_uses: Counter[str]) -> str:
    """Locate the first match of a pattern, except in a helper that nothing calls: services often copy one module."""
    for label, text in texts.items():
        if key in ("consumes", "publishes") and not product_pattern("code", "brokers").search(text.lower()):
            continue
        for found in islice(product_pattern("code", key).finditer(text), 5):
            helper = _HELPER.findall(text[max(found.start() - 600, 0) : found.start()])[-1:]
            if not helper or helper_uses[helper[0]] > 1:
                return _location(label, text, found.start())
    return ""


def setting_name(address: CodeAddress) -> str:
    """Return the name of an address as that of a variable: `CART_URL` for `cartUrl`."""
    return address.variable or "_".join(name_words(address.identifier)).upper()
