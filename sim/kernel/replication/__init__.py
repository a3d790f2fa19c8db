"""Replicated logs: appends, acknowledgements and commits, as traffic between the members of a group."""
