"""Measures the requests that reach the origin behind nginx's cache in a stampede. Writes `data/nginx-cache.json`.

    python -m tests.validation.real.measure_nginx_cache /usr/sbin/nginx

The file also keeps the forecast of `nginx-cache.yaml`, which is written before nginx starts. nginx counts a TTL in
whole seconds, so an entry lives up to 1 s longer than in the forecast; either way it expires once in a measurement.
"""

import asyncio
import json
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import fmean
from tempfile import TemporaryDirectory

import sim
from sim.engine import simulate

FOLDER = Path(__file__).parent
DATA = FOLDER / "data" / "nginx-cache.json"
SECONDS, REQUESTS_PER_S, ORIGIN_S = 8, 50, 1.2
LOCK = "proxy_cache_lock on;"
DIRECTIVES = {
    "no_lock": "",
    "lock": LOCK,
    "short_lock_timeout": f"{LOCK} proxy_cache_lock_timeout 400ms;",
    "short_lock_age": f"{LOCK} proxy_cache_lock_age 250ms;",
    "background_update": f"{LOCK} proxy_cache_use_stale updating; proxy_cache_background_update on;",
}
CONFIGURATION = """
user {user} {group}; daemon off; master_process off; pid {folder}/nginx.pid; error_log stderr;
events {{ worker_connections 1024; }}
http {{
  access_log off;
  {temporary_paths}
  proxy_cache_path {folder}/cache keys_zone=zone:1m;
  proxy_cache zone;
  proxy_cache_valid 200 3s;
  upstream origin {{ server unix:{folder}/origin.sock; }}
  server {{ listen unix:{folder}/nginx.sock; {locations} }}
}}
"""


def forecast() -> dict[str, dict[str, float]]:
    scenario = sim.load(FOLDER / "nginx-cache.yaml")
    runs = {name: simulate(scenario.resolve(name), 0) for name in scenario.variants}
    return {
        name: {
            "origin_requests": run.scope("endpoint", "origin.main").total.offered,
            "mean_s": run.scope("source", "clients").latency.mean_s,
        }
        for name, run in runs.items()
    }


@contextmanager
def running_nginx(program: str, folder: Path) -> Iterator[None]:
    """Run nginx on a Unix socket in `folder`, with one location for each variant."""
    modules = "client_body", "proxy", "fastcgi", "uwsgi", "scgi"
    paths = " ".join(f"{module}_temp_path {folder}/{module};" for module in modules)
    locations = " ".join(
        f"location = /{name} {{ proxy_pass http://origin; {own} }}" for name, own in DIRECTIVES.items()
    )
    (file := folder / "nginx.conf").write_text(
        CONFIGURATION.format(
            user=folder.owner(), group=folder.group(), folder=folder, temporary_paths=paths, locations=locations
        )
    )
    with subprocess.Popen([program, "-e", "stderr", "-c", file]) as process:
        try:
            while not (folder / "nginx.sock").exists():
                if process.poll() is not None:
                    sys.exit("nginx did not start")
                time.sleep(0.05)
            yield
        finally:
            process.terminate()


async def measure_variant(folder: Path, variant: str, requests: int) -> dict[str, float]:
    """Send evenly spaced requests for one URL, and return the number of origin requests and the mean latency."""
    origin_requests, start_s = 0, time.monotonic() + 0.1

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        nonlocal origin_requests
        await reader.readuntil(b"\r\n\r\n")
        origin_requests += 1
        await asyncio.sleep(ORIGIN_S)
        writer.write(b"HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\nok")
        writer.close()

    async def request_at(at_s: float) -> float:
        await asyncio.sleep(at_s - time.monotonic())
        reader, writer = await asyncio.open_unix_connection(folder / "nginx.sock")
        writer.write(f"GET /{variant} HTTP/1.0\r\n\r\n".encode())
        response = await reader.readuntil(b"\r\n\r\nok")
        writer.close()
        assert response.startswith(b"HTTP/1.1 200"), response
        return time.monotonic() - at_s

    async with await asyncio.start_unix_server(serve, folder / "origin.sock"):
        latencies_s = await asyncio.gather(*(request_at(start_s + n / REQUESTS_PER_S) for n in range(requests)))
    return {"origin_requests": origin_requests, "mean_s": fmean(latencies_s)}


def main() -> None:
    program = sys.argv[1]
    found: dict[str, object] = {"forecast": forecast()}
    DATA.write_text(json.dumps(found, indent=2) + "\n")
    found["version"] = subprocess.run([program, "-v"], capture_output=True, text=True, check=True).stderr.strip()
    with TemporaryDirectory() as name, running_nginx(program, Path(name)):
        requests = SECONDS * REQUESTS_PER_S
        measured = {variant: asyncio.run(measure_variant(Path(name), variant, requests)) for variant in DIRECTIVES}
    DATA.write_text(json.dumps(found | {"measured": measured}, indent=2) + "\n")


if __name__ == "__main__":
    main()
