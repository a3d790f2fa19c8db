"""The classes of dsim's own faults."""

import sys
from inspect import isabstract, isclass

from sim.model import Fault
from sim.systems.failures import FAULT_FORMS, common_cause


def fault_classes() -> dict[str, type[Fault]]:
    """Return the class of each built-in kind of fault, and that of faults with a common cause, by class name."""
    homes = {sys.modules[form.__module__] for form in FAULT_FORMS.values()} | {common_cause}
    return {
        name: value
        for module in sorted(homes, key=lambda module: module.__name__)
        if module.__name__.startswith("sim.systems.failures.")
        for name, value in vars(module).items()
        if isclass(value) and issubclass(value, Fault) and value.__module__ == module.__name__ and not isabstract(value)
    }
