"""`envoy_adaptive`: a concurrency limit that grows while latency stays close to its no-load minimum."""

import math

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.kernel.state.codes import CANCELLED
from sim.model.limits.limit import REFUSE, TAKE, Limit, register

DECADES = 9
BINS = 90 * DECADES
"""Number of histogram bins (libcircllhist): two significant digits of the latency in µs, up to 1,000 s."""
JITTER = 0.15
"""Maximum jitter added to the interval between minimum-latency measurements, as a fraction of that interval."""


@kernel()
def bin_start(index):
    """Return the lower bound of a histogram bin, in µs."""
    return (10 + index % 90) * 10.0 ** (index // 90 - 1)


@kernel()
def add_sample(client, sojourn_s):
    micros = max(math.floor(sojourn_s * 1e6 + 1e-3), 1.0)
    decade = min(int(math.log10(micros) + 1e-12), DECADES - 1)
    client.bins[90 * decade + min(int(micros / 10.0 ** (decade - 1) + 1e-9) - 10, 89)] += 1
    client.samples += 1


@kernel()
def pop_median_latency(client):
    """Return the samples' median in whole µs, interpolated within its bin, and clear the histogram."""
    wanted = 0.5 * client.samples
    found, below = 0.0, 0
    for index in range(BINS):
        count = client.bins[index]
        client.bins[index] = 0
        if count and found == 0.0 and below + count >= wanted:
            found = bin_start(index) + (wanted - below) / count * 10.0 ** (index // 90 - 1)
        below += count
    client.samples = 0
    return max(math.floor(found), 1.0)


@kernel()
def run_due_timers(client, now):
    """Run the two timers of Envoy's adaptive concurrency limit up to `now`. Running them only when a request arrives or
    ends is exact, since nothing else depends on them."""
    while client.is_measured and min(client.next_update, client.next_measure) <= now:
        if client.next_measure <= client.next_update:
            client.is_measured, client.epoch, client.at_min = 0, client.next_measure, 0
            for index in range(BINS):
                client.bins[index] = 0
            client.samples = 0
            return
        if client.samples:
            ratio = (1.0 + client.buffer) * client.least_us / pop_median_latency(client)
            limit = client.limit * max(0.5, min(2.0, ratio))
            limit = max(client.min, min(client.max, int(limit + math.sqrt(limit))))
            client.at_min = client.at_min + 1 if limit == client.min == client.limit else 0
            client.limit = limit
            if client.at_min >= 5:
                client.next_measure = client.next_update
        client.next_update += client.interval


@register
class EnvoyAdaptive(Limit):
    """Envoy's adaptive concurrency limit, which compares the current latency with a measured minimum latency.

    To measure the minimum latency, the server periodically admits only `min` concurrent requests until `requests` have
    ended. Then, every `interval`, the limit L becomes gL + √(gL). The gradient g is the minimum latency plus `buffer`,
    divided by the current latency, and clamped to [0.5, 2]. After five intervals at `min`, the minimum latency is
    measured again. Envoy has no defaults for `interval` and `measure`, so these come from its documentation. Random
    jitter lengthens `measure` by up to 15 %.

    Source: Envoy, source/extensions/filters/http/adaptive_concurrency, gradient_controller.cc.
    """

    name = "envoy_adaptive"
    parameters = {
        "interval": Parameter("duration", "interval between updates of the limit", default=0.1, above=0.0),
        "measure": Parameter("duration", "interval between measurements of the minimum latency", 60.0, above=0.0),
        "requests": Parameter("integer", "requests in each measurement", default=50, at_least=1),
        "min": Parameter("integer", "smallest limit, also that of measurements", default=3, at_least=1),
        "max": Parameter("integer", "largest limit", default=1000, at_least=1),
        "buffer": Parameter("percentage", "how much longer requests may take", default=0.25, at_most=1.0),
    }
    rising = ("min", "max")
    client_state = {
        "limit": "i8",
        "least_us": "f8",
        "is_measured": "i8",  # 0: it measures the shortest time
        "epoch": "f8",  # when it began to; requests from before do not count
        "next_update": "f8",
        "next_measure": "f8",
        "at_min": "i8",  # intervals in a row at the smallest limit
        "samples": "i8",
        "bins": f"{BINS}i8",
    }

    def on_arrival(client, now, present):
        run_due_timers(client, now)
        return TAKE if present < (client.limit if client.is_measured else client.min) else REFUSE

    def on_done(client, now, sojourn_s, outcome, seed):
        run_due_timers(client, now)
        if outcome == CANCELLED or now - sojourn_s < client.epoch:
            return
        add_sample(client, sojourn_s)
        if not client.is_measured and client.samples >= client.requests:
            client.least_us = pop_median_latency(client)
            client.is_measured, client.limit = 1, max(client.limit, client.min)
            client.next_update = now + client.interval
            client.next_measure = now + client.measure * (1.0 + JITTER * uniform(seed, 0))
