"""A limit at a server: `limit: newest_first` — in a jam, those are served first who have waited least."""

from sim.core.distributions import Parameter
from sim.model.limits import TAKE, TAKE_NEWEST, Limit, register


@register
class NewestFirst(Limit):
    """Adaptive LIFO (Maurer, Fail at Scale, ACM Queue 13(8), 2015): who waited long has often given up."""

    name = "newest_first"
    parameters = {"jam": Parameter("duration", "wait of the oldest from which on it is a jam", default=0.1, above=0)}

    def next(client, oldest_s):
        return TAKE_NEWEST if oldest_s > client.jam else TAKE
