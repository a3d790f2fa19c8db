"""The version of dsim."""

__version__ = "0.6.0"
