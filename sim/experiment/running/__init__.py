"""Execute replications in parallel, and reuse stored ones.

- `execution`: Validate a run plan and execute the replications of its models, with a pilot pass for automatic
  warm-up.
- `jobs`: Execute replications: read them from the run store if they were computed before, and simulate them
  otherwise.
- `pool`: Run jobs sequentially or in parallel: in threads, in processes, or on a cluster.
- `cluster`: Use a Dask cluster as an executor, and turn its failures into readable errors.
- `project`: Run jobs on an executor whose workers may have other files and libraries, or may remember earlier ones.
- `parallel_compile`: Compile the first time on all cores: while this process compiles the kernel, others compile the
  remaining units.
- `warmup`: `warmup: auto`: detect the end of the initial transient from a pilot pass that measures everything.
- `run_store`: The run store: a cache of finished runs in the user's cache folder.
- `fingerprint`: Digests of everything that determines a run's results: model, seed, replication, code and package
  versions.
- `serialization`: Serialize runs as plain numbers and names, so that reading untrusted data executes no code.
- `work`: The work of a run, in kernel events.
- `cell_progress`: The progress bar in notebooks.
- `user_code`: Find the code of a program or notebook that models use, and send it to other processes.
"""
