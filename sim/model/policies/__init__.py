"""The settings of calls and connections."""
