"""The base classes of a user's own logic in plain Python, each with its adapter to the built-in kind.

- `base`: parameters, and the clock and random numbers of an object.
- `policies`: `sim.Balancer` and `sim.Limit`, which the kernel calls back.
- `process`: `sim.Process`, which `sim.engine.processes` runs.
- `asgi`: `sim.AsgiProcess`, which hosts a web application. `hosting` loads that for each instance.
- `asgi_exchange`: one request to such an application, and its response.
- `autoscaler`, `fault`, `measure`: `sim.Autoscaler`, `sim.Fault` and `sim.Measure`.
"""
