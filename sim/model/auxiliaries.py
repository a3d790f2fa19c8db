"""The declaration of a service that a store or a registry runs beside its servers."""

from typing import NamedTuple


class AuxiliaryService(NamedTuple):
    """A service such as the sentinels, the controllers or the agents of a store or a registry."""

    owner: str
    """The name of the store, registry or other component."""
    role: str
    explains_outages: bool = False
    """Whether its state changes belong to the causal chain of the calls to its owner's servers."""
    has_internal_elections: bool = False
    """Whether it elects one of its own instances for a task. That is no change of its owner's leader."""

    @property
    def name(self) -> str:
        """The name that `RegistryScope.servers` and `RegistryScope.agents` give the service of a role."""
        return f"{self.owner}-{self.role}"
