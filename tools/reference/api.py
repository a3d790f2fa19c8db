"""Generate the Python API reference.

Objects are found by importing them. Their signatures and docstrings are read from the source, because the docstrings of
attributes do not exist at run time and compiled hooks hide their signatures.
"""

import ast
import inspect
import re
import textwrap
from annotationlib import Format, get_annotations
from collections.abc import Iterator
from dataclasses import is_dataclass
from functools import cache
from importlib import import_module
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

import sim
from sim.kernel.rpc.hooked import HookPlugin
from sim.search.challenges.challenge import Challenge
from sim.workloads import Workload
from tools.reference.annotations import parse_unquoted
from tools.reference.markdown import code, from_docstring, page, summary
from tools.reference.unlisted import unlisted_members

PLUGIN_API = {
    "sim.workloads": (
        "KeyValue",
        "Broadcast",
        "Counter",
        "UniqueIds",
        "Bank",
        "Stock",
        "Mutex",
        "Delivery",
        "ListAppend",
        "Workload",
        "Operation",
        "Violation",
        "check_linearizable",
    ),
    "sim.data": (
        "Cassandra",
        "Consul",
        "ConsulError",
        "Etcd",
        "EtcdError",
        "Memcached",
        "Producer",
        "QueueMessage",
        "DatabaseError",
        "DeadlockDetected",
        "LockError",
        "LockNotOwnedError",
        "Postgres",
        "Redis",
        "Resource",
        "ResponseError",
        "SerializationFailure",
        "Transaction",
        "UniqueViolation",
        "WatchError",
    ),
    "sim.model.balancing": ("Policy", "register", "uniform", "NOBODY"),
    "sim.model.filters": ("Filter", "register", "refuse", "SEND", "SHED", "CONNECT_TIMEOUT"),
    "sim.model.limits": ("Limit", "register", "TAKE", "TAKE_NEWEST", "REFUSE", "DROP_OLDEST"),
    "sim.model.steps": ("HookedStep", "register"),
    "sim.model.steps.hooked": ("Hooked",),
    "sim.systems.scaling": ("Scaler", "register"),
    "sim.systems.failures": ("NodesForm", "fault"),
    "sim.model": ("Fault", "all_of", "Endpoint"),
    "sim.model.machines": ("Threads",),
    "sim.systems.base": ("System",),
    "sim.systems.registries": ("Registry", "setting"),
    "sim.engine.daemons": ("Daemon",),
    "sim.systems.stores": ("Store",),
    "sim.engine.measures": ("Measure", "register"),
    "sim.accounting.registry": ("mechanism",),
    "sim.accounting.account": ("Account",),
    "sim.accounting.resource": ("Resource", "Relaxation", "CONTENDED"),
    "sim.core.distributions": ("Parameter",),
    "sim.core.parameters": ("required_setting",),
}
"""The names that plugins import, by module."""

NOTEBOOK_API = {
    "sim.ui.report.sliders": ("interact",),
    "sim.ui.report.style": ("STYLE",),
    "sim.ui.report.plots": ("topology", "network", "sequence"),
    "sim.engine": ("Simulation", "Simulation.run"),
    "sim.model": ("Component", "Component.start"),
    "sim.systems.protocols.swim": ("SwimConfig", "SERF"),
    "sim.systems.registries.gossip_member": ("GossipPool", "GossipMember"),
}
"""The names that notebooks import, by module. A class shows its constructor or fields, and the methods named here."""

ARGUMENTS = {
    "sim.search.counterexamples.result": ("Counterexamples", "Counterexample"),
    "sim.search.decisions.breaking_points": ("BreakingPoints",),
    "sim.experiment.selection.selection": ("Selection",),
    "sim.experiment.selection.sweeps": ("SweepSelection",),
    "sim.experiment.selection.breakdown.breakdown": ("Breakdown",),
    "sim.engine.recording.meters": ("ServiceMetrics", "Window"),
    "sim.engine.behaviours": ("Request",),
    "sim.engine.cluster": ("Cluster",),
    "sim.engine.observed.run": ("Counts", "LatencyStats", "Scope"),
    "sim.systems.python.policies": ("RequestInfo", "Response", "Server"),
}
"""The classes of the objects that a user's own logic receives, or that methods return, by module."""

SHARED_BASES = {
    "sim.Process": "#simprocess",
    "sim.workloads.Workload": "#simworkloadsworkload",
    "sim.kernel.rpc.hooked.HookPlugin": "#hookplugin",
    "sim.systems.base.System": "#simsystemsbasesystem",
}
"""The classes whose members are not repeated under their subclasses, each with its anchor on their page."""

FUNCTIONS = """\
# Python API: functions

All names on this page are available after `import sim`. The functions return the [result classes](results.md).
`sim.__version__` is the version of dsim, as a string. Each command has a function of its name (`break_` for `break`).
`from sim import *` leaves out `sim.list` and `sim.format`, so that they do not hide Python's built-in functions.

A `ScenarioLike` is a [`System`](builder.md), a `Scenario`, a dict with the keys of a scenario file, a path, or the name
of a gallery scenario.

These pages have a line for each name that programs and plugins use. `help(sim.run)`, or `sim.run?` in a notebook, gives
its arguments, their types and its errors. Everything that the manual does not show is internal, and can change in
any release.
"""
SIMILAR_NAMES = Path(__file__).with_name("similar_names.md")
RESULTS = """\
# Python API: result classes

The [functions](index.md) return these objects, or pass them to your own logic. You do not construct them yourself.
`help` has the details of each method, as in `help(results.select)`.
"""
PLUGINS = """\
# Python API: plugins

Plugins import these names. [The guide to plugins](../../guide/extending.md) has a complete example of each kind,
and `help` has the details of each function and method.
"""
NOTEBOOKS = """\
# Python API: notebooks

~~~python
import matplotlib.pyplot as plt
from ipywidgets import IntSlider

import sim
from sim.ui.report.sliders import interact
from sim.ui.report.style import STYLE

plt.rcParams.update(STYLE)  # your own plots look like dsim's


def latency(percent):
    return sim.run(sim.load("quickstart", {"run.load": f"{percent}%"}), replications=1).select().plot("p50")


interact(latency, percent=IntSlider(100, min=50, max=200, step=50))
~~~

The [notebooks of the course](../../../notebooks/README.md) import these names, beside the [functions](index.md) and the
[builder](builder.md). [The Python guide](../../guide/python.md) covers tables, plots and the live page.
"""
Definition = tuple[ast.stmt, str]
"""A statement that defines a name, and its docstring."""


def functions_page() -> str:
    values = {f"sim.{name}": getattr(sim, name) for name in dir(sim)}
    blocks = [FUNCTIONS, SIMILAR_NAMES.read_text("utf-8")]
    for name, value in values.items():
        if (first := next(other for other in values if values[other] is value)) != name:
            blocks += [f"## `{name}`", f"The same as `{first}`."]
        elif value is sim.System:
            blocks += [f"## `{name}`", "See [building a system](builder.md)."]
        elif inspect.isclass(value) and value not in result_classes():
            blocks += _class("##", name, value)
        elif inspect.isfunction(value):
            blocks += _function("##", name, _definition(value), _returned_class(value))
            members = (member for member in vars(value) if not member.startswith("_"))
            blocks += [block for member in members for block in _member(name, import_module(value.__module__), member)]
        elif inspect.isclass(value):
            blocks += [f"## `{name}`", f"See [`{value.__name__}`](results.md#{value.__name__.lower()})."]
        elif inspect.ismodule(value):
            blocks += [f"## `{name}`", from_docstring(value.__doc__)]
            blocks += [block for member in value.__all__ for block in _member(name, value, member)]
    return page(blocks)


def results_page() -> str:
    classes = (block for cls in result_classes() for block in _class("##", cls.__name__, cls))
    return page([RESULTS, *classes, "## Plots of `Results`", "\n".join(_plots())])


def plugins_page() -> str:
    blocks = [PLUGINS, *_class("##", HookPlugin.__name__, HookPlugin)]
    for module, names in PLUGIN_API.items():
        blocks.append(f"## `{module}`")
        blocks += [block for name in names for block in _member(module, import_module(module), name)]
    return page(blocks)


def notebooks_page() -> str:
    blocks = [NOTEBOOKS]
    for module, names in NOTEBOOK_API.items():
        blocks.append(f"## `{module}`")
        blocks += [block for name in names for block in _notebook_name(module, name)]
    return page(blocks)


def _notebook_name(module: str, name: str) -> Iterator[str]:
    owner, _, method = name.partition(".")
    cls = getattr(import_module(module), owner)
    if not inspect.isclass(cls):
        yield from _member(module, import_module(module), name)
    elif method:
        yield from _function("####", name, public_members(cls)[method])
    elif is_dataclass(cls):
        yield from _class("###", f"{module}.{name}", cls)
    else:
        node, text = _definition(cls)
        if constructor := _definitions(node.body).get("__init__"):
            yield from _function("###", f"{module}.{name}", (constructor[0], text))
        else:
            yield from (f"### `{module}.{name}`", from_docstring(text))


def result_classes() -> list[type]:
    """Return the classes that the functions of `sim` return."""
    functions = [value for name in sim.__all__ if inspect.isfunction(value := getattr(sim, name))]
    functions += [Challenge.grade, Challenge.grade_folder]
    classes = {cls for function in functions if (cls := _returned_class(function))}
    classes |= {getattr(import_module(module), name) for module, names in ARGUMENTS.items() for name in names}
    return sorted(classes, key=lambda cls: cls.__name__)


def _plots() -> Iterator[str]:
    """Describe the members of `Results.plot`: functions that are bound to the results, and closures."""
    for name, plot in sorted(vars(sim.Results.plot.fget(object())).items()):
        node = parse_unquoted(textwrap.dedent(inspect.getsource(plot))).body[0]
        if inspect.ismethod(plot):
            del node.args.args[0]
        yield _method_line(f"Results.plot.{name}", (node, ast.get_docstring(node) or ""))


def _returned_class(function: Any) -> type | None:
    found = function.__globals__.get(get_annotations(function, format=Format.STRING).get("return"))
    return found if inspect.isclass(found) and found.__module__.startswith("sim.") else None


def _member(module_name: str, module: Any, name: str) -> Iterator[str]:
    value, title = getattr(module, name), f"{module_name}.{name}"
    if inspect.isclass(value) and value in result_classes():
        yield from (f"### `{title}`", f"See [`{value.__name__}`](results.md#{value.__name__.lower()}).")
    elif inspect.isclass(value):
        yield from _class("###", title, value)
    else:
        definition = _find(module.__name__, name)
        if isinstance(definition[0], ast.FunctionDef):
            yield from _function("###", title, definition)
        else:
            yield from (f"### `{title}`", from_docstring(definition[1]) or code(ast.unparse(definition[0]), "python"))


def _class(level: str, title: str, cls: type) -> Iterator[str]:
    yield f"{level} `{title}`"
    text = _definition(cls)[1]
    yield from_docstring(text) if issubclass(cls, HookPlugin) else summary(text)  # only the docstring lists its hooks
    members = listed_members(cls)
    if base := next((base for base in cls.__mro__[1:] if base in _base_links()), None):
        yield f"It also has the members of [`{base.__name__}`]({_base_links()[base]})."
        inherited = listed_members(base)
        members = {name: own for name, own in members.items() if name not in inherited or own[1] != inherited[name][1]}
    if issubclass(cls, Workload) and (checks := [name for name in members if name.startswith("check_")]):
        guarantees = ", ".join(f"`{name.removeprefix('check_')}`" for name in checks)
        yield f"[Guarantees](../../guide/workloads.md#guarantees): {guarantees}."
        members = {name: member for name, member in members.items() if name not in checks}
    methods = {name: member for name, member in members.items() if _is_method(member[0])}
    attributes = {name: member for name, member in members.items() if name not in methods}
    described = [_attribute_line(cls, name, member) for name, member in attributes.items() if member[1]]
    yield "\n".join([*described, *map(_method_line, methods, methods.values(), strict=True)])
    if others := [_typed_name(cls, name, node) for name, (node, text) in attributes.items() if not text]:
        yield f"{'Further attributes' if described else 'Attributes'}: {', '.join(others)}."


def listed_members(cls: type) -> dict[str, Definition]:
    """Return the members of a class that the reference lists, including the inherited ones."""
    unlisted = unlisted_members(cls)
    return {name: member for name, member in public_members(cls).items() if name not in unlisted}


def public_members(cls: type) -> dict[str, Definition]:
    """Return the members without an underscore. One that has no docstring gets that of its base class."""
    members: dict[str, Definition] = {}
    for base in reversed(cls.__mro__):
        if base.__module__.startswith("sim."):
            for name, (node, text) in _definitions(_definition(base)[0].body).items():
                members[name] = node, text or members.get(name, (node, ""))[1]
    return {name: member for name, member in members.items() if not name.startswith("_")}


@cache
def _base_links() -> dict[type, str]:
    """Return the links to the base classes whose members are listed only once."""
    return {resolve_name(path): link for path, link in SHARED_BASES.items()}


def _attribute_line(cls: type, name: str, definition: Definition) -> str:
    """Return an attribute with its whole docstring, unless it is a property, whose docstring `help` shows."""
    node, text = definition
    meaning = summary(text) if isinstance(node, ast.FunctionDef) else " ".join(from_docstring(text).split())
    return f"- {_typed_name(cls, name, node)}: {meaning}"


def _typed_name(cls: type, name: str, node: ast.stmt) -> str:
    if annotation := _type(node):
        return f"`{name}: {annotation}`"
    return f"`{name}{_wrapped_signature(inspect.getattr_static(cls, name, None))}`"


def _method_line(name: str, definition: Definition) -> str:
    node, text = definition
    return f"- `{name}({', '.join(_parameters(node.args))})`: {summary(text)}".removesuffix(": ")


def _function(level: str, title: str, definition: Definition, returned: type | None = None) -> Iterator[str]:
    node, text = definition
    yield f"{level} `{title}`"
    result = f" → [`{returned.__name__}`](results.md#{returned.__name__.lower()})" if returned else ""
    signature = f"{title.rpartition('.')[2]}({', '.join(_parameters(node.args))})"
    yield f"`{signature}`{result}: {summary(text)}".removesuffix(": ")


def _parameters(arguments: ast.arguments) -> list[str]:
    def written(argument: ast.arg, default: ast.expr | None = None) -> str:
        if default is None:
            return argument.arg
        return f"{argument.arg}={'…' if isinstance(default, ast.Lambda) else ast.unparse(default)}"

    positional = [*arguments.posonlyargs, *arguments.args]
    defaults = [None] * (len(positional) - len(arguments.defaults)) + arguments.defaults
    parameters = list(map(written, positional, defaults, strict=True))
    if arguments.posonlyargs:
        parameters.insert(len(arguments.posonlyargs), "/")
    if arguments.vararg or arguments.kwonlyargs:
        parameters.append("*" + (written(arguments.vararg) if arguments.vararg else ""))
    parameters += map(written, arguments.kwonlyargs, arguments.kw_defaults, strict=True)
    if arguments.kwarg:
        parameters.append("**" + written(arguments.kwarg))
    return [parameter for parameter in parameters if parameter not in ("self", "cls")]


def _is_method(node: ast.stmt) -> bool:
    is_function = isinstance(node, ast.FunctionDef)
    return is_function and not any(re.search("property|setter", ast.unparse(mark)) for mark in node.decorator_list)


def _type(node: ast.stmt) -> str:
    annotation = getattr(node, "annotation", None) or getattr(node, "returns", None)
    return re.sub(r"^ClassVar\[(.*)\]$", r"\1", ast.unparse(annotation)) if annotation else ""


def _wrapped_signature(attribute: object) -> str:
    """Return the signature of the method that an attribute wraps, as a command of the Redis client does, or nothing."""
    if not inspect.isfunction(method := getattr(attribute, "__wrapped__", None)):
        return ""
    node = parse_unquoted(textwrap.dedent(inspect.getsource(method))).body[0]
    return f"({', '.join(_parameters(node.args))})"


def _definition(value: Any) -> Definition:
    if inspect.isfunction(function := inspect.unwrap(value)):  # `sim` may have given it another name
        return _find(function.__globals__["__name__"], function.__code__.co_name)
    return _find(value.__module__, value.__name__)


def _find(module: str, name: str) -> Definition:
    """Return the definition of a top-level name, following imports."""
    body = _source(module)
    if found := _definitions(body).get(name):
        return found
    for node in (*body, *(inner for outer in body if isinstance(outer, ast.If) for inner in outer.body)):
        if isinstance(node, ast.ImportFrom):
            for alias in node.names:
                if (alias.asname or alias.name) == name:
                    return _find(node.module, alias.name)
    raise LookupError(f"{module} does not define {name}")


@cache
def _source(module: str) -> list[ast.stmt]:
    """Return the statements of a module, with the values of constants in place of their names as defaults."""
    namespace = vars(import_module(module))
    body = parse_unquoted(Path(namespace["__file__"]).read_text("utf-8")).body

    def resolved(default: ast.expr | None) -> ast.expr | None:
        value = namespace.get(default.id) if isinstance(default, ast.Name) else None
        return ast.Constant(value) if isinstance(value, str | int | float) else default

    for node in (*body, *(inner for outer in body if isinstance(outer, ast.ClassDef) for inner in outer.body)):
        if isinstance(node, ast.FunctionDef):
            node.args.defaults = list(map(resolved, node.args.defaults))
            node.args.kw_defaults = list(map(resolved, node.args.kw_defaults))
    return body


def _targets(node: ast.Assign | ast.AnnAssign | ast.TypeAlias) -> list[ast.expr]:
    if isinstance(node, ast.TypeAlias):
        return [node.name]
    return node.targets if isinstance(node, ast.Assign) else [node.target]


def _definitions(body: list[ast.stmt]) -> dict[str, Definition]:
    found: dict[str, Definition] = {}
    for node, following in zip(body, [*body[1:], None], strict=True):
        if isinstance(node, ast.FunctionDef | ast.ClassDef):
            found[node.name] = node, ast.get_docstring(node) or ""
        elif isinstance(node, ast.Assign | ast.AnnAssign | ast.TypeAlias):
            has_docstring = isinstance(following, ast.Expr) and isinstance(following.value, ast.Constant)
            text = str(following.value.value) if has_docstring else ""
            for target in _targets(node):
                for leaf in getattr(target, "elts", [target]):
                    if isinstance(leaf, ast.Name):
                        found[leaf.id] = node, text
    return found
