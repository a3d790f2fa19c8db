"""Find the statements that change an imported module, such as `json.cache = {}` or `ENCODERS[Money] = str`."""

import ast
from collections.abc import Iterable, Iterator
from functools import lru_cache

from sim.core.user_files import package_of

MUTATING_METHODS = frozenset({"add", "append", "clear", "extend", "insert", "pop", "setdefault", "update"})
PER_INSTANCE = ("os.environ", "sys.meta_path", "sys.path")
"""The parts of shared modules of which each instance has its own."""


@lru_cache(maxsize=4096)
def changed_packages(source: bytes) -> frozenset[str]:
    """Return the top-level modules whose variables some source code visibly changes."""
    nodes = [node for statement in _statements(source) for node in ast.walk(statement)]
    return _packages_of(filter(None, map(_changed_expression, nodes)), _imported_variables(nodes))


@lru_cache(maxsize=64)
def configured_packages(*sources: bytes | str) -> frozenset[str]:
    """Return the top-level modules that running a file, or the cells of a notebook, changes or calls for an effect."""
    nodes = list(_executed_nodes([statement for source in sources for statement in _statements(source)]))
    changed = filter(None, map(_changed_expression, nodes))
    called = filter(None, map(_called_for_effect, nodes))
    return _packages_of([*changed, *called], _imported_variables(nodes))


def _statements(source: bytes | str) -> list[ast.stmt]:
    try:
        return ast.parse(source).body
    except SyntaxError:  # running the code reports it
        return []


def _packages_of(expressions: Iterable[ast.expr], imported: dict[str, str]) -> frozenset[str]:
    packages = set()
    for expression in expressions:
        variable, dot, rest = ast.unparse(expression).replace("[", ".").replace("(", ".").partition(".")
        if variable in imported and not (imported[variable] + dot + rest).startswith(PER_INSTANCE):
            packages.add(package_of(imported[variable]))
    return frozenset(packages)


def _executed_nodes(statements: list[ast.stmt]) -> Iterator[ast.AST]:
    """Yield the nodes outside functions, and those in the module's own functions that they call for an effect."""
    bodies = {one.name: one.body for one in statements if isinstance(one, ast.FunctionDef)}
    pending: list[ast.AST] = [*statements]
    for node in pending:
        yield node
        if not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            pending += ast.iter_child_nodes(node)
        if isinstance(function := _called_for_effect(node), ast.Name):
            pending += bodies.pop(function.id, [])


def _called_for_effect(node: ast.AST) -> ast.expr | None:
    """Return the function of a statement that discards its result, such as `cache.setup(url)`."""
    match node:
        case ast.Expr(value=ast.Call(func=function) | ast.Await(value=ast.Call(func=function))):
            return function
    return None


def _imported_variables(nodes: list[ast.AST]) -> dict[str, str]:
    """Return the dotted name behind each variable that only imports assign."""
    imported, reused = dict[str, str](), set[str]()
    for node in nodes:
        match node:
            case ast.Import(names=aliases):
                for alias in aliases:
                    name = alias.name if alias.asname else package_of(alias.name)
                    imported[alias.asname or name] = name
            case ast.ImportFrom(module=module, names=aliases, level=0):
                imported |= {alias.asname or alias.name: f"{module}.{alias.name}" for alias in aliases}
            case ast.Name(id=name, ctx=ast.Store()) | ast.arg(arg=name):
                reused.add(name)
    return {variable: name for variable, name in imported.items() if variable not in reused}


def _changed_expression(node: ast.AST) -> ast.expr | None:
    match node:
        case ast.Attribute(ctx=ast.Store()) | ast.Subscript(ctx=ast.Store()):
            return node
        case ast.Call(func=ast.Name(id="setattr"), args=[owner, *_]):
            return owner
        case ast.Call(func=ast.Attribute(value=ast.Attribute() as owner, attr=method)) if method in MUTATING_METHODS:
            return owner
    return None
