"""User interfaces. They present scenarios, results and answers; nothing below imports them at load time.

`cli` has one file per command, `report` the tables and plots for terminals and notebooks, `page` the interactive web
page, `mcp` the MCP server, `functions` the Python forms of some commands, and `testing` the pytest plugin.
"""
