"""A store is one folder: no code outside it knows its name, except where processes get their clients."""

import ast
import re
from collections.abc import Iterator
from typing import TypeGuard

import pytest

from sim.systems.stores import STORES, Store
from tests.tidy.sources import ROOT, all_nodes, modules, tree_of

FOLDERS = sorted(path.parent.name for path in (ROOT / "sim/systems/stores").glob("*/__init__.py"))
ALSO = {"postgres": ("postgresql", "patroni", "wal"), "rabbitmq": ("rabbit",)}
"""Other words that give a store away."""
MAY_NAME = {"sim.systems.registries", "sim.systems.registries.redis"}
"""The old names of modules; and the registry `redis`, which is another kind with a folder of its own."""
CLIENTS = "sim.data.", "sim.systems.python.process."
MAELSTROM = "sim.systems.maelstrom.", "sim.ui.cli.maelstrom."
"""Maelstrom has a workload named kafka, which does not use the store."""
EXAMPLE_IN_A_FORM = "sim.scenario.sections.profiles", "redis"
"""The example of `client_of`. Asking the stores for it would import all of them with every scenario."""
OWN_FOLDERS = tuple(f"sim.systems.{package}.{kind}." for package in ("stores", "registries") for kind in STORES)
MAY_DECIDE = *OWN_FOLDERS, "sim.importers.", "sim.scenario.builder.types.", *MAELSTROM
"""Besides the stores: what translates real products into scenario keys, and what is generated from the stores."""
CLIENT_LIBRARY = "redis-py"
"""The name of a profile and of its transport, which are data."""
AUXILIARY_SUFFIX = re.compile(r"-(agent|cache|controller|data|dcs|node|pgbouncer|prober|resolver|sentinel)-?")


def _is_prose(node: ast.AST) -> TypeGuard[ast.Expr]:
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)


def words_in(tree: ast.AST) -> Iterator[str]:
    """Of names, imports and texts. Docstrings and comments may cite any system."""
    prose = {id(node.value) for node in all_nodes(tree) if _is_prose(node)}
    for node in all_nodes(tree):
        for _, value in ast.iter_fields(node):
            if isinstance(value, str) and id(node) not in prose:
                text = value.replace(CLIENT_LIBRARY, "")
                yield from (word.lower() for word in re.findall(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])", text))


def test_no_code_outside_its_folder_names_a_store() -> None:
    owners = {word: name for name in FOLDERS for word in (name, *ALSO.get(name, ()))}
    hits = [
        f"{module} names {word}; declare it in sim/systems/stores/{owners[word]}, and use it through Store"
        for module, path in modules().items()
        if module not in MAY_NAME and not module.startswith("sim.systems.registries.redis.")
        if not f"{module}.".startswith(CLIENTS)
        if module != "sim.scenario.builder.types"  # generated from the stores' own declarations
        if re.search("|".join(owners), path.read_text("utf-8").lower())  # much faster than parsing every file
        for word in sorted(set(words_in(tree_of(path))) & owners.keys())
        if not (word == "kafka" and f"{module}.".startswith(MAELSTROM))
        if (module, word) != EXAMPLE_IN_A_FORM
        if not f"{module}.".startswith(f"sim.systems.stores.{owners[word]}.")
    ]
    assert not hits, "\n".join(hits)


@pytest.mark.parametrize(
    "code", ["kind == 'redis'", "from sim.systems.stores.redis import x", "RedisCache()", "x.REDIS_PORT"]
)
def test_the_check_detects_a_store_name(code: str) -> None:
    assert "redis" in words_in(ast.parse(code))


def decisions_in(tree: ast.AST) -> Iterator[str]:
    """Yield each kind of store that is compared, matched or listed, and each suffix of an auxiliary service."""
    for node in all_nodes(tree):
        match node:
            case ast.Compare(left, _, others):
                candidates = [left, *others]
            case ast.Tuple(items) | ast.List(items) | ast.Set(items) | ast.Dict(items):
                candidates = items
            case ast.MatchValue(value) | ast.Subscript(_, value):
                candidates = [value]
            case ast.Constant(str(text)) if AUXILIARY_SUFFIX.fullmatch(text):
                candidates = []
                yield text
            case _:
                candidates = []
        yield from (one.value for one in candidates if isinstance(one, ast.Constant) and one.value in STORES)


def test_no_shared_code_decides_by_the_kind_or_the_name_of_a_store() -> None:
    """It also covers etcd and Consul, which advice and examples may name."""
    mention = re.compile(f"""["']({"|".join(STORES)})["']|{AUXILIARY_SUFFIX.pattern}["']""")
    hits = [
        f"{module} decides by {word!r}; let the store declare that fact"
        for module, path in modules().items()
        if module != "sim.systems.registries"  # it lists its own folders
        if not f"{module}.".startswith(MAY_DECIDE) and mention.search(path.read_text("utf-8"))
        for word in sorted(set(decisions_in(tree_of(path))))
    ]
    assert not hits, "\n".join(hits)


@pytest.mark.parametrize(
    "code", ["kind == 'etcd'", "kind in ('a', 'etcd')", "{'consul': 1}", "name.endswith('-sentinel')", "f'{name}-dcs'"]
)
def test_the_check_detects_a_decision(code: str) -> None:
    assert len(list(decisions_in(ast.parse(code)))) == 1


def test_each_folder_is_the_store_of_its_name() -> None:
    own = {name: kind.__module__ for name, kind in STORES.items() if issubclass(kind, Store)}
    assert {name: module for name, module in own.items() if module.startswith("sim.")} == {
        n: f"sim.systems.stores.{n}" for n in FOLDERS
    }
