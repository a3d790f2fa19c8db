"""Compare variants and judge claims."""
