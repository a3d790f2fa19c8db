"""Measures how real programs open, refuse and close connections. Writes `data/connections.json`.

    python tests/validation/real/measure_connections.py /usr/lib/postgresql/15/bin /usr/sbin/pgbouncer

It needs `cc` and `node`. All servers are its own, on 127.0.0.1; the machine's resolver is neither asked nor changed.
"""

import json
import os
import platform
import socket
import struct
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

HERE = "127.0.0.1"
LOOKUP = """
#include <arpa/inet.h>
#include <resolv.h>
#include <stdlib.h>
int main(int count, char **words) {
    struct __res_state state = {0};
    unsigned char answer[512];
    res_ninit(&state);
    if (state.ndots == 1) state.options &= ~(RES_DNSRCH | RES_DEFNAMES);
    state.nscount = 1;
    state.nsaddr_list[0] = (struct sockaddr_in){AF_INET, htons(atoi(words[1])), {htonl(INADDR_LOOPBACK)}};
    return res_nsearch(&state, "api.example.test", C_IN, T_A, answer, sizeof answer) < 0;
}
"""
LOOKUPS = [(1, 0), (1, 1), (1, 9), (5, 0), (5, 1), (5, 2), (5, 9)]
"""`ndots`, and how many of the first questions are lost."""
RACE = """
const http = require('http'), net = require('net'), ONE_WAY = 100, HERE = '127.0.0.1';
const later = (ms) => new Promise((done) => setTimeout(done, ms));
const listen = (server) => new Promise((done) => server.listen(0, HERE, () => done(server.address().port)));
(async () => {
  let answered, closed;
  const server = http.createServer((request, response) => {
    response.setHeader('Connection', 'keep-alive');  // without the hint of a timeout, which balancers ignore
    response.end('ok');
    if (!answered) { answered = Date.now(); request.socket.on('close', () => closed = Date.now()); }
  });
  const port = await listen(server);
  const slow = await listen(net.createServer({allowHalfOpen: true}, (near) => {
    const far = net.connect({port, host: HERE, allowHalfOpen: true});
    for (const [from, to] of [[near, far], [far, near]]) {
      from.on('data', (data) => later(ONE_WAY).then(() => to.write(data)));
      from.on('end', () => later(ONE_WAY).then(() => to.end())).on('error', () => {});
    }
  }));
  const get = (agent) => new Promise((done) => {
    const request = http.get({port: slow, host: HERE, agent}, (response) =>
      response.resume().on('end', () => done(request.reusedSocket ? 'reused' : 'dialled')));
    request.on('error', () => done('reset'));
  });
  await get(new http.Agent({keepAlive: true}));
  await later(7000);
  const idle = Math.round((closed - answered) / 100) * 100;
  const rows = await Promise.all([-350, -250, -150, -50, 50, 150].map(async (more) => {
    const agent = new http.Agent({keepAlive: true});
    await get(agent);
    await later(idle + more);
    return {gap_ms: idle + more, outcome: await get(agent)};
  }));
  console.log(JSON.stringify({version: process.version, one_way_ms: ONE_WAY, idle_ms: idle, rows}));
  process.exit();
})();
"""
POOLER = """
[databases]
postgres = host={here} port={server}
[pgbouncer]
listen_addr = {here}
listen_port = {port}
unix_socket_dir =
auth_type = trust
auth_file = users
pool_mode = {mode}
default_pool_size = 2
max_client_conn = 5
query_wait_timeout = 2
"""


def look_up(program: Path, ndots: int, lost: int) -> dict[str, Any]:
    """Only the name itself exists, none in the search domains. With `ndots` 1 there are no such domains."""
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind((HERE, 0))
        server.settimeout(0.01)
        options = {"RES_OPTIONS": f"ndots:{ndots} timeout:5 attempts:2", "LOCALDOMAIN": "a.test b.test c.test"}
        client = subprocess.Popen([program, str(server.getsockname()[1])], env=options)
        start_s, questions = time.monotonic(), 0
        while client.poll() is None:
            with suppress(TimeoutError):
                question, sender = server.recvfrom(512)
                questions += 1
                exists = b"\x04test\x00" in question and question.count(b"\x04test") == 1
                record = b"\xc0\x0c" + struct.pack("!HHIH", 1, 1, 5, 4) + socket.inet_aton(HERE) if exists else b""
                head = question[:2] + struct.pack("!5H", 0x8180 if exists else 0x8183, 1, exists, 0, 0)
                if questions > lost:
                    server.sendto(head + question[12:] + record, sender)
    seconds = round(time.monotonic() - start_s, 1)
    return {"ndots": ndots, "lost": lost, "questions": questions, "seconds": seconds, "found": client.returncode == 0}


def free_port() -> int:
    with socket.create_server((HERE, 0)) as free:
        return int(free.getsockname()[1])


@contextmanager
def running(command: list[Any], folder: Path) -> Iterator[None]:
    server = subprocess.Popen(command, user="nobody", cwd=folder, stderr=subprocess.DEVNULL)
    time.sleep(2.0)
    try:
        yield
    finally:
        server.terminate()
        server.wait()


def is_ready(client: socket.socket) -> bool:
    """Does the server answer without an error?"""
    heard = b""
    while not heard.endswith(b"Z\0\0\0\5I"):
        heard += (more := client.recv(4096))
        if not more or b"SFATAL" in heard:
            return False
    return True


def sessions(port: int, count: int) -> dict[str, int]:
    """So many clients connect and ask once, and all stay."""
    start, query = b"\0\3\0\0user\0nobody\0database\0postgres\0\0", b"select 1\0"
    with ExitStack() as stack:
        clients = []
        for _ in range(count):
            client = stack.enter_context(socket.create_connection((HERE, port), 10.0))
            client.sendall(struct.pack("!I", 4 + len(start)) + start)
            clients += [client] if is_ready(client) else []
        for client in clients:
            client.sendall(b"Q" + struct.pack("!I", 4 + len(query)) + query)
        ok = sum(map(is_ready, clients))
    return {"ok": ok, "timeout": len(clients) - ok, "refused": count - len(clients)}


def databases(programs: Path, pooler: Path, folder: Path) -> dict[str, Any]:
    os.chmod(folder, 0o777)
    subprocess.run(
        [programs / "initdb", "-A", "trust", "db"], user="nobody", cwd=folder, check=True, stdout=subprocess.DEVNULL
    )
    (folder / "users").write_text('"nobody" ""\n')
    server, port = free_port(), free_port()
    versions = [
        subprocess.check_output([program, "--version"], text=True) for program in (programs / "postgres", pooler)
    ]
    with running([programs / "postgres", "-D", "db", "-h", HERE, "-p", str(server), "-k", folder], folder):
        found = {"versions": [version.splitlines()[0] for version in versions], "plain": sessions(server, 103)}
        for mode in ("session", "transaction"):
            (folder / "pooler.ini").write_text(POOLER.format(here=HERE, server=server, port=port, mode=mode))
            with running([pooler, "pooler.ini"], folder):
                found[mode] = sessions(port, 6)
    return found


def main(programs: Path, pooler: Path) -> None:
    with TemporaryDirectory() as name, ThreadPoolExecutor(len(LOOKUPS)) as threads:
        program = Path(name) / "lookup"
        subprocess.run(["cc", "-x", "c", "-o", program, "-", "-lresolv"], input=LOOKUP, text=True, check=True)
        found = {
            "glibc": {
                "version": platform.libc_ver()[1],
                "rows": list(threads.map(lambda row: look_up(program, *row), LOOKUPS)),
            },
            "node": json.loads(subprocess.check_output(["node", "-e", RACE])),
            "postgres": databases(programs, pooler, Path(name)),
        }
    (Path(__file__).parent / "data" / "connections.json").write_text(json.dumps(found, indent=1) + "\n")


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
