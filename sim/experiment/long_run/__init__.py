"""Estimate availability over months, for faults that are too rare for the runs of an experiment.

The faults of many years are drawn without requests, which is cheap. That timeline falls into segments, each with one
set of active faults. Segments that begin with the same kind of change form a stratum. Short excerpts of the timeline
are simulated with requests, and the failures of each stratum are weighted by its share of the requests. No module here
knows a kind of fault. docs/reference/availability.md describes the method and its limits.

- `budget`: The result: an error budget for each traffic class and flow.
- `questions`: What claims ask of the long run.
- `estimates`: The results of an experiment's variants, each computed when it is first needed.
- `need`: Decide whether the runs of an experiment see enough of the faults.
- `study`: Simulate the stratum that narrows the interval most, until it is narrow enough.
- `effort`: How much work a study may take, and how narrow its intervals should become.
- `timeline`: The occurrences of faults and rare jobs over a long time.
- `planned_work`: How often scheduled faults and rollouts occur, and for how long.
- `operations`: Measure how long rare jobs, rollouts and node drains take.
- `instance_counts`: The number of running instances of each service along a timeline.
- `load`: The load curve of each traffic class, continued beyond the run.
- `timers`: Every duration in the resolved model.
- `reaction`: How long a model may take to start, and to react to a change.
- `ages`: When an excerpt's outage begins, so that it meets timers at any age.
- `moves`: Repeat the earlier moves of instances before an excerpt.
- `plan`: The lengths of the excerpts, from the cost of a pilot run.
- `segments`: Divide a timeline into segments, and classify them.
- `strata`: Group the segments, and choose those to simulate.
- `excerpts`: Build the model that simulates a part of the timeline.
- `subjects`: The traffic classes and flows whose availability is estimated, and their counts in a run.
- `counts`: The items of each subject in the periods of a simulated excerpt.
- `latencies`: The histograms of the subjects that claims ask about.
- `sampler`: Simulate excerpts, and add what they measure to the strata.
- `follow_ups`: Lengthen the excerpts in which the system does not settle or recover.
- `timer_tests`, `overload_tests`: Hold an outage for longer, to see whether its harm changes.
- `quiet_classes`: Gather many requests of a quiet traffic class in one window.
- `tallies`: Estimate the failure rates of one stratum from its samples.
- `estimator`: Add up the strata, with the interval of the sum.
- `attribution`: Divide the harm of the strata among its causes.
- `periods`: The availability of single periods, such as months.
- `answers`: The percentiles, means and rates that claims ask about.
- `summary`: Turn a finished study into error budgets.
"""
