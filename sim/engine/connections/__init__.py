"""Connections between daemons, such as those from a registry's clients to its servers."""
