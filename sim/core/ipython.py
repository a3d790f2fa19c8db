"""Detect a notebook, and word errors for it: briefly, and with advice in Python instead of command-line options."""

import json
import re
import sys
import traceback
from pathlib import Path
from typing import Any

from sim.core.overrides import REPLACE
from sim.core.user_files import is_user_file

MAX_FRAMES = 3
_SAME_NAME = "budget log-format over rate replications same sampled seed since variant vary workers"
_KEYWORDS = {option: option.replace("-", "_") for option in _SAME_NAME.split()}
_KEYWORDS |= {"cluster": "executor", "plugin": "plugins", "rule": "rules", "set": "overrides"}
_KEYWORDS |= dict.fromkeys(("entry", "call", "no-call", "worker", "ignore"), "corrections")
_NAME = rf"(?<![\w-])--({'|'.join(_KEYWORDS)})(?![\w-])"
_VALUE = r"'[^']*'|[\w.*-]+=[^\s;]*[^\s;,.)]|\d(?:[\w./%]*[\w%])?|\S+\.py\b|(?<=--variant )\w+$"
_OVERRIDE = rf"--(?:set|change) (?=\S+=)({_VALUE})"
_COMMAND = r"\bdsim (advise|capacity|check|explain|fit|format|lint|list|new|play|rank|run|sweep|upgrade)\b"
_ARGUMENT = r"\S*[./]\w+|(?<=list )\w+(?=`|$| shows| lists)"


def notebook_shell() -> Any:
    """Return the IPython shell if this process is a Jupyter kernel, or else None. IPython is never imported."""
    shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)()
    return shell if hasattr(shell, "kernel") else None


def in_python_terms(message: str) -> str:
    """Return a message with dsim's commands and options replaced by its functions and their arguments."""
    message = message.replace("dsim run --out", "sim.run(…, directory=…)").replace(" (or --out)", "")
    message = re.sub(r"(?m)^--(?:set|over|vary|plugin) ", "", message)
    message = re.sub(rf"(?m)^{_NAME}", lambda found: _KEYWORDS[found[1]], message)
    return re.sub(rf"{_COMMAND}(?: ({_ARGUMENT}))?", _as_call, options_as_arguments(message))


def options_as_arguments(text: str) -> str:
    text = re.sub(rf"{_OVERRIDE}(?: {_OVERRIDE})*", _as_overrides, text)
    return re.sub(rf"(?m){_NAME}(?: ({_VALUE}))?", _as_argument, text)


def _as_overrides(found: re.Match[str]) -> str:
    pairs = (change.strip("'").replace(REPLACE, "=", 1).partition("=") for change in re.findall(_OVERRIDE, found[0]))
    return f"sim.load(scenario, {_literal({key: value for key, _, value in pairs})})"


def _as_call(found: re.Match[str]) -> str:
    return f"sim.{found[1]}({_literal(found[2]) if found[2] else ''})"


def _as_argument(found: re.Match[str]) -> str:
    keyword, value = _KEYWORDS[found[1]], (found[2] or "").strip("'")
    if not value or keyword == "corrections":
        return f"`{keyword}`" + (f" ({found[1]} {value})" if value else "")
    if keyword in ("over", "same") and "=" in value:
        key, _, text = value.partition("=")
        return f"{keyword}={_literal({key: text})}"
    if keyword == "plugins":
        return f"sim.load(scenario, plugins={_literal([value])})"
    return f"{keyword}={value if value.isdigit() else _literal([value] if keyword == 'vary' else value)}"


def _literal(value: object) -> str:
    return json.dumps(value, ensure_ascii=False)


def short_traceback(error: BaseException) -> list[str]:
    """Return the lines that IPython shows for an error: where the user's code led to it, and its message."""
    message = f"\x1b[31m{type(error).__name__}\x1b[0m: {in_python_terms(str(error))}"
    return [*_user_frames(error)[-MAX_FRAMES:], message, *getattr(error, "__notes__", ())]


def _user_frames(error: BaseException) -> list[str]:
    lines, shell = [], notebook_shell()
    for frame in traceback.extract_tb(error.__traceback__):
        cell = shell and shell.compile.format_code_name(frame.filename)
        if cell or is_user_file(frame.filename):
            lines.append(f"{' '.join(cell) if cell else Path(frame.filename).name}, line {frame.lineno}: {frame.line}")
    return lines
