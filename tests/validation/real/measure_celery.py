"""Measure Celery workers with short jobs behind a burst of long ones, and write `data/celery.json`.

    CELERY_BROKER_URL=amqp://127.0.0.1:PORT python3 tests/validation/real/measure_celery.py

It needs Celery, and a RabbitMQ of your own. `celery.yaml` describes the same system.
"""

import json
import os
import random
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import celery

RUNS, DURATION_S, BURST_AT_S, BURST_JOBS, SHORT_PER_S = 4, 30.0, 5.0, 40, 20.0
LENGTH_S = {"short": 0.05, "long": 1.0}
HERE = Path(__file__).resolve().parent

app = celery.Celery("measure_celery")
app.conf.update(task_acks_late=True, task_ignore_result=True)


@app.task(name="job")
def job(kind: str, sent_s: float, log: str) -> None:
    began_s = time.time()
    time.sleep(LENGTH_S[kind])
    with Path(log).open("a") as lines:
        print(json.dumps([kind, sent_s, began_s, time.time()]), file=lines)


def run_jobs(schedule: list[tuple[float, str]], log: Path) -> list[list]:
    """Publish jobs at their times. Return the kind of each, and when it was due, began and ended."""
    log.write_text("")
    start_s = time.time()
    for at_s, kind in schedule:
        time.sleep(max(start_s + at_s - time.time(), 0.0))
        job.delay(kind, start_s + at_s, str(log))
    while len(lines := log.read_text("utf-8").splitlines()) < len(schedule):
        time.sleep(0.2)
    return [[kind, *(time_s - start_s for time_s in times_s)] for kind, *times_s in map(json.loads, lines)]


def measure(seed: int, log: Path) -> dict[str, float]:
    draws, at_s, schedule = random.Random(seed), 0.0, [(BURST_AT_S, "long")] * BURST_JOBS
    while (at_s := at_s + draws.expovariate(SHORT_PER_S)) < DURATION_S:
        schedule.append((at_s, "short"))
    jobs = run_jobs(sorted(schedule), log)
    latencies_s = sorted(ended_s - due_s for kind, due_s, _, ended_s in jobs if kind == "short")
    starts_s = sorted(began_s for _, _, began_s, _ in jobs if began_s > BURST_AT_S + 1.0)
    empty_s = next(now_s for now_s in starts_s if not any(due_s <= now_s < began_s for _, due_s, began_s, _ in jobs))
    p95_s = latencies_s[int(0.95 * len(latencies_s))]
    return {"short_jobs": len(latencies_s), "drain_s": round(empty_s - BURST_AT_S, 3), "short_p95_s": round(p95_s, 3)}


def main() -> None:
    command = [sys.executable, "-m", "celery", "-A", "measure_celery", "--quiet", "worker", "--concurrency=2"]
    command += ["--without-gossip", "--without-mingle"]
    if "CELERY_BROKER_URL" not in os.environ:
        sys.exit("set CELERY_BROKER_URL to a RabbitMQ of your own")
    workers = [subprocess.Popen([*command, "-n", f"worker{number}@localhost"], cwd=HERE) for number in (1, 2)]
    try:
        with tempfile.TemporaryDirectory() as folder:
            log = Path(folder, "jobs.jsonl")
            run_jobs([(0.25 * number, "long") for number in range(24)], log)  # both workers are then up
            runs = [measure(seed, log) for seed in range(RUNS)]
    finally:
        for worker in workers:
            worker.terminate()
            worker.wait()
    (HERE / "data" / "celery.json").write_text(
        json.dumps({"celery": celery.__version__, "runs": runs}, indent=1) + "\n"
    )


if __name__ == "__main__":
    main()
