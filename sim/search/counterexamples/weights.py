"""The table of all odds with which the search draws its runs.

A dictionary gives the relative weight of each choice. A `_CHANCE` is a probability, and a `_SHARE` is a relative amount
of work. Lengths and delays are multiples of the run's time scale. After a change, run `benchmarks.counterexamples`
with several seeds. Do not add a weight that helps to find only one bug.
"""

import math
from collections.abc import Mapping
from random import Random
from typing import NamedTuple


def weighted[Choice](random: Random, weights: Mapping[Choice, float]) -> Choice:
    """Draw a key, with a probability in proportion to its value."""
    return random.choices(list(weights), list(weights.values()))[0]


class Uniform(NamedTuple):
    low: float
    high: float

    def draw(self, random: Random) -> float:
        return random.uniform(self.low, self.high)


class LogUniform(Uniform):
    def draw(self, random: Random, unit: float = 1.0) -> float:
        """Return a multiple of `unit` with two significant digits, which is easier to read in a finding."""
        return float(f"{unit * math.exp(random.uniform(math.log(self.low), math.log(self.high))):.2g}")


# The work for each class of runs

TIMER_SHARE = 1.0  # for each timer or lease of the user's code
LATENCY_SHARE = 0.8
STORE_TIMEOUT_SHARE = 0.5  # for each timeout of a store
USUAL_SCALES_S = 0.4, 1.0, 4.0, 12.0, 45.0  # code may also compare clocks, which no timer shows
USUAL_SCALE_SHARE = 0.05
TRAFFIC_SHARE = 0.06  # this and the next are relative to all time scales together
ROLLOUT_SHARE = 0.5

# The times of a run

SCALE_FACTOR = LogUniform(0.7, 2.0)
RUN_LENGTH = LogUniform(1.5, 6.0)
TIMEOUT_SCALE_FACTOR = Uniform(1.2, 1.4)  # so that each `LONG_FAULT` outlasts the store's timeout
TIMEOUT_RUN_LENGTH = Uniform(1.5, 3.0)
START_FACTOR = Uniform(1.0, 1.3)  # on the time at which the system first served
LIVENESS_CHANCE = 0.25

# Runs with the scenario's own traffic or rollouts

UNDECIDED_TRAFFIC_CHANCE = 0.5  # if a few operations are not enough for a check
WHOLE_TRAFFIC_CHANCE = 0.1
TRAFFIC_FAULTS_START = Uniform(0.0, 0.7)  # this and the next are shares of the run's duration
TRAFFIC_SCALE = 1 / 3
ROLLOUT_LENGTH_FACTOR = 1.1
ROLLOUT_BURSTS = 5
ROLLOUT_RULE_COUNTS = {0: 1, 1: 1, 2: 1}

# Operations

ENDPOINT_WEIGHTS = {0.1: 1, 1.0: 2}
ONE_KEY_CHANCE = 0.85
FIRST_WRITE_CHANCE = 0.5
BURST_COUNTS = {1: 1, 2: 1, 3: 1, 5: 1}
BURST_COUNTS_WITH_VISITS = {0: 2, 1: 1, 2: 1}
BURST_SIZES = {1: 2, 2: 2, 3: 1}
EARLY_BURST_CHANCE = 0.6
ONE_INSTANCE_BURST_CHANCE = 0.3
SEQUENTIAL_BURST_CHANCE = 0.5
BURST_SKEW = 3  # an exponent that draws concurrent operations closer together
FIRST_SESSION_CHANCE = 0.5
BUSY_RUN_CHANCE = 0.05
BUSY_RUN_BURSTS = 15
BUSY_RUN_OPERATIONS = 40

# Kinds of fault. "With heartbeats" means that the processes send each other messages while they are idle.

RULE_COUNTS = {1: 3, 2: 3, 3: 1}
MACHINE_FAULTS = {
    "crash": 6,
    "partition": 4,
    "pause": 5,
    "loss": 0.5,
    "latency": 1,
    "clock_jump": 0.5,
    "clock_drift": 0.5,
    "failover": 5,
}
MACHINE_FAULTS_WITH_HEARTBEATS = MACHINE_FAULTS | {"partition": 8, "pause": 2}
MESSAGE_FAULTS = {"duplicate": 3, "reorder": 6, "drop": 2}
SECOND_FAULT_CHANCE = 0.15
WRONG_CLOCK_CHANCES = {"clock_jump": 0.5, "clock_drift": 0.2}  # in addition to another fault

# Rules for faults of machines

TRIGGERS = {"round": 2, "response": 1.5, "new block": 2, "block": 3, "unsynced": 5}
TRIGGERS_WITH_HEARTBEATS = TRIGGERS | {"round": 7}
FIRING_CHANCES = {1.0: 2, 0.5: 1, 0.2: 1}
NEW_BLOCK_FIRING_CHANCE = LogUniform(0.05, 0.6)
FIRING_LIMITS = {1: 1, 2: 1, 4: 1, 8: 1}
VICTIMS = {"actor": 6, "busiest": 1, "random": 1}
ROUND_VICTIMS = {"busiest": 3, "random": 1}
ROUND_LIMIT = 8
SHORTEST_ROUND = 0.5
DELAY_CHANCE = 0.4
DELAY = LogUniform(0.005, 0.7)
LEADING_OPERATION_CHANCE = 0.15
LONG_FAULT = Uniform(0.9, 1.5)
BRIEF_FAULT = LogUniform(0.001, 0.1)
BRIEF_FAULT_CHANCE = 0.05
BRIEF_CRASH_CHANCE = 0.65

# Rules for faults of messages

LATE_RECIPIENT_CHANCE = 0.3  # for each run of processes that broadcast
LATE_RECIPIENT_LIMIT = 30
ANY_MESSAGE_CHANCE = 0.3
ANY_MESSAGE_FIRING_CHANCE = LogUniform(0.1, 0.7)
ANY_MESSAGE_LIMIT = 30
MESSAGE_FIRING_CHANCES = {1.0: 1, 0.7: 1, 0.5: 1, 0.25: 1}
MESSAGE_FIRING_LIMITS = {1: 1, 2: 1, 4: 1, 20: 2}
MESSAGE_VICTIMS = {"actor": 1, "peer": 1}
VARIED_HOLD_CHANCE = 0.4
VARIED_HOLD = LogUniform(0.1, 2.0)
HOLD_FACTOR = Uniform(0.2, 1.2)  # drawn for each message
HOLD_FACTOR_WITH_VISITS = Uniform(0.8, 1.2)

# Stalls: runs on stores whose only fault lets a lease expire

STALL_CHANCE = 0.4
STALL_KINDS = {"pause": 2, "reorder": 1}
TAKEOVER_PHASE = 0.95
TAKEOVER_WRITES = {0: 1, 1: 1, 2: 2}
TAKEOVER_LEAD = LogUniform(0.1, 10.0)  # before the end of the stall, in usual times of an operation

# Leader churn: runs of processes with heartbeats that have many elections

CHURN_CHANCE = 0.4
CHURN_KINDS = {"partition": 4, "crash": 1}
CHURN_ADDITIONS = {"nothing": 1, "restarts": 2, "messages": 1}

# Visits: the operations that accompany a fault. A phase is a share of the fault's duration.

VISITS_CHANCE = 0.65
ROUND_VISITS_CHANCE = 0.9
EACH_VISIT_CHANCE = 0.8
RESTART_VISIT_CHANCE = 0.6
RESTART_VISIT_SIZES = {1: 2, 2: 1}
WRITE_THEN_READ_CHANCE = 0.5
LATE_PHASE = 0.8
VISIT_PHASES = {(0.0,): 3, (LATE_PHASE,): 1, (1.0,): 1, (0.0, LATE_PHASE): 1, (0.0, 1.0): 1}
EARLY_AT_VICTIM_CHANCE = 0.7
LATE_AT_VICTIM_CHANCE = 0.5

# The details of a fault

STOPPED_GROUPS = {"victim": 5, "others": 1, "all": 1}
KEPT_UNSYNCED_PERCENTS = {0: 3, 1: 1, 50: 1, 100: 1}
CLOCK_JUMP = LogUniform(1.0, 10.0)
CLOCK_JUMP_UNITS_S = {0.0: 1, 1.0: 1}  # added to the time scale, for code that compares whole seconds
MINORITY_CHANCE = 0.5
ONE_LINK_CHANCE = 0.12
ONE_WAY_CHANCE = 0.12
LOSS_PERCENTS = {20: 1, 50: 1, 80: 1}
ADDED_LATENCY = LogUniform(0.2, 2.0)
STORE_PARTITION_CHANCE = 0.5
CONNECTED_CALLER_CHANCES = {0.5: 1, 1.0: 1}  # that a process still reaches the server that is cut off
STORE_CRASH_CHANCE = 0.8  # or else a pause
