"""The version of dsim."""

__version__ = "0.1.0"
