"""Express names, values and whole systems in the scenario language."""
