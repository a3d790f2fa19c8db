"""Networks as graphs: generators by name, files, graphs of networkx, and shortest-path routing."""
