"""Give the endpoints of a proxy the sizes of the endpoints that they call (`forwards_sizes`)."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Literal

from sim.core.distributions import Constant, Distribution, Mixture
from sim.model import Endpoint, Service
from sim.model.forms.sizes import mean_bytes, varying_sizes
from sim.model.steps.choose import Choose
from sim.model.steps.step import EndpointName, Step

Direction = Literal["request", "response"]
DIRECTIONS: tuple[Direction, ...] = ("request", "response")
Size = float | Distribution
"""A number of bytes, or their distribution."""


def with_forwarded_sizes(services: Sequence[Service], stores: Sequence[Service]) -> list[Service]:
    """Return the services with the sizes that their endpoints forward."""
    sizes = _ForwardedSizes(services, stores)
    return [sizes.resized(service) for service in services]


class _ForwardedSizes:
    def __init__(self, services: Sequence[Service], stores: Sequence[Service]) -> None:
        self._of_services, self._of_stores = _endpoints_by_name(services), _endpoints_by_name(stores)
        self._known: dict[tuple[int, Direction], Size | None] = {}

    def resized(self, service: Service) -> Service:
        if not any(endpoint._forwarded for version in service.versions for endpoint in version.endpoints):
            return service
        version = service.version and self.resized(service.version)
        return replace(service, endpoints=tuple(map(self._resized_endpoint, service.endpoints)), version=version)

    def _resized_endpoint(self, endpoint: Endpoint) -> Endpoint:
        sizes = {key: self._size(endpoint, key) or _own_size(endpoint, key) for key in DIRECTIONS}
        request, response = sizes.values()
        # A size that a called endpoint states no longer follows the data of processes.
        stated = {key for key in DIRECTIONS if sizes[key] != _own_size(endpoint, key)}
        return replace(
            endpoint,
            request_bytes=mean_bytes(request),
            response_bytes=mean_bytes(response),
            _request_sizes=varying_sizes(request),
            _response_sizes=varying_sizes(response),
            _unsized=endpoint._unsized and tuple(key for key in endpoint._unsized if key not in stated),
        )

    def _size(self, endpoint: Endpoint, direction: Direction) -> Size | None:
        """Return the size of an endpoint's messages, or None for a call that leads back to an endpoint on its way.

        A store counts only if the proxy calls no service, since it usually holds the proxy's own data, such as quotas.
        """
        key = id(endpoint), direction
        if key not in self._known:
            self._known[key] = None
            callees = (self._of_services, self._of_stores) if direction in endpoint._forwarded else ()
            found = (self._size_in_steps(endpoint.steps, direction, endpoints) for endpoints in callees)
            self._known[key] = next(filter(None, found), _own_size(endpoint, direction))
        return self._known[key]

    def _size_in_steps(
        self, steps: Sequence[Step], direction: Direction, callees: Mapping[EndpointName, Endpoint]
    ) -> Size | None:
        """Return the largest size among the calls of some steps, or None if they make none. The other calls are taken
        for checks, such as that of a token."""
        sizes: list[Size | None] = []
        for step in steps:
            nested = [self._size_in_steps(part, direction, callees) for part in step.nested_steps()]
            sizes += [_mixed(step.weights, nested)] if isinstance(step, Choose) else nested
            called = (call.callee for call in step.calls_made() if call.callee in callees)
            sizes += [self._size(callees[name], direction) for name in called]
        return max((size for size in sizes if size is not None), key=mean_bytes, default=None)


def _endpoints_by_name(services: Sequence[Service]) -> dict[EndpointName, Endpoint]:
    return {(service.name, endpoint.name): endpoint for service in services for endpoint in service.endpoints}


def _own_size(endpoint: Endpoint, direction: Direction) -> Size:
    if direction == "request":
        return endpoint._request_sizes or endpoint.request_bytes
    return endpoint._response_sizes or endpoint.response_bytes


def _mixed(weights: Sequence[float], sizes: Sequence[Size | None]) -> Size | None:
    """Return the mix of the sizes of several routes. A route without a call, such as a cache hit, answers with what the
    others have fetched."""
    shares: dict[Size, float] = {}
    for weight, size in zip(weights, sizes, strict=True):
        if size is not None:
            shares[size] = shares.get(size, 0.0) + weight
    if len(shares) < 2:
        return next(iter(shares), None)
    total = sum(shares.values())
    parts = tuple(size if isinstance(size, Distribution) else Constant(size) for size in shares)
    return Mixture(tuple(share / total for share in shares.values()), parts)
