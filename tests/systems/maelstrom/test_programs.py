"""Unmodified programs run in simulated time, and their mistakes get clear errors."""

from pathlib import Path

import pytest

import sim
from tests.marks import slow_for
from tests.systems.maelstrom.nodes import GOSSIP, write_node

STYLES = {
    "binary": "for line in sys.stdin.buffer: handle(line)",
    "fileinput": "import fileinput\nfor line in fileinput.input(): handle(line)",
    "reopened": "sys.stdout = os.fdopen(1, 'w', 1)\nfor line in open(0): handle(line)",
    "select": "while True:\n  if select.select([sys.stdin], [], [], 0)[0]: handle(sys.stdin.readline())",
    "poll": "poll = select.poll()\npoll.register(sys.stdin)\nwhile True:\n  if poll.poll(10): handle(os.read(0, 999))",
    "nonblocking": """
        import fcntl
        fcntl.fcntl(sys.stdin, fcntl.F_SETFL, os.O_NONBLOCK)
        empty = 0
        while True:
            if line := sys.stdin.buffer.readline():
                handle(line)
            empty += not line
            assert empty or 0 < time.monotonic() - 1_000_000 < 0.5
    """,
    "executor with a busy task": """
        async def spin():
            while True:
                await asyncio.sleep(0)
        async def main():
            while True:
                handle(await loop.run_in_executor(None, sys.stdin.readline))
                time.sleep(0.01)
        loop = asyncio.get_event_loop()
        loop.run_until_complete(asyncio.gather(spin(), main()))
    """,
    "pipes": """
        import library
        async def main():
            loop, reader = asyncio.get_running_loop(), asyncio.StreamReader()
            await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
            await loop.connect_write_pipe(asyncio.Protocol, sys.stderr)
            pipe, _ = await loop.connect_write_pipe(asyncio.Protocol, sys.stdout)
            library.print = lambda text, flush: pipe.write(text.encode() + b"\\n")
            async for line in reader:
                handle(line)
        asyncio.run(main())
    """,
    "callbacks": """
        done = asyncio.Future()
        done.get_loop().add_reader(sys.stdin, lambda: handle(input()))
        asyncio.get_event_loop().run_until_complete(done)
    """,
    "pydantic": """
        import datetime, logging.handlers, pydantic
        class Request(pydantic.BaseModel):
            echo: str
            received: datetime.datetime = pydantic.Field(default_factory=datetime.datetime.now)
        handlers["echo"] = lambda body: {"echo": Request(**body).echo}
        serve()
    """,
    "clocks": """
        from datetime import datetime
        start, end = datetime.now(), time.time() + 2.01
        time.sleep(2)
        while time.time() < end: pass
        assert round((datetime.now() - start).total_seconds(), 3) == 2.01
        serve()
    """,
}
MISTAKES = {
    "handlers['echo'] = lambda body: 1 / 0\nserve()": r"n\d failed at .* ZeroDivisionError(.|\n)*node.py:2",
    "print('hello')\nserve()": "printed 'hello' .* logs go to stderr",
    "state['node_id'] = 'n1'\nsend('n9')": "'n9' is not a node",
    "print('bye', file=sys.stderr)": "the program ended.*\n  stderr: bye",
    "sys.stdin.read()": "answered init with nothing within 10 s",
    "handlers['echo'] = lambda body: {}\nserve()": "the field 'echo' is missing",
    "import threading\ntry: threading.Timer(1, print).start()\nexcept: serve()": "started a thread.*\n  node.py:3",
    "while True: pass": "endless loop.*\n  node.py:2",
    "handle(input())\nwhile True: send('n1')": "endless loop",
}
SLOW_MISTAKES = [source for source, message in MISTAKES.items() if message.startswith(("answered init", "endless"))]


@pytest.mark.slow
@pytest.mark.parametrize("style", STYLES)
def test_each_style_of_io_answers_every_request(tmp_path: Path, style: str) -> None:
    result = sim.maelstrom(write_node(tmp_path, STYLES[style]), "echo", node_count=2, time_limit=1, rate=30)
    assert result.valid and result.operations["ok"] > 15 and not result.warnings


@pytest.mark.parametrize("source", slow_for(MISTAKES, SLOW_MISTAKES), ids=range(len(MISTAKES)))
def test_a_mistake_is_named(tmp_path: Path, source: str) -> None:
    with pytest.raises(sim.DsimError, match=MISTAKES[source]):
        sim.maelstrom(write_node(tmp_path, source), "echo")


@pytest.mark.slow
def test_a_node_in_a_package_imports_its_siblings(tmp_path: Path) -> None:
    (package := tmp_path / "solution").mkdir()
    (package / "__init__.py").touch()
    assert sim.maelstrom(write_node(package, "from .library import serve\nserve()"), "echo", time_limit=1).valid


@pytest.mark.slow
def test_what_maelstrom_would_reject_gets_a_warning(tmp_path: Path) -> None:
    source = "import library\nlibrary.print = lambda text, flush: print(text)\n"
    source += "handlers['echo'] = lambda body: {'echo': body['echo'], 'extra': 1}\nserve()"
    flush, field = sim.maelstrom(write_node(tmp_path, source), "echo").warnings
    assert "does not flush" in flush and "'extra'" in field


def test_a_failed_task_gets_a_warning(tmp_path: Path) -> None:
    source = """
        async def fail():
            raise KeyError("lost")
        async def main():
            asyncio.create_task(fail())
            await asyncio.to_thread(serve)
        asyncio.run(main())
    """
    result = sim.maelstrom(write_node(tmp_path, source), "echo", time_limit=1)
    assert result.valid and "KeyError: 'lost'" in result.warnings[0]


@pytest.mark.slow
def test_a_seed_repeats_every_message_and_log_line(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    prelude = "import logging, uuid\nlogging.root.addHandler(logging.StreamHandler())\n"
    prelude += "logging.error(('started', uuid.uuid4(), uuid.uuid1(), os.getpid(), time.time(), hash('a')))"
    node, logs = write_node(tmp_path, prelude + GOSSIP), []
    for seed in 1, 1, 2:
        sim.maelstrom(node, "broadcast", time_limit=2, log_stderr=True, log_net_recv=True, seed=seed)
        logs.append(capfd.readouterr().err)
    assert logs[0] == logs[1] != logs[2]
    assert logs[0].count("started") == 5
