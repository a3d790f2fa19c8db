"""The standard `dataclass`."""

from dataclasses import dataclass

__all__ = ["dataclass"]
