"""The resources of a model that cost money, and their prices. Billing never affects what is simulated."""

from collections.abc import Iterable
from dataclasses import dataclass, field

from sim.core.stored_names import StoredRecord, stored_names
from sim.core.words import listed

HOURS_PER_MONTH = 365.0 * 24.0 / 12.0
"""The length of an average month: 730 hours."""


@dataclass(frozen=True, slots=True)
class BilledNodes:
    """A group under `nodes:`. It starts with `count` nodes, and an autoscaler may add more."""

    name: str
    count: int
    cores: float
    monthly_price: float = 0.0
    """The price of one node for a month."""

    def has_node(self, node: str) -> bool:
        """Return whether a node, such as `app-3`, belongs to this group."""
        return node.rpartition("-")[0] == self.name


BILLED_NODES = StoredRecord(BilledNodes, stored_names("name count cores monthly_price"))


@dataclass(frozen=True)
class Billing:
    """The node groups and outside providers of a model, and the prices that its scenario gives."""

    nodes: tuple[BilledNodes, ...] = ()
    providers: tuple[str, ...] = ()
    """The services that someone else operates. Their instances are not counted."""
    has_prices: bool = False
    currency: str = ""
    instance_prices: dict[str, float] = field(default_factory=dict)
    """The monthly price of one instance, by service."""
    request_prices: dict[str, float] = field(default_factory=dict)
    """The price of one request that reaches a provider, by service or by `service.endpoint`."""
    traffic_prices: dict[str, float] = field(default_factory=dict)
    """The estimated price of the data that one request sends between zones, by traffic class."""
    unpriced: tuple[str, ...] = ()
    """The services, stores and unused node groups that no price covers."""
    egress_prices: dict[str, float] = field(default_factory=dict)
    """The price of one response that leaves the system, by `caller → service.endpoint`."""
    storage_prices: dict[str, float] = field(default_factory=dict)
    """The monthly price of the stored data, by service or store."""
    unpriced_usage: tuple[str, ...] = ()
    """The requests, traffic and storage that no price covers, such as `egress of api`."""
    lock_stores: tuple[str, ...] = ()
    """The stores that hold locks. They are paid for although no call may reach them."""

    @property
    def omissions(self) -> tuple[str, ...]:
        """Everything that the monthly cost leaves out."""
        return *self.unpriced, *self.unpriced_usage

    @property
    def omissions_text(self) -> str:
        """`not priced: db and egress of api`, or an empty string if the cost leaves nothing out."""
        return f"not priced: {listed(self.omissions)}" if self.omissions else ""

    @staticmethod
    def egress_key(caller: str, service: str, endpoint: str) -> str:
        return f"{caller} → {service}.{endpoint}"


BILLING = StoredRecord(
    Billing,
    stored_names(
        "nodes providers has_prices currency instance_prices request_prices traffic_prices unpriced egress_prices "
        "storage_prices unpriced_usage lock_stores"
    ),
    nested={"nodes": BILLED_NODES},
    has_tuples=True,
)


def cost_caveats(billings: Iterable[Billing]) -> list[str]:
    """Return the sentence, without a full stop, that names what the costs of some designs leave out, if anything."""
    omissions = dict.fromkeys(name for billing in billings for name in billing.omissions)
    return [f"The cost leaves out what has no price: {listed(omissions)}"] if omissions else []
