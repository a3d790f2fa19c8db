"""What a run recorded, and ways to read it: its windows, its journal, its traces, the outline of its model."""
