"""Arrival processes. Their compiled samplers are in `sim.core.traffic.kernel`."""

from sim.core.traffic import once  # noqa: F401 (registers itself)
from sim.core.traffic.base import ARRIVAL, ARRIVALS, Arrivals, lower_arrivals
from sim.core.traffic.cron import Cron
from sim.core.traffic.every import Every
from sim.core.traffic.keys import KEYS, Keys
from sim.core.traffic.simple import Closed, ConstantRate, Mmpp, Poisson, Renewal
from sim.core.traffic.trace import Trace
from sim.core.traffic.varying import Diurnal, Ramp, Spike, Steps

# isort: split
from sim.core.traffic.rate_tables import rate_table as _rate_table  # noqa: F401 (registers itself; listed last)

__all__ = [
    "ARRIVAL",
    "ARRIVALS",
    "KEYS",
    "Arrivals",
    "Closed",
    "ConstantRate",
    "Cron",
    "Diurnal",
    "Every",
    "Keys",
    "Mmpp",
    "Poisson",
    "Ramp",
    "Renewal",
    "Spike",
    "Steps",
    "Trace",
    "lower_arrivals",
]
