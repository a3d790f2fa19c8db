"""The parts of the line `Why`. docs/guide/why.md has the method and its thresholds.

`sim.model.reasons` lists the reasons of failures. Python code records one with `request._fail`. The kernel records
only outcomes, so a compiled step lists its possible reasons in `_own_reasons`, and a limit or filter in `_reasons`.
When a run ends, `sim.engine.recording.failure_reasons` turns both into `Run.failure_origins`. `Run.blame` has the
critical paths of a sample of the harmed requests.

`sim.answer.causes.harm` chooses the problem to explain, and `sim.answer.diagnosis` builds the explanation with these
modules. None of them infers anything from the name of a service or an instance.

Every sentence reports a count, a measurement or an entry of the log. `sim.search.causes.why` then tests the chain with
reruns. `sim.accounting.mechanisms` proposes their changes, but describes no cause, because a rerun cannot show that a
description is right.
"""
