"""The busiest resource of some results."""

import sim
from sim.experiment.selection.variant_resources import BusiestResource, VariantResources


def busiest(results: sim.Results, variant: str = "baseline") -> BusiestResource | None:
    return VariantResources(results, variant).busiest


def utilization(results: sim.Results, resource: str, **keywords: str) -> float:
    return results.select(resource=resource, **keywords).table("utilization").value.item()
