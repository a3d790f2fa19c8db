"""The version of dsim."""

__version__ = "0.8.0"
