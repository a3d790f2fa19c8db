"""Write a model into the kernel's tables."""
