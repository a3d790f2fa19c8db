"""The steps that record business effects and keep them consistent. `sim.kernel.effects` runs them."""

from sim.model.steps.effects import coordination, effect, outbox, transactions

__all__ = ["coordination", "effect", "outbox", "transactions"]
