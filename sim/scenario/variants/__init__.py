"""Derive documents from a file: includes, variants, overrides and ranges.

- `dropped_keys`: Name the keys that are lost when a dotted key replaces a mapping.
- `entries`: Recognize the dotted keys that name a whole entry, such as `nodes.app`, and nest them.
- `includes`: Resolve `include:`, which merges other scenario files under the including one.
- `patch`: Apply variants and overrides as JSON merge patches (RFC 7396), and report patches that would do nothing.
- `traffic_defaults`: Give each traffic class the keys under `defaults.traffic`.
- `regional_counts`: Keep a service in its regions when a variant or an override gives it a plain number of instances.
- `kinds`: Find the keys that exclude each other in a scenario, according to the schema.
- `renames`: Support scenario keys that had another name in older versions.
- `ranges`: Parse the ranges of sweeps: `2..10`, `100/s..1000/s:10`, `{log: 1ms..1s:7}`, `[random, power_of_two]`.
- `unknowns`: The section `unknowns:`: keys whose true value is not known, each with a pessimistic and an optimistic
  value.
- `schema_patch`: Derive the JSON schema of patches, which are variants and files with includes.
- `shards`: Let the name of a shard, such as `db-s3`, stand for the entry of the service or store that it is a copy
  of.
"""
