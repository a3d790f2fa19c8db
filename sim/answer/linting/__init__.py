"""What is likely to hurt a system first: rules suspect it without simulating, and trials prove it."""
