"""Random networks with connection limits, maximum ages, pings and a single address."""

from dataclasses import replace

import pytest

from sim.model import CallPolicy, ServerConnectionLimits, Tcp, Transport
from tests.marks import slow_except
from tests.validation.swarm import swarm
from tests.validation.swarm.networks import NetworkGenerator
from tests.validation.swarm.swarm import Knobs, failures


class ConnectionGenerator(NetworkGenerator):
    def transport(self) -> Transport:
        while not isinstance(tcp := super().transport(), Tcp):
            pass
        choice = self.rng.choice
        return replace(
            tcp,
            min_connections=choice(
                (0, 0, min(2 if most is None else most for most in (tcp.max_idle, tcp.max_connections)))
            ),
            max_connection_age_s=choice((None, 0.02, 0.3)),
            max_requests_per_connection=choice((None, None, 1, 3)),
            ping_s=choice((None, 0.03)),
            ping_timeout_s=choice((0.02, 0.2)),
            user_timeout_s=choice((None, 0.1)),
            reconnect_backoff_s=choice((None, 0.01, 0.2)),
        )

    def with_transport(self, policy: CallPolicy) -> CallPolicy:
        return replace(super().with_transport(policy), by_connection=self.rng.random() < 0.5)

    def accepting(self) -> ServerConnectionLimits:
        choice = self.rng.choice
        bounds = (None, 2, 8), (None, 0.01, 0.2), (None, 0.05), (None, None, 2), (None, None, 1, 3)
        return ServerConnectionLimits(*map(choice, bounds), choice((0.05, 0.5)))  # type: ignore[arg-type, call-arg]


@pytest.mark.parametrize("seed", slow_except(range(1, 100), range(1, 30)))
def test_all_invariants_hold(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    generator = ConnectionGenerator(swarm.random_model(seed), seed + 1)
    model = generator.around(0)
    model = replace(
        model, services=tuple(replace(service, accepting=generator.accepting()) for service in model.services)
    )
    monkeypatch.setattr(swarm, "model_of", lambda _: model)
    assert not failures(Knobs(seed, slices=151, network=seed + 1))
