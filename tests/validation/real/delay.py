"""A proxy that adds network latency to a local server."""

import queue
import socket
import threading
import time

DELAY_S = 0.01
"""Each way."""


def forward(source: socket.socket, to: socket.socket, delay_s: float = DELAY_S) -> None:
    """Send on what comes from one socket, a little later."""
    due: queue.Queue[tuple[float, bytes]] = queue.Queue()

    def deliver() -> None:
        while True:
            at, data = due.get()
            time.sleep(max(at - time.perf_counter(), 0.0))
            try:
                if not data:
                    to.shutdown(socket.SHUT_RDWR)
                    return
                to.sendall(data)
            except OSError:
                return

    threading.Thread(target=deliver, daemon=True).start()
    data = b"-"
    while data:
        try:
            data = source.recv(1 << 16)
        except OSError:
            data = b""
        due.put((time.perf_counter() + delay_s, data))


def start_proxy(server: tuple[str, int], delay_s: float = DELAY_S) -> int:
    """Returns the port of a proxy to the server that adds the delay."""
    door = socket.create_server(("127.0.0.1", 0))

    def accept() -> None:
        while True:
            client, _ = door.accept()
            try:
                other = socket.create_connection(server)
            except ConnectionRefusedError:  # the server has not started yet
                client.close()
                continue
            for one in (client, other):
                one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for pair in ((client, other), (other, client)):
                threading.Thread(target=forward, args=(*pair, delay_s), daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return int(door.getsockname()[1])
