"""The version of dsim."""

__version__ = "0.5.0"
