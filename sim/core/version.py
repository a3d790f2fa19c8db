"""The version of dsim."""

__version__ = "0.3.0"
