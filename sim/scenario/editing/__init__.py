"""Compare and rewrite loaded scenarios."""
