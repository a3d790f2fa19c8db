"""The applications of measure.py: `programs.py uvicorn PORT`, `programs.py celery NAME`, and `wsgi` for gunicorn.

A program loads, prints a line, and starts when it reads one. So a restart takes the time that the question says.
"""

import asyncio
import http.client
import itertools
import os
import random
import sys
import time
from pathlib import Path

SHAPE = 4
"""The shape of a gamma distribution with a coefficient of variation of 0.5."""
TURNS, DRAWS = itertools.count(), random.Random()


def work_s(mean_s, draws):
    return draws.gammavariate(SHAPE, mean_s / SHAPE)


async def asgi(scope, receive, send):
    if scope["path"] != "/health":
        await asyncio.sleep(work_s(0.1, DRAWS))
    await send({"type": "http.response.start", "status": 200, "headers": [(b"content-length", b"0")]})
    await send({"type": "http.response.body"})


def wsgi(environ, start_response):
    """Call the back ends in turn, each time on a new connection."""
    ports = os.environ["BACKENDS"].split()
    timeout_s = float(os.environ["TIMEOUT_S"]) or None
    connection = http.client.HTTPConnection("127.0.0.1", int(ports[next(TURNS) % len(ports)]), timeout=timeout_s)
    try:
        connection.request("GET", "/")
        status = connection.getresponse().status
    except OSError:
        status = 504
    finally:
        connection.close()
    start_response(f"{status} X", [("Content-Length", "0")])
    return []


def celery_app():
    import celery

    app = celery.Celery(broker=os.environ["BROKER"])
    app.conf.update(
        task_default_queue=os.environ["QUEUE"],
        task_acks_late=bool(os.environ.get("ACKS_LATE")),
        worker_enable_remote_control=False,
    )

    @app.task(name="job")
    def job(number, duration_s):
        time.sleep(duration_s)
        with Path(os.environ["FINISHED"]).open("a", encoding="utf-8") as finished:
            finished.write(f"{number} {time.time()}\n")

    return app


def wait_for_start():
    print(flush=True)
    if not sys.stdin.readline():
        sys.exit()


if __name__ == "__main__":
    if sys.argv[1] == "uvicorn":
        import uvicorn

        config = uvicorn.Config(asgi, host="127.0.0.1", port=int(sys.argv[2]), lifespan="off", log_level="error")
        config.load()
        wait_for_start()
        uvicorn.Server(config).run()
    else:
        import celery.apps.worker
        import celery.bin.celery
        import celery.concurrency.prefork  # noqa: F401 (loaded before the start)

        application = celery_app()
        wait_for_start()
        quiet = "--without-mingle", "--without-gossip", "--without-heartbeat"
        application.worker_main(["--quiet", "worker", "--concurrency", "8", "--hostname", sys.argv[2], *quiet])
