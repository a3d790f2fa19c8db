"""Readers of files that say how a system is deployed. Each gives what it knows as a
`sim.importers.known.SystemFacts`."""
