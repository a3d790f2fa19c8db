"""The resources that requests wait for: CPU, memory, disks and links; also timeouts and paused processes."""
