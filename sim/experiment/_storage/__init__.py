"""The files and tables of result folders.

- `folder`: Write files and folders atomically.
- `unfinished`: Track folders that are still being written, and remove those that killed processes left behind.
- `tables`: Helpers for tidy tables, which have one row per variant, replication and measured object.
- `tidy`: Convert runs to tidy tables and back, without loss.
- `arrow`: Build and write Arrow tables without pandas.
- `digests`: Detect damaged files in a results folder.
- `spool`: Keep compressed data in memory up to a limit, and the rest in a temporary file.
- `origin`: The provenance of results: everything needed to reproduce them.
- `marking`: Mark what the folder of a run did not record.
- `migrations`: Upgrade result manifests from older formats to the current one, with one function per step.
"""
