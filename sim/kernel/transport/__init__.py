"""The TCP model: packets, handshakes, connection pools and streams. The kernel calls it through `entry`."""
