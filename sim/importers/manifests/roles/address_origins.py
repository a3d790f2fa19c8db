"""The kinds of places in which the address of a dependency is written."""

from enum import Enum, auto


class AddressOrigin(Enum):
    """Where an address came from, which tells how likely the service is to use it."""

    EXPLICIT = auto()
    """An entry of `environment` or `env`, or of a configuration file."""
    IMPORTED = auto()
    """A set of variables that the service imports as a whole, with `env_file` or `envFrom`."""
    DOTENV = auto()
    """The `.env` in the service's project, which usually has the values for development."""
    TEMPLATE = auto()
    """A file such as `.env.example` in the service's project, which the program does not load."""
    CODE = auto()
    """A variable that the source code reads, without a default or with one on localhost."""
