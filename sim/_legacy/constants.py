"""Constants and type aliases of earlier releases, with their released values."""

import math
import re
from collections.abc import Callable, Mapping, Sequence

from sim.core.statistics import Estimate
from sim.engine.observed.run import Gauge

LEAST_SHARE = 1e-6
TRIED_AGAIN = 1.15
FEW = 3
SMALL = 8
Use = Callable[[Gauge], float]
Uses = Mapping[str, Sequence[float]]
FEW_REQUESTS = 100
MOST_WORK = 400_000
LEAST_REQUESTS = 3000
DURATIONS_S = (10, 30, 60, 120, 300, 600, 1800, 3600, 4 * 3600, 86400)
BUDGET_S = 20.0
MAX_WALL_S = 60.0
IS_NOT_CALLED = re.compile("(.*[-_])?(consumer|worker)s?")
APART = 0.05
NOTHING = "–"
EVENT_LOOP_DRIFT = 1.125, 0.675
UNIT_ORDER = ("share", "time", "rate", "count")
PAGE_VERDICT_ORDER = ("differs", "undecided", "equal")
PAGE_VERDICT_WORDS = {"better": "better", "worse": "worse", "equal": "no difference"}
STEP_IN, SHORTEST_STEP, LONGEST_STEP, LABEL_APART, LABEL_AT, LANE_WIDTH = 0.24, 0.45, 2.6, 0.85, 0.74, 0.05
STAMPEDE = 1.5
SETTLED_PEAK_WINDOWS, RETRIED_LOAD = 4, 1.1
WINDOWED_KINDS = ("cpu", "workers", "node", "disk")
SAME_LOAD, NOTABLE_LAG_S = 0.01, 1.0
SWEEP_RANKING = {"availability": -1.0, "answered_share": -1.0, "throughput_per_s": -1.0, "latency_p99_s": 1.0}
SWEEP_UNKNOWN = Estimate(math.nan)
MOST_VERDICTS = 8
NGINX_NOT_READ = ("limit_req", "limit_conn", "hash", "ip_hash")
"""The directives of nginx that `dsim fit` named as unread, up to 0.7.0."""
RARE_STATE = 0.01
SLOW_ENOUGH = 20.0
FOR_EVER_S = 1e9
