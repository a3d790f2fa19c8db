"""The MCP server. It uses only dsim's public interface, through `import sim`.

`server` declares the tools, `worker` runs one call in a process that can be killed, and `manual` searches the manual.
"""

from pathlib import Path

import sim


def serve(folder: str | Path = ".") -> None:
    """Serve the Model Context Protocol on standard input and output, for the files below `folder`."""
    if not Path(folder).is_dir():
        raise sim.DsimError(f"{folder}: is not a folder; give the folder that has your scenarios")
    try:
        from sim.ui.mcp.server import build_server
    except ImportError as error:
        raise sim.DsimError(f'mcp: needs the MCP SDK ({error}); install it: pip install "mcp>=2.4,<3"') from None
    build_server(Path(folder).resolve()).run("stdio")
