"""Generate the reference of `sim.System` and `sim.build`, whose arguments are the keys of scenario files."""

import inspect
from annotationlib import Format
from collections.abc import Callable, Mapping

import sim
from tools.reference.markdown import from_docstring, page, summary

INTRODUCTION = """\
# Python API: building a system

The arguments are the [keys of scenario files](../scenario/keys.md). Your editor, or `help(sim.System.service)`, shows
the meaning, the type and an example of each.
"""
STEP_SUMMARY = "Return the step"
"""The start of the docstring of a function that only builds the step of its name."""


def builder_page() -> str:
    methods = {f"System.{name}": getattr(sim.System, name) for name in dir(sim.System) if not name.startswith("_")}
    functions = {name: getattr(sim.build, name) for name in sim.build.__all__}
    steps = {name: one for name, one in functions.items() if summary(one.__doc__).startswith(STEP_SUMMARY)}
    return page(
        [
            INTRODUCTION,
            "## `sim.System`",
            from_docstring(sim.System.__doc__),
            _lines({"System": sim.System.__init__, **methods}),
            "## `sim.build`",
            from_docstring(sim.build.__doc__),
            _lines({name: one for name, one in functions.items() if name not in steps}),
            "Each of these functions returns the [step](../../guide/services.md#steps) of its name:",
            "\n".join(f"- {_signature(name, one)}" for name, one in steps.items()),
        ]
    )


def _lines(functions: Mapping[str, Callable[..., object]]) -> str:
    return "\n".join(f"- {_signature(name, one)}: {summary(one.__doc__)}" for name, one in functions.items())


def _signature(title: str, function: Callable[..., object]) -> str:
    parameters = inspect.signature(function, annotation_format=Format.STRING).parameters.values()
    names = [one.name for one in parameters if one.kind is not one.KEYWORD_ONLY and one.name != "self"]
    keywords = [one.name for one in parameters if one.kind is one.KEYWORD_ONLY]
    return f"`{title}({', '.join([*names, '*', *keywords] if keywords else names)})`"
