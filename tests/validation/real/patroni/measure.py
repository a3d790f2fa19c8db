"""Measures what the loss of each role costs the clients of a real Patroni cluster. Writes `measured.json`.

    python -m tests.validation.real.patroni.measure [FOLDER_FOR_LOGS]

It needs root, and `patroni`, `postgres`, `psql`, `etcd`, `haproxy`, `ip` and `nft` on the PATH of the user
`nobody`. It takes about 12 minutes.
"""

import json
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.validation.real.patroni import questions
from tests.validation.real.patroni.questions import QUESTIONS, QUORUM_LOST_S, WATCHED_S, Question
from tests.validation.real.patroni.testbed import CLIENTS, ETCD, Testbed

FOLDER = Path(__file__).parent
TRIALS, CLUSTERS_AT_ONCE = 4, 16
START_GAP_S = 3.0
"""Clusters start one after the other, so that no burst of CPU delays those that are being measured."""
SETTLING_S = 12.0
LOOP_MARK = "the leader with the lock"
"""The primary logs this at the end of each loop."""


def wait_for_phase(testbed: Testbed, share: float) -> None:
    """Sleep until `share` of the primary's loop has passed. A few trials then cover the loop evenly."""
    loops = testbed.log("db1").count(LOOP_MARK)
    while testbed.log("db1").count(LOOP_MARK) == loops:
        time.sleep(0.05)
    time.sleep(share * testbed.question.timers_s[1])


def trial(question: Question, number: int, logs: Path | None) -> dict[str, float]:
    index = QUESTIONS.index(question)
    time.sleep(START_GAP_S * index if number == 0 else 0.0)
    with Testbed(f"patroni{os.getpid()}-{index}-{number}", question) as testbed:
        testbed.start()
        time.sleep(SETTLING_S)
        load = questions.WRITES_PER_S, questions.READS_PER_S, questions.TIMEOUT_S
        seconds = 2 * question.timers_s[1] + 2.0 + WATCHED_S
        command = testbed.inside(CLIENTS, sys.executable, FOLDER / "load.py", *load, seconds)
        clients = subprocess.Popen(command, stdout=subprocess.PIPE)
        time.sleep(2.0)
        wait_for_phase(testbed, (number + 0.5) / TRIALS)
        # In turn, each member of etcd survives, whether it leads or not.
        members = [member for member in ETCD if member != ETCD[number % len(ETCD)]]
        lost = {"primary": ["db1"], "standby": ["db2"], "quorum": members}[question.lost]
        lost_at_s, lost_at = time.monotonic(), time.strftime("%X")
        for host in lost:
            if question.how == "host":
                testbed.silence(host)
            testbed.kill(host)
        if question.lost == "quorum":
            time.sleep(QUORUM_LOST_S)
            for host in lost:
                testbed.restore_etcd(host)
        failed = json.loads(clients.communicate()[0])
        writes, reads = ([round(at_s - lost_at_s, 2) for at_s in sorted(failed[kind])] for kind in ("writes", "reads"))
        if logs is not None:
            texts = [f"== {host}\n{testbed.log(host)}" for host in (CLIENTS, *testbed.servers)]
            heading = f"lost at {lost_at}\nfailed writes {writes}\nfailed reads {reads}"
            (logs / f"{question.name}, {number}.log").write_text("\n".join([heading, *texts]), "utf-8")
    found = questions.figures(question, [s for s in writes if s < WATCHED_S], sum(s < WATCHED_S for s in reads))
    print(question.name, found, flush=True)
    return found


def main(logs: str | None = None) -> None:
    with ThreadPoolExecutor(CLUSTERS_AT_ONCE) as pool:
        trials = {question.name: [] for question in QUESTIONS}
        for number in range(TRIALS):
            for question in QUESTIONS:
                trials[question.name].append(pool.submit(trial, question, number, logs and Path(logs)))
        measured = {name: [future.result() for future in futures] for name, futures in trials.items()}
    (FOLDER / "measured.json").write_text(json.dumps(measured, indent=1) + "\n", "utf-8")


if __name__ == "__main__":
    main(*sys.argv[1:])
