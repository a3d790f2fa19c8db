"""The version of dsim."""

__version__ = "0.2.0"
