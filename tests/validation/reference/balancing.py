"""The five balancing policies. A balancer is the state of one (client, service, policy and its parameters)."""

from collections import Counter
from collections.abc import Collection
from typing import Any

from tests.validation.reference.draws import BALANCE, derive, uniform


class Balancer:
    """`view` lists the service's instances in their order; `outstanding` counts this client's own open attempts."""

    def __init__(self, view: list[Any], policy: str, params: dict[str, Any], client_number: int = 0) -> None:
        self.view = view
        self.policy = policy
        self.params = params
        self.outstanding: Counter[str] = Counter()
        self.cursor = 0
        self.client_number = client_number
        self.current: Counter[str] = Counter()
        self.weights = {at.name: weight for at, weight in zip(view, params.get("weights", ()), strict=False)}

    def pick(self, key: int, asked: Collection[Any] = ()) -> Any | None:
        """The instance of this attempt, another than those `asked`, if there is one; None from an empty view."""
        if not self.view:
            return None
        picked = self.view[getattr(self, self.policy)(key)]
        others = [instance for instance in self.view if instance not in asked]
        if picked not in asked or not others:
            return picked
        if len(others) == 1:
            return others[0]
        whole, self.view = self.view, others
        picked = others[getattr(self, self.policy)(derive(key, BALANCE))]
        self.view = whole
        return picked

    def load(self, position: int) -> int:
        return self.outstanding[self.view[position].name]

    def round_robin(self, key: int) -> int:
        """The first instance of a calling service begins at the first server, the others at random ones."""
        if self.cursor == 0 and self.client_number > 0:
            self.cursor = int(uniform(key, 0) * len(self.view))
        position = self.cursor % len(self.view)
        self.cursor += 1
        return position

    def random(self, key: int) -> int:
        return int(uniform(key, 0) * len(self.view))

    def least_outstanding(self, key: int) -> int:
        """Ties: one of the tied, uniformly."""
        least = min(self.load(position) for position in range(len(self.view)))
        tied = [position for position in range(len(self.view)) if self.load(position) == least]
        return tied[int(uniform(key, 0) * len(tied))]

    def power_of_two(self, key: int) -> int:
        """The least loaded of `choices` distinct instances drawn at random (all of them, if there are fewer).
        Ties: the earliest drawn."""
        positions = list(range(len(self.view)))
        drawn = min(self.params.get("choices", 2), len(positions))
        for k in range(drawn):
            other = k + int(uniform(key, k) * (len(positions) - k))
            positions[k], positions[other] = positions[other], positions[k]
        return min(positions[:drawn], key=self.load)

    def weighted_round_robin(self, key: int) -> int:
        """nginx's smooth weighted round robin. Ties: the first in the view."""
        for instance in self.view:
            self.current[instance.name] += self.weights[instance.name]
        best = max(range(len(self.view)), key=lambda position: self.current[self.view[position].name])
        self.current[self.view[best].name] -= sum(self.weights[instance.name] for instance in self.view)
        return best
