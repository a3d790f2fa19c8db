"""The lint rules, one file per subject. Importing a file registers its rules."""

import sim.answer.linting.rules.blind_balancing
import sim.answer.linting.rules.blind_retries
import sim.answer.linting.rules.cache_stampede
import sim.answer.linting.rules.connections
import sim.answer.linting.rules.disruption_budget
import sim.answer.linting.rules.hot_lock
import sim.answer.linting.rules.layered_retries
import sim.answer.linting.rules.migration_lock
import sim.answer.linting.rules.nested_calls
import sim.answer.linting.rules.no_timeout
import sim.answer.linting.rules.overload
import sim.answer.linting.rules.pre_stop
import sim.answer.linting.rules.probes
import sim.answer.linting.rules.quorums
import sim.answer.linting.rules.redeliveries
import sim.answer.linting.rules.retry_collapse
import sim.answer.linting.rules.short_timeout
import sim.answer.linting.rules.single_replica
import sim.answer.linting.rules.throttling
import sim.answer.linting.rules.unbounded_clients  # noqa: F401
