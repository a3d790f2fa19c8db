"""Apply mutants to the interpreted kernel one at a time, and report which test catches each."""

from collections.abc import Callable, Mapping
from functools import partial, update_wrapper

import numpy as np

from tests.validation.reference.kernel_mutants import Mutant, planted

Story = Callable[[], None]


def reduced(example: Callable[..., None], **arguments: object) -> Story:
    """Return an example with arguments that make it smaller, because the interpreted kernel is slow."""
    return update_wrapper(partial(example, **arguments), example)


def run_reduced_examples(mutants: Mapping[str, tuple[Mutant, Story]]) -> None:
    """Check that the reduced examples pass without a mutant. The other examples are tests of their own."""
    for _, example in mutants.values():
        if isinstance(example, partial):
            example()


def what_tells(mutant: Mutant, story: Story) -> str | None:
    """How the story ends with the mistake; None if it does not notice it."""
    with planted(mutant), np.errstate(all="ignore"):
        try:
            story()
        except (AssertionError, IndexError, RecursionError, ZeroDivisionError) as error:
            return f"{story.__name__}: {type(error).__name__}"
    return None


def plant_all(mutants: Mapping[str, tuple[Mutant, Story]]) -> int:
    """Print what notices each mistake; returns 1 if one goes unnoticed."""
    unnoticed = 0
    for name, (mutant, story) in mutants.items():
        told = what_tells(mutant, story)
        unnoticed += told is None
        print(f"{name}: {told or 'unnoticed'}", flush=True)
    return 1 if unnoticed else 0
