"""What an answer points out beside its tables, one kind of finding per file."""
