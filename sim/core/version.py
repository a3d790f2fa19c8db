"""The version of dsim."""

__version__ = "0.9.0"
