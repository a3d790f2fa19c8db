"""Steady writes and reads through HAProxy, each on a new connection. It runs in the clients' network namespace.

    python load.py WRITES_PER_S READS_PER_S TIMEOUT_S SECONDS

It prints the send times of the requests that failed, as JSON, on the clock `time.monotonic`.
"""

import asyncio
import json
import struct
import sys
import time

WRITE_PORT, READ_PORT = 5000, 5001
PROTOCOL_3 = 196608


async def read_until_ready(reader: asyncio.StreamReader) -> None:
    while True:
        kind, length = struct.unpack("!cI", await reader.readexactly(5))
        body = await reader.readexactly(length - 4)
        if kind == b"E":
            raise ConnectionError(body)
        if kind == b"Z":
            return


async def query(port: int, statement: str) -> None:
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    try:
        startup = b"user\0postgres\0\0"
        writer.write(struct.pack("!II", len(startup) + 8, PROTOCOL_3) + startup)
        await read_until_ready(reader)
        writer.write(struct.pack("!cI", b"Q", len(statement) + 5) + statement.encode() + b"\0")
        await read_until_ready(reader)
        writer.write(struct.pack("!cI", b"X", 4))
    finally:
        writer.close()


async def send_steadily(port: int, statement: str, per_s: float, timeout_s: float, seconds: float) -> list[float]:
    failed_at_s = []

    async def send() -> None:
        sent_at_s = time.monotonic()
        try:
            await asyncio.wait_for(query(port, statement), timeout_s)
        except OSError, EOFError:
            failed_at_s.append(sent_at_s)

    began_at_s = time.monotonic()
    async with asyncio.TaskGroup() as requests:
        for number in range(int(seconds * per_s)):
            await asyncio.sleep(began_at_s + number / per_s - time.monotonic())
            requests.create_task(send())
    return failed_at_s


async def main(writes_per_s: float, reads_per_s: float, timeout_s: float, seconds: float) -> None:
    writes, reads = await asyncio.gather(
        send_steadily(WRITE_PORT, "INSERT INTO writes DEFAULT VALUES", writes_per_s, timeout_s, seconds),
        send_steadily(READ_PORT, "SELECT 1", reads_per_s, timeout_s, seconds),
    )
    print(json.dumps({"writes": writes, "reads": reads}))


if __name__ == "__main__":
    asyncio.run(main(*map(float, sys.argv[1:])))
