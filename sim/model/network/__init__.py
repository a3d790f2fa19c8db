"""Links: the sites of a network and the links between them, also as graphs, files and routes.

- Keys: `sim/scenario/sections/machines.py` declares `network`, and `sim/scenario/sections/links.py` the keys of a link.
  `sim/scenario/infrastructure/network.py` resolves them.
- Kernel: `sim/kernel/rpc/latency.py` delays messages, `sim/kernel/links/` shares bandwidth, and `sim/kernel/transport/`
  is TCP.
- Tests: `tests/model/network/`, and `tests/validation/links/` against closed forms.
"""
