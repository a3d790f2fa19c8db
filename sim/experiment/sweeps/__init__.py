"""Parameter sweeps: their plan, their runs and their folders."""
