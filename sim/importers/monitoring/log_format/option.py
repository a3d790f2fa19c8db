"""Parse `--log-format`: a format string, or the directive that defines it in nginx's or HAProxy's configuration."""

import re
import shlex

from sim.core.errors import DsimError
from sim.importers.monitoring.log_format import haproxy, nginx
from sim.importers.monitoring.log_format.layout import LogLayout

MAX_FORMAT_LENGTH = 4000
_NEEDED = (
    "must be nginx's log_format or HAProxy's log-format, in single quotes so that the shell keeps its variables; "
    "write e.g. --log-format '$msec $status $request_time \"$request\"'"
)
_ESCAPE, _ESCAPED = re.compile(r"""\\([tn "'\\])"""), {"t": "\t", "n": " "}
_OTHER_DIALECTS = {"Envoy": r"%(START_TIME|RESPONSE_CODE|REQ\()", "Apache": r"%>s|%\{[\w-]{3,}\}i|%h %l"}


def parse_log_format(text: str) -> LogLayout:
    """Return the layout that a format describes. Raises: DsimError."""
    if len(text) > MAX_FORMAT_LENGTH:
        raise DsimError(f"--log-format: has {len(text):,} characters; must have at most {MAX_FORMAT_LENGTH:,}")
    text = _ESCAPE.sub(lambda found: _ESCAPED.get(found[1], found[1]), _without_directive(text.strip()))
    if other := next((name for name, pattern in _OTHER_DIALECTS.items() if re.search(pattern, text)), None):
        raise DsimError(f"--log-format: is a format of {other}; {_NEEDED}")
    if found := re.search(r"\$\{?(HAPROXY_\w+)", text):
        raise DsimError(f"--log-format: has the environment variable {found[1]}; replace it by its value")
    if len(nginx.VARIABLE.findall(text)) > len(haproxy.VARIABLE.findall(text)):
        return nginx.NginxLayout(text)
    if haproxy.VARIABLE.search(text):
        return haproxy.HaproxyLayout(text)
    raise DsimError(f"--log-format: has no variables; {_NEEDED}")


def _without_directive(text: str) -> str:
    if not (directive := re.match(r"log_format\s+\S+\s+(escape=\w+\s+)?|log-format\s+", text)):
        return text
    try:
        return "".join(shlex.split(text[directive.end() :], comments=True)).removesuffix(";")
    except ValueError:
        raise DsimError("--log-format: has an unclosed quote; give the whole directive, or only its format") from None
