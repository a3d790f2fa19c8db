"""A step: `{pauses: {every: 500, pause: 40ms}}` — each instance stops for a while every so many requests."""

from sim.core.distributions import Parameter
from sim.model.steps import HookedStep, register


@register
class Pauses(HookedStep):
    """Every so many requests, one has to wait: for a garbage collector, or a log that is rotated."""

    name = "pauses"
    parameters = {
        "every": Parameter("integer", "requests from one pause to the next", default=500, at_least=1),
        "pause": Parameter("duration", "how long one lasts", default=0.04, at_least=0),
    }
    client_state = {"served": "i8"}  # of each instance; gone when it crashes

    def enter(client):
        client.served += 1
        return client.pause if client.served % client.every == 0 else 0.0
