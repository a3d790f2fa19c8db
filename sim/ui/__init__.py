"""User interfaces. They present scenarios, results and answers; nothing below imports them at load time.

`cli` has one file per command, `report` the tables and plots for terminals and notebooks, `page` the interactive web
page, `mcp` the MCP server, `functions` the Python forms of some commands, and `testing` the pytest plugin.

- `descriptions`: One-line descriptions of registered kinds, for `dsim list` and the page's menus.
- `gallery_folders`: The subfolders of the gallery that lists show as groups, with their headings.
- `notebook`: dsim in notebooks: the live `page` in a cell, its `widget`, and the `diagram` of a scenario.
- `report_function`: `sim.report`, the function of `dsim report`.
- `site`: `dsim site`: the page as static files, with dsim running on Pyodide in a web worker.
"""
