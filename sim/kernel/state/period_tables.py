"""Row types for the measurements of flows by period. See `sim.kernel.metrics.periods`."""

from sim.core.compiled.histogram import BINS, BINS_PER_OCTAVE
from sim.core.compiled.row_types import row
from sim.kernel.state.request_tables import OUTCOME_COUNT

OCTAVES = BINS // BINS_PER_OCTAVE
BLOCK_BINS = 64
"""The bins of one octave. A period's histogram gets such a block only for the octaves that it uses."""
MERGED_BINS = BINS_PER_OCTAVE // BLOCK_BINS
"""Each of them covers this many bins of a whole run's histogram."""

PERIODS = row(
    ("series", "i8"),  # cells in each period; 0: nothing is recorded
    ("flows", "i8"),  # rows of `period_flow` and `period_wait` in each period
    ("windows", "i8"),  # time windows in each period
    ("current", "i8"),  # the period in progress; the one after the last covers the drain
    ("first_cell", "i8"),  # of that period
    ("started", "f8"),  # s, when it began
    ("weight", "i8"),  # the number of items for which each one stands (`sim.engine.sampling`)
    ("used_bins", "i8"),  # of `period_bins`, after the first block, which takes the counts for which there is no room
)

PERIOD_CELL = row(
    ("latency_total", "f8"),  # s, of the successes
    ("outcome", "i4", (OUTCOME_COUNT,)),
    ("late", "i4"),  # successes that have missed their objective
    ("unfinished", "i4"),
    ("ok_shift", "i4"),  # the successes that ended in this period, minus those that began in it
    ("good_shift", "i4"),  # the same for those that were in time
    ("block", "i4", (OCTAVES,)),  # offset of each octave's bins in `period_bins`; 0: none
)
"""The measured items of one series whose requests began in one period."""

PERIOD_WAIT = row(("total", "f8"), ("longest", "f8"), ("count", "i8"))
"""The waits in seconds, until their work began, of one flow's jobs that were handed over in one period."""
