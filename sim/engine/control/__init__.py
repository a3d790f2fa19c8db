"""The control plane: its hosts, messages and timers."""
