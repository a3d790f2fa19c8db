"""Follow each path through a shell script. A condition whose result is not known leads to both of its branches."""

import posixpath
import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

from tree_sitter import Node

from sim.importers.manifests.shell.builtins import apply_assignment, apply_builtin, apply_declaration
from sim.importers.manifests.shell.conditions import any_of, evaluate_brackets, matches, negated
from sim.importers.manifests.shell.parsing import parse_script
from sim.importers.manifests.shell.paths import (
    Paths,
    after_jump,
    branches,
    distinct,
    in_parent,
    restored,
)
from sim.importers.manifests.shell.state import OTHER_PROGRAMS, ShellState, StartedProgram, UnsupportedScriptError
from sim.importers.manifests.shell.words import assigned_names, descendants, expand, expand_words, source_of
from sim.importers.manifests.syntax.unknown_numbers import UNKNOWN, UNSET

MAX_STEPS, MAX_ITERATIONS = 10_000, 30
SHELL = re.compile(r"(?:\S*/)?(?:ba|da|a)?sh")
_PROFILE = re.compile(r"(activate|bashrc|profile|conda\.sh|nvm\.sh)$")
"""Files that only set up the search path."""
_WRAPPERS = {"env": 0, "nohup": 0, "tini": 0, "dumb-init": 0, "gosu": 1, "su-exec": 1}
"""Programs that run the rest of their command, with the number of their own operands."""
_BLOCKS = ("program", "compound_statement", "do_group", "else_clause", "variable_assignments")


class Script(NamedTuple):
    text: str
    where: str


class ShellInterpreter:
    """Records each program that `is_service` accepts or that replaces the shell, and whether others follow.

    `load` returns the script at a path, if there is one. Its second argument says whether the file needs a shebang.
    """

    def __init__(self, load: Callable[[str, bool], Script | None], is_service: Callable[[Sequence[str]], bool]) -> None:
        self._load, self._is_service, self._where, self._steps = load, is_service, "", 0
        self._has_exited = False

    def started_programs(
        self, script: Script, environment: dict[str, str], *, lacks_variables: bool = False
    ) -> list[tuple[StartedProgram, ...]]:
        """Return the programs of each path. Failures are left out unless the script may `exit`.

        Raises: UnsupportedScriptError."""
        try:
            paths = self._script(
                script, ShellState(dict(environment), frozenset(environment), lacks_variables=lacks_variables)
            )
        except RecursionError:
            raise UnsupportedScriptError from None
        return [path.started for path in paths if path.started or path.succeeded is not False or self._has_exited]

    def _script(self, script: Script, state: ShellState) -> Paths:
        return self._body(parse_script(script.text), script.where, state)

    def _body(self, node: Node, where: str, state: ShellState) -> Paths:
        outer, self._where = self._where, where
        paths = after_jump(self._run([node], [state]), "return")
        self._where = outer
        return paths

    def _run(self, nodes: Iterable[Node], paths: Paths) -> Paths:
        for node in nodes:
            if node.is_named and node.type != "comment":
                is_background = node.next_sibling is not None and node.next_sibling.type == "&"
                run = self._in_background if is_background else self._statement
                paths = distinct(new for path in paths for new in ([path] if path.jump else run(node, path.copy())))
        return paths

    def _statement(self, node: Node, state: ShellState) -> Paths:
        self._steps += 1 + (node.end_byte - node.start_byte) // 1000
        if self._steps > MAX_STEPS:
            raise UnsupportedScriptError
        match node.type:
            case "command":
                return self._command(node, state)
            case "redirected_statement":
                return self._redirected(node, state)
            case "list":
                return self._list(node, [state])
            case "negated_command":
                return [replace(one, succeeded=negated(one.succeeded)) for one in self._run(node.children, [state])]
            case "subshell":
                return in_parent(state, self._run(node.children, [state]))
            case "pipeline":
                return self._pipeline(node, state)
            case "if_statement":
                return self._if(node.children, [state])
            case "case_statement":
                return self._case(node, state)
            case "for_statement" | "while_statement" | "c_style_for_statement":
                return after_jump(self._loop(node, state), "break")
            case kind if kind in _BLOCKS and (kind == "program" or node.children[0].type != "(("):
                return self._run(node.children, [state])
        self._apply_simple_statement(node, state)
        return [state]

    def _apply_simple_statement(self, node: Node, state: ShellState) -> None:
        if node.type == "variable_assignment":
            apply_assignment(node, state)
        elif node.type in ("declaration_command", "unset_command"):
            apply_declaration(node, state)
        elif node.type == "test_command":
            state.succeeded = evaluate_brackets(node, state)
        elif node.type == "function_definition" and (body := node.child_by_field_name("body")):
            state.functions[source_of(node.child_by_field_name("name"))] = body, self._where
        else:
            state.forget(assigned_names(node))
            state.succeeded = None

    def _in_subshell(self, node: Node, state: ShellState) -> Paths:
        return in_parent(state, self._statement(node, state.copy()))

    def _in_background(self, node: Node, state: ShellState) -> Paths:
        """Record any program, since it runs beside the later ones."""
        outer, self._is_service = self._is_service, lambda _: True
        paths = self._in_subshell(node, state)
        self._is_service = outer
        return paths

    def _pipeline(self, node: Node, state: ShellState) -> Paths:
        """Follow the first command of a pipeline. The parser reads `a && b >f | c` as if `a` were part of it."""
        first = node.children[0]
        is_list = first.type == "redirected_statement" and first.children[0].type == "list"
        paths = self._statement(first, state) if is_list else self._in_subshell(first, state)
        return [replace(path, succeeded=None) for path in paths]

    def _redirected(self, node: Node, state: ShellState) -> Paths:
        paths = self._run(node.children_by_field_name("body"), [state])
        # The parser takes what follows a redirection as a part of it.
        redirections = node.children_by_field_name("redirect")
        has_arguments = any(one.children_by_field_name("destination")[1:] for one in redirections)
        if has_arguments and any(path.started != state.started for path in paths):
            raise UnsupportedScriptError
        return paths + self._run(filter(None, (one.child_by_field_name("right") for one in redirections)), paths)

    def _list(self, node: Node, paths: Paths) -> Paths:
        yes, no = branches(self._run(node.children[:1], paths))
        going, done = (yes, no) if node.children[1].type == "&&" else (no, yes)
        return self._run(node.children[2:], going) + done

    def _if(self, nodes: list[Node], paths: Paths) -> Paths:
        kinds = [node.type for node in nodes]
        end = next(at for at, kind in enumerate(kinds) if kind in ("elif_clause", "else_clause", "fi"))
        yes, no = branches(self._run(nodes[: kinds.index("then")], paths))
        if kinds[end] == "elif_clause":
            no = self._if([*nodes[end].children, *nodes[end + 1 :]], no)
        else:
            no = self._run(nodes[end:], [path if path.jump else replace(path, succeeded=True) for path in no])
        return self._run(nodes[kinds.index("then") : end], yes) + no

    def _case(self, node: Node, before: ShellState) -> Paths:
        state = replace(before.copy(), succeeded=True)
        value, paths = expand(node.named_children[0], state), Paths()
        for item in (child for child in node.children if child.type == "case_item"):
            if item.children[-1].type in (";&", ";;&"):
                raise UnsupportedScriptError
            patterns = item.children_by_field_name("value")
            is_match = any_of(matches(value, expand(pattern, state)) for pattern in patterns)
            if is_match is not False:
                paths += self._run(item.named_children[len(patterns) :], [state])
            if is_match:
                return paths
        return [*paths, state]

    def _loop(self, node: Node, state: ShellState) -> Paths:
        """Unroll a loop over known words or over the arguments. Any other makes the variables that it sets unknown."""
        body, variable = node.children[-1], source_of(node.child_by_field_name("variable"))
        values, paths = expand_words(node.children_by_field_name("value"), state), [state]
        if 0 < len(values) <= MAX_ITERATIONS and not re.search(f"[$*{{{UNSET}]", "".join(values)):
            for value in values:
                paths = [one if one.jump else one.with_value(variable, value) for one in paths]
                paths = after_jump(self._run([body], paths), "continue")
            return paths
        if node.type == "while_statement" and re.search(r"\bshift\b", source_of(body)):
            return self._argument_loop(node, state)
        if node.type == "while_statement" and not self._loop_branches(node, [state])[0]:
            return [state]
        state.forget([variable, *assigned_names(node)])
        going, done = self._loop_branches(node, paths)
        return after_jump(self._run([body], going), "continue") + done

    def _argument_loop(self, node: Node, state: ShellState) -> Paths:
        paths, finished = [state], Paths()
        for _ in range(MAX_ITERATIONS):
            going, done = self._loop_branches(node, paths)
            paths, finished = after_jump(self._run(node.children[-1:], going), "continue"), finished + done
        return finished

    def _loop_branches(self, node: Node, paths: Paths) -> tuple[Paths, Paths]:
        """Return the paths that enter a loop's body, and those that leave the loop."""
        if node.type != "while_statement":
            return paths, paths
        yes, no = branches(self._run(node.children[:-1], paths))
        going, done = (no, yes) if node.children[0].type == "until" else (yes, no)
        return going, [replace(path, succeeded=True) for path in done]

    def _command(self, node: Node, state: ShellState) -> Paths:
        words = expand_words([*node.children_by_field_name("argument")], state)
        words[:0] = expand_words((name.children[0] for name in node.children_by_field_name("name")), state)
        inner = state.copy()  # Assignments before a command apply only to that command.
        names = {apply_assignment(child, inner) for child in node.children if child.type == "variable_assignment"}
        inner.exported |= names
        return restored(self._dispatch(words, inner), state, names)

    def _dispatch(self, words: list[str], state: ShellState) -> Paths:
        match words:
            case [name, *arguments] if name in state.functions:
                body, where = state.functions[name]
                paths = self._body(body, where, replace(state, arguments=tuple(arguments)))
                return [replace(one, arguments=state.arguments) for one in restored(paths, state, _local_names(body))]
            case ["." | "source", file, *_]:
                if script := self._load(posixpath.join(state.folder, file), False):
                    return self._script(script, state)
                if not _PROFILE.search(file):
                    state.load_hidden_values()
                return [replace(state, succeeded=None)]
            case ["eval", *rest] if rest and UNKNOWN in rest[0].partition(" ")[0]:
                state.load_hidden_values()
                return [replace(state, succeeded=None)]
            case ["eval", *rest]:
                return self._script(Script(" ".join(rest), self._where), state)
            case ["exec"]:
                return [state]
            case ["exec", *rest]:
                paths = in_parent(state, self._program(rest, state, replaces_shell=True))
                return [replace(path, jump="exit") for path in paths]
        self._has_exited |= words[:1] == ["exit"]
        return [state] if apply_builtin(words, state) else in_parent(state, self._program(words, state))

    def _program(self, words: list[str], parent: ShellState, *, replaces_shell: bool = False) -> Paths:
        words, environment = _unwrapped(words, parent.environment())
        state = parent.child_process(environment)
        is_shell = bool(SHELL.fullmatch(words[0]))
        first = next((at for at, word in enumerate(words) if at and word[:1] != "-"), 0) if is_shell else 0
        if first and any(re.fullmatch(r"-\w*c\w*", option) for option in words[1:first]):
            return self._script(Script(words[first], self._where), replace(state, arguments=tuple(words[first + 2 :])))
        state.is_restarted = replaces_shell and words[first:] == [parent.script, *parent.arguments]
        if state.is_restarted and parent.is_restarted:
            return []  # A script restarts itself only once, for example as another user.
        if script := self._load(posixpath.join(state.folder, words[first]), not is_shell):
            return self._script(script, replace(state, script=words[first], arguments=tuple(words[first + 1 :])))
        if replaces_shell or self._is_service(words):
            state.started += (
                StartedProgram(tuple(words), environment, self._where, state.folder, state.has_hidden_values),
            )
        else:
            state.started += (OTHER_PROGRAMS,) if state.started and OTHER_PROGRAMS not in state.started else ()
        return [state]


def _unwrapped(words: list[str], environment: dict[str, str]) -> tuple[list[str], dict[str, str]]:
    """Return the command that wrappers such as `env N=4` or `wait-for-it db:5432 --` run, and its environment."""
    program = words[0].rpartition("/")[2]
    if program.startswith("wait") and "--" in words[:-1]:
        return _unwrapped(words[words.index("--") + 1 :], environment)
    rest = words[1 + _WRAPPERS[program] :] if program in _WRAPPERS else words[1:] if program == UNSET else []
    while rest and re.match(r"-|\w+=", rest[0]):
        name, has_value, value = rest.pop(0).partition("=")
        environment = environment | ({name: value} if has_value else {})
    return _unwrapped(rest, environment) if rest else (words, environment)


def _local_names(function: Node) -> set[str]:
    return {
        source_of(word).partition("=")[0]
        for node in descendants(function)
        if node.type == "declaration_command" and re.match(r"(local|declare|typeset) (?!-\w*g)", source_of(node))
        for word in node.named_children
    }
