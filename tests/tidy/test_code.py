"""Dead modules, banned calls, leftovers."""

import ast
import re
from pathlib import Path

from sim.importers.formats import FORMATS
from sim.systems.failures import FAULT_FORMS
from sim.systems.registries import REGISTRIES
from sim.systems.rollouts import STRATEGIES
from sim.systems.scaling import SCALERS
from sim.systems.stores import STORES
from sim.ui.cli.commands import COMMANDS
from tests.tidy.sources import imports_of, modules, name_of, nodes_of, project_files, python_files, tree_of

BANNED = {
    "random.": "draws come from sim.core.compiled.draws, keyed by name and position",
    "numpy.random.": "draws come from sim.core.compiled.draws, keyed by name and position",
    "time.time": "simulated time is env.now; a duration on the wall is time.perf_counter",
    "time.sleep": "nothing in a simulator waits for the wall clock",
    "datetime.datetime.now": "results must not depend on the day",
    "eval": "input is data, never code",
    "os.system": "use subprocess with a list",
}
"""Calls that no file of the package makes, by dotted name or prefix."""

ALLOWED = {
    ("sim/engine/processes/event_loop.py", "random.Random"),  # these three serve users' code, with repeatable seeds
    ("sim/engine/processes/sources.py", "numpy.random.MT19937"),
    ("sim/engine/processes/sources.py", "numpy.random.RandomState"),
    ("sim/core/user_random.py", "random.Random"),  # for users' code, and seeded by a named stream
    ("sim/ui/cli/simulate.py", "datetime.datetime.now"),  # names the folder of results
}

BANNED_IN_TESTS = re.compile(r"numpy\.random\.(?!default_rng$|Generator$|SeedSequence$|PCG64$)|random\.(?!Random$)\w+$")
"""Tests draw from generators with a seed of their own, never from global state."""

POSIX_MODULES = {"fcntl", "grp", "pwd", "resource", "termios", "tty"}
POSIX_NAMES = re.compile(
    r"\b(os|signal)\.(fork|getuid|killpg|sched_\w+|setsid|statvfs|sysconf|uname|"
    r"alarm|pthread_\w+|setitimer|SIGALRM|SIGHUP|SIGKILL)\b"
)
"""What Windows lacks."""

MARKS = re.compile(r"\b(TO" r"DO|FIX" r"ME|XX" r"X)\b")
MACHINE_PATH = re.compile(r"/(?<![\w.~$}]/)(?:wo" r"rk|ro" r"ot|ho" r"me|op" r"t|Us" r"ers|m" r"nt)/\w")

ENTRIES = {
    "sim.data",
    "sim.workloads",
    "sim",
    "sim.__main__",
    "sim.systems.maelstrom.worker",
    "sim.ui.mcp.worker",
    "sim.ui.report_function",
    "sim.ui.cli",
    "sim.ui.report.sliders",
    "sim.ui.testing",
}
"""Modules that nobody imports because they are where everything begins."""


def calls_in(path: Path) -> set[str]:
    """Dotted names of everything that a file calls, with imported names resolved."""
    names: dict[str, str] = {}
    functions = []
    for node in nodes_of(path):
        if isinstance(node, ast.Call):
            functions.append(node.func)
        elif isinstance(node, ast.Import):
            for alias in node.names:
                names[alias.asname or alias.name.split(".")[0]] = (
                    alias.name if alias.asname else alias.name.split(".")[0]
                )
        elif isinstance(node, ast.ImportFrom) and node.module and node.level == 0:
            for alias in node.names:
                names[alias.asname or alias.name] = f"{node.module}.{alias.name}"
    return {_dotted(function, names) for function in functions} - {""}


def _dotted(node: ast.expr, names: dict[str, str]) -> str:
    if isinstance(node, ast.Name):
        return names.get(node.id, node.id if node.id in ("eval", "exec") else "")
    if isinstance(node, ast.Attribute):
        base = _dotted(node.value, names)
        return f"{base}.{node.attr}" if base else ""
    return ""


def test_the_package_makes_no_banned_call() -> None:
    """But for the exceptions, each of which is needed."""
    calls = {(name_of(path), call) for path in modules().values() for call in calls_in(path)}
    hits = {
        (file, call): why
        for file, call in calls
        for banned, why in BANNED.items()
        if (call.startswith(banned) if banned.endswith(".") else call == banned)
    }
    assert hits.keys() == ALLOWED, "\n".join(f"{file} calls {call}: {why}" for (file, call), why in hits.items())


def test_the_package_names_the_encoding_of_every_text_file() -> None:
    """The default of Windows is a code page, which misreads UTF-8."""
    arguments_without_encoding = {"read_text": 0, "write_text": 1}
    hits = [
        f"{name_of(path)}:{node.lineno}"
        for path in modules().values()
        for node in nodes_of(path)
        if isinstance(node, ast.Call) and "encoding" not in {keyword.arg for keyword in node.keywords}
        if arguments_without_encoding.get(getattr(node.func, "attr", "")) == len(node.args)
    ]
    assert not hits


def test_printed_commands_are_quoted_for_the_users_shell() -> None:
    """The two importers write the commands of Linux containers."""
    quoting = {name_of(path) for path in modules().values() if calls_in(path) & {"shlex.quote", "shlex.join"}}
    importers = {"sim/importers/command_lines.py", "sim/importers/manifests/builds/start_scripts.py"}
    assert quoting == {"sim/core/shell.py", *importers}


def test_the_package_needs_no_posix() -> None:
    """No file imports at its top what Windows lacks, and none uses it without having looked (`hasattr`)."""
    nodes = [(path, node) for path in modules().values() for node in tree_of(path).body]
    imports = {(path, alias.name) for path, node in nodes if isinstance(node, ast.Import) for alias in node.names}
    imports |= {(path, node.module or "") for path, node in nodes if isinstance(node, ast.ImportFrom)}
    hits = [f"{name_of(path)} imports {name}" for path, name in imports if name in POSIX_MODULES]
    texts = {path: path.read_text("utf-8") for path in modules().values()}
    used = {(path, *name) for path, text in texts.items() for name in POSIX_NAMES.findall(text)}
    assert len(used) > 2
    for path, module, name in used:
        if f'hasattr({module}, "{name}")' not in texts[path]:
            hits.append(f"{name_of(path)} uses {module}.{name}")
    assert not hits, "\n".join(hits)


def test_tests_use_no_global_random_state() -> None:
    files = [
        path for path in python_files("tests", "benchmarks") if re.search(r"random\b[ .]", path.read_text("utf-8"))
    ]
    hits = [f"{name_of(path)} calls {call}" for path in files for call in calls_in(path) if BANNED_IN_TESTS.match(call)]
    assert not hits, "\n".join([*hits, "Use numpy.random.default_rng(seed)."])


def test_no_module_is_dead() -> None:
    used = {name for path in modules().values() for name in imports_of(path)}
    packages = {name for name, path in modules().items() if path.name == "__init__.py"}
    used |= {name.rpartition(".")[0] for name in used}
    whole = {name for name, path in modules().items() if "import_all_modules(__name__)" in path.read_text("utf-8")}
    used |= {name for name in modules() if name.rpartition(".")[0] in whole}
    tables = FAULT_FORMS, REGISTRIES, SCALERS, STORES, STRATEGIES
    used |= {kind.__module__ for table in tables for kind in table.values()}
    used |= {f"sim.ui.cli.{module}" for module, _ in COMMANDS.values()}
    used |= {f"sim.importers.{row.module}" for row in FORMATS}
    dead = sorted(set(modules()) - used - packages - ENTRIES)
    assert not dead, f"nothing imports {', '.join(dead)}"


def test_only_its_adapter_imports_fakeredis() -> None:
    statement = re.compile(r"(?m)^ *(from|import) fakeredis")
    folders = {path.parent.name for path in modules().values() if statement.search(path.read_text("utf-8"))}
    assert folders == {"adapter"}


def test_every_module_has_a_docstring() -> None:
    silent = [module for module, path in modules().items() if not ast.get_docstring(tree_of(path))]
    assert not silent, f"no docstring: {', '.join(silent)}"


def test_no_leftovers() -> None:
    hits = [f"{name_of(p)}: {m.group()}" for p in project_files() for m in MARKS.finditer(p.read_text("utf-8"))]
    assert not hits, "\n".join(hits)


def test_no_file_contains_a_machine_specific_path() -> None:
    hits = [f"{name_of(p)}: {m.group()}" for p in project_files() for m in MACHINE_PATH.finditer(p.read_text("utf-8"))]
    assert not hits, "\n".join(hits)
