"""Read tables from CSV, JSON, Markdown and Parquet files, and write them as CSV. `files.load_table` is the entry."""
