"""Read the worker settings of a `gunicorn.conf.py` without running it.

Source: gunicorn 26.1, `gunicorn/app/base.py` and `gunicorn/config.py`.
"""

import ast
import warnings
from collections.abc import Mapping

SETTINGS = ("workers", "threads", "worker_class")


def parse_gunicorn_file(text: str, environment: Mapping[str, str | None]) -> dict[str, tuple[str | None, int]]:
    """Return the value and the line of each of `SETTINGS` that the file assigns.

    Constants and look-ups in the environment are evaluated. Any other value, such as one that depends on the number of
    CPUs, is None.
    """
    try:
        with warnings.catch_warnings(action="ignore"):
            module = ast.parse(text)
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return dict.fromkeys(SETTINGS, (None, 1))
    names: dict[str, tuple[str | None, int]] = {}
    for statement in module.body:
        match statement:
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, ast.expr() as value):
                names[name] = _evaluate_expression(value, names, environment), statement.lineno
            case ast.If() | ast.Try() | ast.AugAssign():
                stored = (node for node in ast.walk(statement) if isinstance(node, ast.Name))
                names |= {node.id: (None, node.lineno) for node in stored if isinstance(node.ctx, ast.Store)}
    return {name: names[name] for name in SETTINGS if name in names}


def _evaluate_expression(
    node: ast.expr, names: Mapping[str, tuple[str | None, int]], environment: Mapping[str, str | None]
) -> str | None:
    match node:
        case ast.Constant(int() | str() as value):
            return str(value)
        case ast.Name(name) if name in names:
            return names[name][0]
        case ast.Call(ast.Name("int" | "str"), [argument]):
            return _evaluate_expression(argument, names, environment)
        case ast.Subscript(ast.Attribute(_, "environ"), ast.Constant(str(key))):
            return environment.get(key)
        case ast.Call(function, [ast.Constant(str(key)), *default]) if _reads_environment(function):
            if key in environment or not default:
                return environment.get(key)
            return _evaluate_expression(default[0], names, environment)
    return None


def _reads_environment(function: ast.expr) -> bool:
    return ast.unparse(function).removeprefix("os.") in ("getenv", "environ.get")
