"""Documents name only what exists."""

import re
from collections.abc import Callable

import sim
import sim.engine
from tests.tidy.sources import ROOT, modules, name_of, names_defined, project_files

DOCUMENTS = [path for path in project_files() if path.suffix == ".md"]
TEXTS = [*DOCUMENTS, *sorted(modules().values())]
LINK = re.compile(r"\]\(([^)#\s]+)(?:#[^)]*)?\)")
QUOTED_MARKDOWN = re.compile(r"^~~~markdown\n.*?^~~~$", re.DOTALL | re.MULTILINE)
PATH = re.compile(r"`((?:sim|tests|docs|scenarios|course|benchmarks|notebooks|results|\.ci)/[\w./{},*-]*)`")
DOTTED = re.compile(r"`(sim(?:\.\w+)+)(?:\(.*?\))?`")
TARGET = re.compile(r"`make ([a-z]+)[a-z-]*`")


def test_links_resolve() -> None:
    dead = [
        f"{name_of(document)}: {link}"
        for document in DOCUMENTS
        for link in LINK.findall(QUOTED_MARKDOWN.sub("", document.read_text("utf-8")))
        if "://" not in link and not link.startswith("mailto:") and not (document.parent / link).exists()
    ]
    assert not dead, "\n".join(dead)


def test_paths_exist() -> None:
    assert not dead_names(PATH, _exists)


def test_dotted_names_exist() -> None:
    """The changelog also names what is gone."""
    assert [hit for hit in dead_names(DOTTED, _is_defined) if not hit.startswith("CHANGELOG.md ")] == []


def test_make_targets_exist() -> None:
    assert not dead_names(TARGET, _is_target)


def dead_names(pattern: re.Pattern[str], exists: Callable[[str], bool]) -> list[str]:
    """What documents and the package name that does not exist."""
    named = [(name_of(text), name) for text in TEXTS for name in pattern.findall(text.read_text("utf-8"))]
    assert named
    return [f"{text} names {name}" for text, name in named if not exists(name)]


def test_the_order_of_call_policies_is_that_of_the_code() -> None:
    from sim.model.filters import FILTERS

    told = (ROOT / "docs/guide/calls.md").read_text("utf-8").partition("**Order**")[2].partition("balancer")[0]
    assert re.findall(r"`(\w+)`", told) == ["deadline", *FILTERS]


def _exists(path: str) -> bool:
    """A path, a pattern, or `a/{b,c}/`."""
    choice = re.search(r"\{([^}]*)\}", path)
    if choice:
        return all(_exists(path.replace(choice.group(), option)) for option in choice.group(1).split(","))
    return any(ROOT.glob(path.rstrip("/"))) if "*" in path else (ROOT / path).exists()


def _is_target(name: str) -> bool:
    return re.search(rf"^{name}:", (ROOT / "Makefile").read_text("utf-8"), re.MULTILINE) is not None


def _is_defined(name: str) -> bool:
    """A module, or a name (and its member) of one."""
    if name.startswith("sim.report."):
        return hasattr(sim.report, name.removeprefix("sim.report."))
    parts = name.split(".")
    for cut in range(len(parts), 0, -1):
        module = ".".join(parts[:cut])
        if module in modules():
            rest = parts[cut:]
            return not rest or ".".join(rest) in names_defined(modules()[module]) or _is_offered(module, rest)
    return False


def _is_offered(module: str, rest: list[str]) -> bool:
    """`sim` and `sim.engine` import names when they are used."""
    offered = {"sim": dir(sim), "sim.engine": sim.engine.__all__}
    return len(rest) == 1 and rest[0] in offered.get(module, ())


def test_the_tours_of_the_code_use_its_current_names() -> None:
    simulator = ("sim.kernel.", "sim.engine.", "sim.model.steps", "sim.systems.registries.", "sim.systems.protocols.")
    defined = {
        name for module, path in modules().items() if module.startswith(simulator) for name in names_defined(path)
    }
    text = "".join((ROOT / f"internals/life-of-a-{tour}.md").read_text("utf-8") for tour in ("request", "lease"))
    named = set(re.findall(r"`([\w.]+)`", text)) - {"S", "etcd", "call"}
    assert len(named) > 40
    assert sorted(named - defined) == []
