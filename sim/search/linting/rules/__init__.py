"""The lint rules, one file per subject. Importing a file registers its rules."""

import sim.search.linting.rules.blind_balancing
import sim.search.linting.rules.blind_retries
import sim.search.linting.rules.cache_stampede
import sim.search.linting.rules.connections
import sim.search.linting.rules.disruption_budget
import sim.search.linting.rules.duplicate_effects
import sim.search.linting.rules.hot_lock
import sim.search.linting.rules.layered_retries
import sim.search.linting.rules.migration_lock
import sim.search.linting.rules.nested_calls
import sim.search.linting.rules.no_timeout
import sim.search.linting.rules.overload
import sim.search.linting.rules.pre_stop
import sim.search.linting.rules.probes
import sim.search.linting.rules.quorums
import sim.search.linting.rules.reconnect_storm
import sim.search.linting.rules.redeliveries
import sim.search.linting.rules.retry_collapse
import sim.search.linting.rules.short_timeout
import sim.search.linting.rules.single_replica
import sim.search.linting.rules.throttling
import sim.search.linting.rules.unbounded_clients  # noqa: F401
