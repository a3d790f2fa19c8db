"""Diagrams of an architecture: its services, calls and machines."""
