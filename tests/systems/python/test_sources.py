"""Each source of time and randomness follows the simulation or is refused, in a process and in a Maelstrom node."""

import asyncio
import datetime
import inspect
import pickle
import random
import secrets
import sys
import time
import uuid

import numpy as np
import pytest

import sim
from sim.engine.processes.sources import SOURCES
from tests.systems.maelstrom.nodes import write_node
from tests.systems.python.test_processes import result

pytestmark = [
    pytest.mark.skipif(sys.platform != "linux", reason="lists the clocks of Linux"),
    pytest.mark.filterwarnings("ignore::DeprecationWarning"),
]
PRELUDE = """
import asyncio, collections, datetime, email.utils, functools, logging, os, random, resource, sched, secrets, ssl
import statistics, tempfile, time, timeit, uuid
import numpy as np
from numpy.random import rand
from time import gmtime
now, utc_now = datetime.datetime.now, functools.partial(datetime.datetime.now, datetime.UTC)
settings = {"clocks": [time.time], "stamps": collections.defaultdict(time.time)}
dice, numpy_dice, legacy_dice = random.Random(), np.random.default_rng(), np.random.RandomState()
draw = random.Random().random
class Moment(datetime.datetime): pass
class Timer:
    def __init__(self): self.clock = time.monotonic
timer = Timer()
"""
NO_CLOCKS = {"sleep", "tzset", "mktime", "strptime", "get_clock_info", "clock_getres", "pthread_getcpuclockid"}
CLOCKS = [
    *(
        f"time.{name}({'0' if 'gettime' in name else repr('%c') if name == 'strftime' else ''})"
        for name, _ in inspect.getmembers(time, inspect.isbuiltin)
        if name not in NO_CLOCKS and "settime" not in name
    ),
    *"""time.clock_gettime(time.CLOCK_MONOTONIC) datetime.datetime.now() datetime.datetime.utcnow()
    datetime.datetime.today() datetime.date.today() __import__("datetime").datetime.now() Moment.now() now() utc_now()
    gmtime() timer.clock() settings["clocks"][0]() settings["stamps"][object()] timeit.default_timer() os.times()
    sched.scheduler().timefunc() resource.getrusage(0) logging.makeLogRecord({}).created email.utils.formatdate()
    np.datetime64("now") np.datetime64("today") uuid.uuid1().time""".split(),  # noqa: SIM905
]
DRAWS = [
    *(f"uuid.uuid{version}()" for version in (1, 4, 6, 7, 8) if hasattr(uuid, f"uuid{version}")),
    *(f"secrets.{name}()" for name in secrets.__all__ if name.startswith("token")),
    *(f"np.random.{kind}().random_raw()" for kind in ("MT19937", "PCG64", "PCG64DXSM", "Philox", "SFC64")),
    *"""random.random() random.Random().random() random.SystemRandom().random() os.urandom(8) os.getrandom(8)
    secrets.randbits(60) ssl.RAND_bytes(8) tempfile.mktemp() statistics.NormalDist().samples(1) np.random.normal()
    np.random.sample() np.random.default_rng().random() np.random.RandomState().rand() np.random.SeedSequence().entropy
    dice.random() numpy_dice.random() legacy_dice.normal() draw() rand()
    (np.random.seed(),rand()) (random.seed(),random.random())""".split(),  # noqa: SIM905
]
READ = "def read(): return {" + ", ".join(f"{text!r}: repr({text})" for text in CLOCKS + DRAWS) + "}\n"


def check(first, again, other_seed):
    """Each argument has the readings of a run at its start, and a day later."""
    assert first == again and len(first[0]) > 65
    assert [text for text in first[0] if first[0][text] == first[1][text]] == []
    assert [text for text in DRAWS if first[0][text] == other_seed[0][text]] == []


def test_all_sources_follow_the_time_and_the_seed_of_a_process():
    def readings(seed):
        found = []
        exec(PRELUDE + READ + "async def ping(self): pass", names := {"__name__": "user"})

        async def on_start(self):
            found.append(names["read"]())
            await self.cpu(86_400)
            found.append(names["read"]())

        lab = sim.System("lab", run={"duration": "25h", "seed": seed})
        lab.service("p", process=type("Reader", (sim.Process,), {"on_start": on_start, "ping": names["ping"]}))
        lab.traffic("users", to="p.ping", arrivals="constant(1/h)")
        before = dict(names), names["dice"].getstate(), names["timer"].clock
        with sim.start(lab) as live:
            live.advance(86_401)
        names.pop("__warningregistry__", None)
        assert (names, names["dice"].getstate(), names["timer"].clock) == before
        return found

    check(readings(1), readings(1), readings(2))


@pytest.mark.slow
def test_all_sources_follow_the_time_and_the_seed_of_a_maelstrom_node(tmp_path):
    def readings(seed):
        source = "first = read()\nhandle(input())\ntime.sleep(86_400)\nimport pathlib, pickle\n"
        source += f"pathlib.Path({str(tmp_path / 'out')!r}).write_bytes(pickle.dumps([first, read()]))\nserve()"
        node = write_node(tmp_path, PRELUDE + READ + source)
        sim.maelstrom(node, "echo", node_count=1, time_limit=90_000, rate=0.001, seed=seed)
        return pickle.loads((tmp_path / "out").read_bytes())

    check(readings(1), readings(1), readings(2))


@pytest.mark.parametrize("module", [random, np.random])
def test_the_table_has_every_function_of_the_random_modules(module):
    listed = {name for owner, names, _ in SOURCES if owner == module.__name__ for name in names.split()}
    functions = {name for name in module.__all__ if name.islower()}
    assert functions - listed <= {"default_rng", "get_bit_generator", "set_bit_generator"} and len(functions) > 20


@pytest.mark.parametrize(
    "source",
    [
        "import queue; queue.Queue().get(timeout=0.01)",
        "import select; select.select([], [], [], 0.01)",
        "import sched; (tasks := sched.scheduler()).enter(0.01, 1, int); tasks.run()",
        "import signal; signal.alarm(0)",
        "import os; os.system('true')",
        "import os; os.getloadavg()",
        "import _thread; _thread.start_new_thread(int, ())",
        "import asyncio; asyncio.get_running_loop().stop()",
    ],
)
def test_what_depends_on_the_real_machine_is_refused(source):
    async def script(self):
        exec(source, {})

    with pytest.raises(sim.DsimError, match=r"Forbidden: .*; "):
        result(script)


def test_seeds_and_types_keep_their_meaning():
    async def script(self):
        class Holder:
            clock = time.time

        return (
            random.Random(7).random(),
            np.random.default_rng(7).random(),
            type(datetime.datetime.now()) is datetime.datetime,
            pickle.loads(pickle.dumps(time.time))() <= Holder().clock(),
            time.gmtime(0),
            isinstance(np.datetime64("now"), np.datetime64),
            np.array(["2020-01-01"], dtype=np.datetime64).tolist(),
        )

    assert result(script) == asyncio.run(script(None))
