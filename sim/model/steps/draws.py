"""Random numbers for handler steps. Each draw is a function of the handler's random key, the step's position in the
handler and the loop iteration."""

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import f8, i8, kernel, u8
from sim.core.compiled.keys import step_key
from sim.core.distributions import sample
from sim.kernel.state.hooks import distribution_data
from sim.kernel.state.tables import STATE


@kernel(u8, STATE, i8, inline=True)
def step_random_key(S, row):
    task = S.task[row]
    step = S.step[task.pc]
    return step_key(task.kept if step.kept else task.fresh, step.salt, task.visit)


@kernel(f8, STATE, i8, inline=True)
def sample_step_distribution(S, row):
    task = S.task[row]
    return sample(
        S.distribution[S.step[task.pc].distribution], distribution_data(S), step_random_key(S, row), task.index
    )


@kernel(i8, STATE, i8, i8, i8, inline=True)
def draw_branch(S, row, first, count):
    """Choose one of `count` branches at random by weight, and return its index in the branch table. The candidates
    start at index `first`."""
    share = uniform(step_random_key(S, row), 0)
    chosen = first
    while chosen < first + count - 1 and S.branch[chosen].cumulative <= share:
        chosen += 1
    return chosen
