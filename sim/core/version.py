"""The version of dsim."""

__version__ = "0.7.0"
