"""The stored names of the objects in `manifest.json`, `periods.zip` and `sweep.json`."""

from sim.core.stored_names import StoredRecord, stored_names
from sim.engine.observed.failure_origins import FailureOrigin
from sim.engine.observed.instance_calls import InstanceCalls
from sim.engine.observed.path_totals import FollowedItems, PathTotals
from sim.engine.observed.period_table import FlowPeriods, SeriesKey
from sim.engine.observed.run import Blame, HandlerTime, Run, SampledPeriod
from sim.engine.observed.series import Series, SeriesBlock
from sim.experiment.running.origin import ResultProvenance
from sim.experiment.running.warmup import Warmup
from sim.model.reporting.claims import Claim, Expectation
from sim.scenario.variants.ranges import KeyRange

# manifest.json

CLAIM = StoredRecord(Claim, stored_names("text metric op limit of source after_s before_s title"))
EXPECTATION = StoredRecord(Expectation, stored_names("claims variant"), nested={"claims": CLAIM}, has_tuples=True)
PROVENANCE = StoredRecord(
    ResultProvenance,
    stored_names("files texts overrides models expectations versions", scenario_variants="variants"),
    nested={"expectations": EXPECTATION},
    has_tuples=True,
)
WARMUP = StoredRecord(Warmup, stored_names("cut_s found sentence"))
BLAME = StoredRecord(
    Blame,
    stored_names(
        "is_bad how path followed requests first_s last_s spent_s timed_out turned_away held_by instances harm outcome "
        "queued_at times_s reasons"
    ),
)
FAILURE_ORIGIN = StoredRecord(FailureOrigin, stored_names("call outcome reasons count"))
HANDLER_TIME = StoredRecord(HandlerTime, stored_names("endpoint requests self_s in_calls_s calls_s uneven_calls"))
SAMPLED_PERIOD = StoredRecord(SampledPeriod, stored_names("start_s end_s weight"))
RUN = StoredRecord(
    Run,
    stored_names(
        "variant replication warmup_s duration_s stopped stopped_at_s events wall_s violations blame failure_origins "
        "sampled",
        handler_times="_handler_times",
        timed_events="_timed_events",
    ),
    nested={
        "blame": BLAME,
        "failure_origins": FAILURE_ORIGIN,
        "sampled": SAMPLED_PERIOD,
        "handler_times": HANDLER_TIME,
    },
)

# periods.zip

SERIES_KEY = StoredRecord(SeriesKey, stored_names("kind flow source region"))
FLOW_PERIODS = StoredRecord(
    FlowPeriods,
    stored_names(
        "edges_s keys first_cell period counts latency_total_s first_bin bins bin_counts has_all_latencies work_keys "
        "work"
    ),
    nested={"keys": SERIES_KEY, "work_keys": SERIES_KEY},
)
FOLLOWED_ITEMS = StoredRecord(
    FollowedItems, stored_names("group index started_s latency_s weight entries entry_label entry_s entry_calls")
)
PATH_TOTALS = StoredRecord(
    PathTotals,
    stored_names(
        "keys labels key ending latency_class items samples entry_group entry_label is_failure amount calls followed"
    ),
    nested={"keys": SERIES_KEY, "followed": FOLLOWED_ITEMS},
)
INSTANCE_CALLS = StoredRecord(InstanceCalls, stored_names("calls flows instances attempts"))
SERIES_BLOCK = StoredRecord(SeriesBlock, stored_names("kind names columns"))
SERIES = StoredRecord(Series, stored_names("start_s blocks"), nested={"blocks": SERIES_BLOCK})

# sweep.json

KEY_RANGE = StoredRecord(KeyRange, stored_names("key values numbers unit logarithmic"), has_tuples=True)
