"""One-line descriptions of registered kinds, for `dsim list` and the page's menus."""

import inspect
import re
import sys


def kind_description(name: str, kind: type) -> str:
    """Return a component's description: from its module's docstring if it is built in, otherwise from its class's."""
    documented = sys.modules[kind.__module__] if kind.__module__.startswith("sim.") else kind
    text = " ".join((inspect.getdoc(documented) or "").partition("\n\n")[0].split())
    _, *parts = re.split(r"`([\w@.]+)`: ", text)
    by_name = dict(zip(parts[::2], parts[1::2], strict=True))  # a module may describe several components
    return by_name.get(
        name, by_name.get(name.partition("@")[0], re.sub(r"^`.*?: ", "", summary_line(documented)))
    ).strip()


def summary_line(documented: object) -> str:
    """Return the first line of an object's docstring."""
    return (inspect.getdoc(documented) or "–").splitlines()[0]
