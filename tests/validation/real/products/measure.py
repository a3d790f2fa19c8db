"""Measures one design of a question in new-questions.yaml, and prints a line of JSON.

    python -m tests.validation.real.products.measure QUESTION DESIGN SEED [PORT OF AN EMPTY RABBITMQ]

It needs nginx, haproxy, caddy, consul and go, and the packages gunicorn, uvicorn, httpx and celery. The load is
open-loop Poisson for 40 s, of which the first 2 s are left out. Without a pool, each request has its own connection,
which its client closes when it gives up. A job has failed if it has not finished 25 s after the end of the load.
"""

import asyncio
import json
import os
import random
import sys
import time

from tests.validation.real.products import programs
from tests.validation.real.products.systems import CADDY, System

DURATION_S, WARMUP_S, JOB_DRAIN_S = 40, 2, 25


def spike(at_s):
    return 60 if 10 <= at_s < 18 else 25


def single_requests(pick_port, timeout_s):
    async def send(_):
        writer = None
        try:
            async with asyncio.timeout(timeout_s):
                reader, writer = await asyncio.open_connection("127.0.0.1", port := pick_port())
                writer.write(f"GET / HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nConnection: close\r\n\r\n".encode())
                return (await reader.readuntil(b"\r\n\r\n"))[9:12] == b"200"
        except OSError, EOFError:
            return False
        finally:
            if writer:
                writer.close()

    return send


def pooled_requests(port, connections):
    import httpx

    limits = httpx.Limits(max_connections=connections, max_keepalive_connections=connections)
    client = httpx.AsyncClient(limits=limits, timeout=None, trust_env=False)

    async def send(_):
        try:
            async with asyncio.timeout(1):
                return (await client.get(f"http://127.0.0.1:{port}/")).status_code == 200
        except OSError, httpx.HTTPError:
            return False

    return send


def start_web_system(system, question, design):
    """Return a function that sends one request, and the rate as a function of time."""
    rate, timeout_s = (lambda _: 40), 1
    if question == "three-tiers-go":
        api = system.go_tier(f"http://127.0.0.1:{system.go_tier()}/")
        port, rate = system.nginx([api], "proxy_ignore_client_abort on;" if design == "ignore_abort" else ""), spike
    elif question == "haproxy-abortonclose":
        option = "option abortonclose" if design == "abortonclose" else ""
        port, rate = system.haproxy(system.uvicorns(2), option, "maxconn 2"), spike
    elif question == "haproxy-leastconn-outage":
        system.kill_in_turn(ports := system.uvicorns(3))
        port, timeout_s = system.haproxy(ports, f"balance {design}"), 5
    elif question == "consul-interval":
        system.kill_in_turn(ports := system.uvicorns(3))
        return single_requests(system.consul(ports, design.removeprefix("every_")), timeout_s), rate
    elif question == "keep-alive-pool":
        port = system.nginx(system.uvicorns(3))
        system.freeze_first()
        return pooled_requests(port, int(design.removeprefix("pool_"))), rate
    else:
        api = system.gunicorn(system.uvicorns(3), 0.4 if design == "timeout_400ms" else 0)
        system.freeze_first()
        port = system.proxy(CADDY, "caddy", "run", "--adapter", "caddyfile", "--config", backend=api)
        rate = lambda _: 30  # noqa: E731
    return single_requests(lambda: port, timeout_s), rate


async def apply_load(system, send, rate, draws):
    """Return for each measured request its number, how late it was sent, whether it succeeded, and its latency."""
    loop = asyncio.get_running_loop()
    zero_s, due_s, tasks = loop.time(), 0.0, []

    async def request(number, due_s):
        sent_s = loop.time()
        return number, sent_s - zero_s - due_s, await send(number), loop.time() - sent_s

    system.schedule_events()
    while (due_s := due_s + draws.expovariate(rate(due_s))) < DURATION_S:
        await asyncio.sleep(zero_s + due_s - loop.time())
        tasks.append((due_s, asyncio.create_task(request(len(tasks), due_s))))
    return [await task for due_s, task in tasks if due_s >= WARMUP_S]


def measure_jobs(system, design, draws, broker_port):
    finished, published_s = system.folder / "finished", {}
    settings = {"BROKER": f"amqp://127.0.0.1:{broker_port}", "QUEUE": f"jobs-{os.getpid()}", "FINISHED": str(finished)}
    system.environment |= settings | ({"ACKS_LATE": "1"} if design == "acks_late" else {})
    os.environ |= settings
    app = programs.celery_app()
    system.restart_workers({"grace_2s": 2, "grace_10s": 10}.get(design))

    async def publish(number):
        published_s[number] = time.time()
        app.send_task("job", (number, programs.work_s(3.0, draws)))

    rows = asyncio.run(apply_load(system, publish, lambda _: 4, draws))
    time.sleep(JOB_DRAIN_S)
    ends_s = {int(number): float(at) for number, at in map(str.split, finished.read_text("utf-8").splitlines())}
    return [
        (number, lag_s, number in ends_s, ends_s.get(number, 0.0) - published_s[number]) for number, lag_s, *_ in rows
    ]


def percentile_ms(values_s, share):
    return round(1000 * sorted(values_s)[int(share * (len(values_s) - 1))], 1)


def main(question, design, seed, broker_port=""):
    draws = random.Random(int(seed))
    with System() as system:
        if question.startswith("celery"):
            rows = measure_jobs(system, design, draws, broker_port)
        else:
            send, rate = start_web_system(system, question, design)
            time.sleep(5 + 2 * draws.random())  # gives the health checks a random phase
            rows = asyncio.run(apply_load(system, send, rate, draws))
    latencies_s = [latency_s for _, _, is_ok, latency_s in rows if is_ok]
    figures = {
        "failed_pct": round(100 - 100 * len(latencies_s) / len(rows), 2),
        "p50_ms": percentile_ms(latencies_s, 0.5),
        "p99_ms": percentile_ms(latencies_s, 0.99),
        "lag_p99_ms": percentile_ms([row[1] for row in rows], 0.99),
    }
    print(json.dumps({"question": question, "design": design, "seed": int(seed), **figures}))


if __name__ == "__main__":
    main(*sys.argv[1:])
