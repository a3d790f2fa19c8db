"""The implementation of `sim.workloads`.

- `base`: the class `Workload`. `key_value`, `broadcast`, `counter`, `unique_ids`: the built-in ones.
- `applications`, `list_append`, `labs`: those for applications. `anomalies`: the check of transactions.
- `history`: operations and violations. `register`: the checks of one key. `script`: operations as text.
- `register_anomalies`: the dependencies of transactions on registers. `liveness`: the guarantee `live`.
- `write_order`: session guarantees among concurrent writes. `shared_lists`: compact results of reads.
- `clients`: sends the operations in a run. `checking`: runs checks and invariants, and logs their results.
- `stored_values`: notes which keys of a store a check looks up.
"""

from sim.systems.workloads import applications, broadcast, counter, key_value, labs, list_append, unique_ids

__all__ = ["applications", "broadcast", "counter", "key_value", "labs", "list_append", "unique_ids"]
