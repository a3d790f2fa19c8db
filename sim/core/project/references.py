"""Find the variables and imports that functions use. This reads their bytecode, since a notebook has no source file."""

import dis
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache, partial
from importlib.util import resolve_name
from types import CellType, CodeType, FunctionType, ModuleType


@dataclass(eq=False)
class Variable:
    """A global variable, one of a closure, or a static method of a class."""

    module: str
    name: str
    storage: dict[str, object] | CellType | type
    is_assigned: bool = False

    @property
    def key(self) -> tuple[int, str]:
        return id(self.storage), self.name

    @property
    def value(self) -> object:
        if isinstance(self.storage, type):
            return getattr(self.storage, self.name)
        return self.storage[self.name] if isinstance(self.storage, dict) else self.storage.cell_contents

    @value.setter
    def value(self, value: object) -> None:
        if isinstance(self.storage, dict):
            self.storage[self.name] = value
        elif isinstance(self.storage, type):
            setattr(self.storage, self.name, staticmethod(value) if callable(value) else value)
        else:
            self.storage.cell_contents = value


class References:
    """What some functions and classes use, directly or through those of the modules for which `is_followed` holds."""

    def __init__(self, roots: Iterable[object], is_followed: Callable[[str], bool]) -> None:
        self.variables: dict[tuple[int, str], Variable] = {}
        self.imports: list[str] = []
        """The names in import statements. Some are not modules, but members of one."""
        self.attributes: set[str] = set()
        self.assigned_attributes: set[str] = set()
        self._pending = list(roots)
        visited = set[int]()
        for value in self._pending:
            if id(value) not in visited:
                visited.add(id(value))
                self._visit(value, is_followed)

    def _visit(self, value: object, is_followed: Callable[[str], bool]) -> None:
        kind = type(value)
        if type(value) is staticmethod or type(value) is classmethod:
            self._pending.append(value.__func__)
        elif type(value) is property:
            self._pending.append(value.fget)
        elif type(value) is partial:
            self._pending.append(value.func)
        elif kind is ModuleType or not is_followed(module_of(value)):
            return
        elif isinstance(value, FunctionType):
            self._read(value)
        elif isinstance(value, type):
            self._pending += [*value.__bases__, *vars(value).values()]
        else:
            self._pending.append(kind)

    def _read(self, function: FunctionType) -> None:
        if wrapped := vars(function).get("__wrapped__"):
            self._pending.append(wrapped)
            if function.__globals__.get("__name__") != function.__module__:  # the wrapper is a library's
                return
        cells = dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))
        for operation, name in _named_operations(function.__code__):
            is_assigned = operation.startswith("STORE")
            if operation == "IMPORT":
                with suppress(ImportError):
                    self.imports.append(resolve_name(name, function.__globals__.get("__package__")))
            elif operation.endswith(("_ATTR", "_METHOD")):
                (self.assigned_attributes if is_assigned else self.attributes).add(name)
            elif operation.endswith(("_GLOBAL", "LOAD_NAME")):
                self.add(Variable(function.__module__, name, function.__globals__, is_assigned))
            elif operation.endswith("DEREF") and name in cells and name != "__class__":
                self.add(Variable(function.__module__, name, cells[name], is_assigned))

    def add(self, variable: Variable) -> None:
        with suppress(KeyError, ValueError):  # a built-in name, or a variable without a value
            self._pending.append(variable.value)
            self.variables.setdefault(variable.key, variable).is_assigned |= variable.is_assigned


def module_of(value: object) -> str:
    """Return the name of a module, or of the module that defines a function, a class or an object's class."""
    if type(value) is ModuleType:
        return value.__name__
    return str((value if issubclass(type(value), type | FunctionType) else type(value)).__module__)


@lru_cache(maxsize=4096)
def _named_operations(code: CodeType) -> tuple[tuple[str, str], ...]:
    return tuple(dict.fromkeys(_disassemble(code)))


def _disassemble(code: CodeType) -> Iterator[tuple[str, str]]:
    """Yield each operation on a name, also in nested code. An import is `IMPORT` with its dotted name."""
    instructions = [one for one in dis.get_instructions(code) if one.opname != "EXTENDED_ARG"]
    for position, instruction in enumerate(instructions):
        if instruction.opname == "IMPORT_NAME":
            level, members = (one.argval for one in instructions[position - 2 : position])
            module = "." * level + instruction.argval
            yield "IMPORT", module
            yield from (("IMPORT", f"{module.removesuffix('.')}.{member}") for member in members or ())
        elif isinstance(instruction.argval, CodeType):
            yield from _disassemble(instruction.argval)
        elif instruction.opcode in dis.hasname or instruction.opcode in dis.hasfree:
            yield instruction.opname, instruction.argval
