"""Turn `Results` into the answer: verdicts, harm, and where and when it arose, as tables and sentences.

The terminal, the page, reports, notebooks and JSON all show the same `Overview` (see `overview`).

- `awaited_calls`: Tell a service that is overloaded from one whose requests pile up because they wait for its calls.
- `backlog_text`: Describe how the backlog of a queue grew.
- `bimodal`: Sentences about bimodal outcomes: replications that fall into two distinct groups.
- `cause`: The cause of failed or slow requests as data, and the symptom that their critical paths show.
- `cause_text`: Describe the symptom at the end of a critical path.
- `claims`: Format judged claims as sentences (`✗ two_zones: p99 412 ms, must be below 400 ms`) and as JUnit XML for
  CI.
- `connections`: Report risky connection settings, such as pools that exceed a server's limit, and whether each did
  harm in the runs.
- `diagnosis`: Read the accounting of one variant's runs for `--why`: the harm, its symptom, and the candidates to test.
- `breakdowns`: Choose the breakdowns of the default output. `breakdown_tables`: Their rows as tables of text.
- `budget`: The error budget of the long run: its rows, its causes and its wording.
- `overview`: The default output of `run` and `compare`: which design is better, why, and when.
- `failure_counts`: Count the failures of some calls by the reason and the service at which they arose.
- `failures`: Classify failed requests: their reason, and the service at which it arose.
- `filling_caches`: Say which caches were still filling when the measurement started, so that the results show too
  many misses.
- `harm`: The harm that a cause has to explain, measured in the same way in a run and in its reruns.
- `idle_faults`: Detect faults that had no effect, because their target was unused or they never started.
- `jobs`: The duration of the jobs that run once or on a schedule. They are too few for percentiles.
- `link`: One line of a causal chain.
- `long_runs`: Sentences about long runs, such as a day of traffic: whether the objective holds, and what was sampled.
- `outcome`: The outcome of a variant in one line: the harm on the list of concerns, and the objectives that it
  misses.
- `queues`: Summarize the backlog and the message outcomes of each queue.
- `releases`: Summarize each rollout: whether it completed or was rolled back, and how many requests the new version
  served.
- `remarks`: The alerts and caveats of a summary, which the default output shows without computing the rest.
- `simplifications`: Simplifications of the model that are likely to change this answer. docs/reference/modelled.md
  lists all of them.
- `tables`: The tables of flows and resources over time, and of the ranked resources.
- `traffic`: Figures of all traffic together, and the order of the variants that follows from them.
- `trends`: Detect what averages hide: systems that do not recover, and queues that grow until the end of the run.
- `unknowns`: Summary lines on how uncertain parameters and load extrapolation affect the results of several variants.
- `verdicts`: The wording of verdicts, which the terminal, the page, notebooks and JSON share: one line each, the
  worst first.
- `rerun_results`: What reruns changed and measured, as text that is saved with a cause.
- `why`: The private parts of `Why`: groups of harmed requests, and their causal chains.
"""

from sim.answer.judgements.verdicts import not_compared, verdicts
from sim.answer.overview.overview import Overview, runs_sentence

__all__ = ["Overview", "not_compared", "runs_sentence", "verdicts"]
