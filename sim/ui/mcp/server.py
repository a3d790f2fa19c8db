"""The MCP tools. Their signatures and docstrings are what a client sees."""

import json
import os
import sys
import time
from contextlib import suppress
from pathlib import Path
from typing import Annotated, Any

import anyio
from anyio.streams.buffered import BufferedByteReceiveStream
from mcp.server.mcpserver import Context, MCPServer
from mcp.server.mcpserver.exceptions import ToolError
from mcp.types import ToolAnnotations
from pydantic import Field

import sim
from sim.ui.mcp import manual

DEFAULT_BUDGET_S, MAX_BUDGET_S = 120.0, 600.0
MAX_WORKERS = 2
MAX_MESSAGE_BYTES = 10**7
EXIT_S = 3.0
HEARTBEAT_S = 5.0
INSTRUCTIONS = """\
dsim simulates distributed systems that are described in YAML scenarios. Look up keys with search_manual, and validate a
scenario before running it. Results are estimates with 95 % intervals; report their assumptions too. A small scenario:

services: {api: {instances: 2, steps: [{cpu: 5ms}, {call: db}]}, db: {io: 3ms}}
traffic: {users: {to: api, arrivals: poisson(100/s), timeout: 1s}}
"""

Answer = dict[str, Any]
Scenario = Annotated[
    str, Field(description="A file in the served folder, a gallery name such as quickstart, or several lines of YAML.")
]
Changes = Annotated[tuple[str, ...], Field(description="KEY=VALUE entries, such as services.api.instances=3.")]
Variant = Annotated[str | None, Field(description="The variant to use; by default the baseline.")]
Replications = Annotated[int | None, Field(ge=1, le=100, description="Runs per variant; by default the scenario's.")]
Seconds = Annotated[float, Field(gt=0, le=MAX_BUDGET_S, description="The wall time after which the call is stopped.")]


def build_server(folder: Path) -> MCPServer:
    server, tools = (
        MCPServer("dsim", instructions=INSTRUCTIONS, version=sim.__version__, log_level="WARNING"),
        Tools(folder),
    )
    for tool in (tools.search_manual, tools.validate, tools.run, tools.compare, tools.capacity, tools.fit):
        hints = ToolAnnotations(read_only_hint=tool != tools.fit, destructive_hint=False, open_world_hint=False)
        server.add_tool(tool, annotations=hints)
    return server


class Tools:
    def __init__(self, folder: Path) -> None:
        self._folder, self._slots = folder, anyio.Semaphore(MAX_WORKERS)

    async def search_manual(
        self,
        context: Context,
        query: Annotated[str, Field(max_length=500)],
        limit: Annotated[int, Field(ge=1, le=10)] = 3,
    ) -> Answer:
        """Search the manual by keywords, such as `retry budget`. It describes every key of a scenario."""
        await context.report_progress(0.0, message="searching")
        return {"passages": [passage._asdict() for passage in manual.search(query, limit)]}

    async def validate(
        self, context: Context, scenario: Scenario, changes: Changes = (), budget_s: Seconds = DEFAULT_BUDGET_S
    ) -> Answer:
        """Check a scenario without simulating it. Return its errors, or its variants and ineffective settings."""
        return await self._call(context, budget_s, "validate", scenario, changes)

    async def run(
        self,
        context: Context,
        scenario: Scenario,
        changes: Changes = (),
        variant: Variant = None,
        replications: Replications = None,
        budget_s: Seconds = DEFAULT_BUDGET_S,
    ) -> Answer:
        """Simulate one variant. Return throughput, latency, availability, the bottleneck and the cause of failures."""
        return await self._call(context, budget_s, "run", scenario, changes, variant, replications)

    async def compare(
        self,
        context: Context,
        scenario: Scenario,
        changes: Changes = (),
        variant: Variant = None,
        replications: Replications = None,
        budget_s: Seconds = DEFAULT_BUDGET_S,
    ) -> Answer:
        """Compare a variant with a copy that has `changes`; without changes, with the scenario's other variants."""
        return await self._call(context, budget_s, "compare", scenario, changes, variant, replications)

    async def capacity(
        self,
        context: Context,
        scenario: Scenario,
        claim: str,
        changes: Changes = (),
        variant: Variant = None,
        budget_s: Seconds = DEFAULT_BUDGET_S,
    ) -> Answer:
        """Find the highest load at which a claim holds, such as `p99 < 200ms and errors < 1%`."""
        return await self._call(context, budget_s, "capacity", scenario, changes, variant, claim)

    async def fit(
        self,
        context: Context,
        files: Annotated[list[str], Field(min_length=1, max_length=100)],
        out: str = "fitted.yaml",
        rate: str | None = None,
        budget_s: Seconds = DEFAULT_BUDGET_S,
    ) -> Answer:
        """Write the new scenario file `out` from traces, Compose or Kubernetes manifests, metrics, logs and load tests
        in the served folder. `rate` is the real request rate, such as `400/s`. Nothing is overwritten."""
        return await self._call(context, budget_s, "fit", files, out, rate)

    async def _call(self, context: Context, budget_s: float, tool: str, *arguments: object) -> Answer:
        """Run a function of `worker` in a new process, which is killed at the time limit or on cancellation."""
        path = os.pathsep.join(filter(None, [str(Path(sim.__file__).parents[1]), os.environ.get("PYTHONPATH")]))
        command = [sys.executable, "-P", "-m", "sim.ui.mcp.worker", str(self._folder)]
        with anyio.move_on_after(budget_s):
            async with (
                self._slots,
                await anyio.open_process(command, stderr=None, env=os.environ | {"PYTHONPATH": path}) as process,
            ):
                assert process.stdin and process.stdout
                try:
                    await process.stdin.send(json.dumps([tool, *arguments]).encode() + b"\n")
                    answer = await _read_answer(BufferedByteReceiveStream(process.stdout), context, budget_s)
                    with anyio.move_on_after(EXIT_S, shield=True):
                        await process.wait()  # it removes its temporary files
                    return answer
                finally:
                    with suppress(ProcessLookupError):
                        process.kill()
        raise ToolError(
            f"{tool} did not finish within {budget_s:g} s. Raise budget_s (at most {MAX_BUDGET_S:g}), or simulate "
            "less, such as with the change run.duration=30s. A repeated call reuses stored runs."
        )


async def _read_answer(lines: BufferedByteReceiveStream, context: Context, budget_s: float) -> Answer:
    """Return a worker's answer. Until then, report its activity and the seconds spent. Raises: ToolError."""
    began_s = time.perf_counter()
    message: Answer = {"progress": "loading; the first simulation also compiles the kernel"}
    while "progress" in message:
        await context.report_progress(time.perf_counter() - began_s, budget_s, message["progress"])
        try:
            with anyio.move_on_after(HEARTBEAT_S):
                message = json.loads(await lines.receive_until(b"\n", MAX_MESSAGE_BYTES))
        except anyio.IncompleteRead:
            raise ToolError("the worker process ended without an answer; see the server's standard error") from None
    if "errors" in message:
        raise ToolError("\n".join(message["errors"]))
    return dict(message["answer"])
