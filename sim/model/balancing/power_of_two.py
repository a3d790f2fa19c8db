"""Power of d choices: of d random instances, the one with the fewest open requests from this client."""

from sim.core.parameters import Parameter
from sim.model.balancing.policy import register
from sim.model.balancing.shared import CountsOutstanding, draw_without_replacement


@register
class PowerOfTwo(CountsOutstanding):
    """Draws d distinct servers at random and picks the one with the fewest outstanding attempts from this client.

    Ties go to the server drawn first. The draw is a partial Fisher–Yates shuffle whose swaps are replayed, not stored.

    Source: Mitzenmacher, "The Power of Two Choices in Randomized Load Balancing", IEEE TPDS 12(10), 2001.
    """

    name = "power_of_two"
    also = ("power of two choices", "two random choices", "power of 2", "p2c", "random two")  # nginx has the last
    parameters = {"choices": Parameter("integer", "endpoints drawn", default=2, at_least=1)}
    compares = "choices"

    def pick(client, view, servers, seed):
        count = len(view)
        choices = min(client.choices, count)
        best = -1
        least = 0
        for number in range(choices):
            endpoint = view[draw_without_replacement(seed, number, count)]
            outstanding = servers[endpoint].outstanding
            is_less = (best < 0) | (outstanding < least)
            best = endpoint if is_less else best
            least = outstanding if is_less else least
        return best
