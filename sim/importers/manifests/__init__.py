"""Readers of deployment manifests. Each returns the facts it finds as a `sim.importers.known.SystemFacts`."""
