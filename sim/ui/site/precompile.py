"""Runs on Pyodide while a site is built: answer one scenario, and keep the bytecode of every module that this needs.

Compiling those modules in the browser would take longer than the rest of its start.
"""

import marshal
import sys
from importlib.util import MAGIC_NUMBER
from pathlib import Path
from zipfile import ZipFile

from sim.scenario import schema
from sim.ui.page.editing.link import LinkContent
from sim.ui.site.worker import first_replies

UNCHECKED_HEADER = MAGIC_NUMBER + (1).to_bytes(4, "little") + bytes(8)
"""The header of bytecode that is valid whatever the time of its source file (PEP 552)."""
SCENARIO = """
run: {duration: 10s, warmup: 1s, replications: 1}
services: {api: {instances: 2, cpu: 1ms, concurrency: {threads: {workers: 2}}}}
traffic: {users: {to: api, arrivals: poisson(20/s)}}
failures: {crash: {at: 5s, crash: api-1, for: 2s}}
"""


async def precompile(standard_library: str) -> None:
    """Leave bytecode beside the packages' sources, and write a copy of the standard library's archive with bytecode."""
    await first_replies(LinkContent("example.yaml", SCENARIO, ()))
    schema()  # imports every store, registry and fault, which other scenarios need
    archive = next(path for path in sys.path if path.endswith(".zip"))
    imported = {getattr(module, "__file__", None) for module in list(sys.modules.values())}
    with ZipFile(archive) as sources, ZipFile(Path(standard_library), "w") as compiled:
        for name in sources.namelist():
            data = sources.read(name)
            if (file := f"{archive}/{name}") in imported:
                name, data = (
                    f"{name}c",
                    UNCHECKED_HEADER + marshal.dumps(compile(data, file, "exec", dont_inherit=True)),
                )
            with compiled.open(name, "w") as entry:
                entry.write(data)
