"""The built-in mechanisms. Importing this package registers them."""

from sim.accounting.mechanisms import (  # noqa: F401
    _clients,
    _effects,
    _placement,
    _probes,
    _retries,
    _traffic,
    admission,
    caches,
    connections,
    detection,
    lifecycle,
    locks,
    machines,
    messaging,
    network,
    policies,
    pools,
    stores,
    structure,
    triggers,
)
