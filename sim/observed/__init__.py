"""Ways to read what a run recorded: the outline of its model, its windows, its journal."""
