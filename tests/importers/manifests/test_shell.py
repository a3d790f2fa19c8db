"""Random scripts start the same program with the same arguments in the interpreter as in Bash."""

import os
import re
import shutil
import subprocess

import numpy as np
import pytest

from sim.importers.manifests.shell.interpreter import Script, ShellInterpreter
from sim.importers.manifests.shell.state import UnsupportedScriptError
from sim.importers.manifests.syntax.unknown_numbers import UNKNOWN, UNSET

GRAMMAR = {
    "name": ["A", "B", "C", "D"],
    "number": ["1", "2", "3"],
    "value": [
        *("<number>", "'<number>'", '"$<name>"', "${<name>:-<value>}", '"${<name>-<number>}"', "${<name>:+<number>}"),
        *("$((A * 2 + <number>))", "$(( (7 - $#) / 2 ))", '"${1:-<number>}"', "$(echo 2)", "<number>${<name>}"),
    ],
    "test": [
        *('[ -z "$<name>" ]', '[ ! -n "${<name>}" ]', '[ "$<name>" = <number> ]', "[[ $<name> != <number>* ]]"),
        *('test "$A" -gt <number>', '[ "$<name>" -a "$A" = 1 -o "$#" -eq 0 ]', "[ -f missing ]", "true", "! false"),
        *("<test> && <test>", "<test> || <test>", "[[ -n $<name> && $A -le 2 ]]", "(( A > 1 ))"),
    ],
    "simple": [
        *("<name>=<value>", "export <name>=<value>", "export <name>", "unset <name>", "<name>+=<number>"),
        *(': "${<name>:=<number>}"', "<name>=<number> true", "set -a", "set +o allexport", "shift", "read -r <name>"),
        *('set -- <number> "$@"', "declare -x <name>=<number>", ". ./settings", "bash ./settings", "((<name>++))"),
        *('eval "<name>=<number>"', "export -n <name>"),
    ],
    "statement": [
        *("<simple>",) * 8,
        *("<test> && <simple>", "<test> || { <simple>; <simple>; }", "( <simple> ; <simple> )", "<simple> | true"),
        "if <test>; then\n<statement>\nfi",
        "if <test>\nthen <statement>\nelif <test>; then\n<statement>\nelse\n<statement>\nfi",
        'case "$<name>" in\n1|"2") <simple> ;;\n3*)\n<statement>\n;;\n*) <simple>\nesac',
        "for <name> in 1 2; do\n<test> && break\n<statement>\ndone",
        "while [ $# -gt 0 ]; do <name>=$1; shift; done",
        "until echo | read -r; do <simple>; done",
        "f() {\nlocal <name>=<number>\n<test> && return\n<simple>\n}\nf <number>",
        ": <<END\n<name>=9\nEND\n# <name>=9",
        "if <test>; then <start>; fi",
    ],
    "start": [
        'exec ./server "a $A" "$B" \\\n "$C;$D" "$@"',
        'L=(-w "x$A"); L+=(<number>); C=<value> exec ./server "${L[@]}"',
        'exec env C=<number> ./server -w"$D" 2>/dev/null',
    ],
}
SETTINGS = "B=3\nexport C=${C:-2}\n"


def generate(text: str, random: np.random.Generator) -> str:
    def expand(symbol: re.Match[str]) -> str:
        rules = GRAMMAR[symbol[1]]
        return generate(rules[random.integers(len(rules))], random)  # `choice` would convert the list to an array

    return re.sub(r"<([a-z]+)>", expand, text)


def interpret(text: str) -> set[str]:
    """Return the server's output on each path."""
    shell = ShellInterpreter(lambda path, _: Script(SETTINGS, "") if path == "./settings" else None, lambda _: False)
    return {
        f"{' '.join(program.words[1:])}/{program.environment.get('C', '')}".replace(UNSET, "")
        for programs in shell.started_programs(Script(text, ""), {"A": "1", "B": ""})
        for program in programs
    }


@pytest.mark.slow
@pytest.mark.skipif(os.name == "nt" or not shutil.which("bash"), reason="needs Bash")
@pytest.mark.parametrize("count", [60, 3000])
def test_bash_takes_one_of_the_paths(tmp_path, count) -> None:
    (tmp_path / "settings").write_text(SETTINGS)
    (tmp_path / "server").write_text('#!/bin/sh\nprintf %s "$*/$C"')
    (tmp_path / "server").chmod(0o755)
    random, exact = np.random.default_rng(count), 0
    options = {"cwd": tmp_path, "env": {"A": "1", "B": "", "PATH": os.defpath}, "capture_output": True, "text": True}
    for _ in range(count):
        script = generate("<statement>\n" * 5 + "<start>", random)
        real, paths = subprocess.run(["bash", "-c", script], input="", **options).stdout, interpret(script)
        assert any(re.fullmatch(".*".join(map(re.escape, path.split(UNKNOWN))), real) for path in paths), (
            script,
            real,
            paths,
        )
        exact += paths == {real}
    assert exact > count / 2


@pytest.mark.parametrize(
    "script",
    [
        "f() { f; }; f",
        "if true; then",
        "".join(f'[ -f x ] && set -- {number} "$@"\n' for number in range(20)),
        'set -- a "$@" "$@"\n' * 40,
        "for a in 1 2 3 4 5 6; do " * 9 + "true" + "; done" * 9,
        "exec ./server >log -w 4",
    ],
    ids=["recursion", "syntax", "paths", "arguments", "steps", "redirection"],
)
def test_scripts_beyond_the_limits_are_refused(script) -> None:
    with pytest.raises(UnsupportedScriptError):
        interpret(script)
