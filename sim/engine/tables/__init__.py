"""Access the kernel's tables."""
