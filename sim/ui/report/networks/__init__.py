"""Plots of a network, and of the load on its links."""
