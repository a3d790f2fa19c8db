"""The output of each command: its text, its JSON and its own plots."""
