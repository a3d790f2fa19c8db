"""The version of dsim."""

__version__ = "0.4.0"
