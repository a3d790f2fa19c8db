"""The parts of `dsim site` that need no browser, and challenges as links."""

import asyncio
import json
import mmap
import textwrap
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from typer.testing import CliRunner

import sim
from sim.core.compiled import prebuilt, wasm
from sim.core.compiled.wasm_memory import GAP_WORDS
from sim.engine import Simulation
from sim.kernel.state.tables import TABLES, annex
from sim.kernel.state.wasm_tables import DENSE
from sim.scenario.links import pack_link, unpack_link
from sim.search.challenges.links import read_solution
from sim.search.challenges.submissions import load_submission
from sim.ui.cli import app
from sim.ui.page.editing.canvas import Gesture, draw
from sim.ui.page.editing.link import LinkContent
from sim.ui.site import build, content, kernel, pool, programs, runtime
from sim.ui.site.worker import SiteWorker
from tests.kernel import digests
from tests.search.challenges.solutions import REFERENCE

PAGEMAP = Path("/proc/self/pagemap")
SCENARIO = """title: <b>Shop</b>
run: {duration: 5s, warmup: 1s, replications: 2}
services:
  api: {instances: 1, cores: 1, cpu: 30ms}
traffic:
  users: {to: api, arrivals: poisson(30/s)}
"""
CHALLENGE = (
    "title: Faster\ntask: Add servers\ngoal: mean < 50ms\nmay_change: [services.api.instances=1..4]\nscenario: |\n"
)
CHALLENGE += textwrap.indent(SCENARIO, "  ")


@pytest.fixture(autouse=True)
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, without_plugins: None) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(runtime, "runtime_files", lambda progress: {})
    Path("shop.yaml").write_text(SCENARIO)
    Path("faster.yaml").write_text(CHALLENGE)


def link(sliders: Any, text: Any = SCENARIO, variant: Any = "baseline", **more: Any) -> str:
    content = {"file": {"name": "a.yaml", "text": text, "changes": []}, "state": {"variant": variant, "set": sliders}}
    return f"https://example.org/play.html#link={pack_link(content | more)}"


def test_a_site_replaces_only_its_own_files() -> None:
    assert "&lt;b&gt;Shop" in sim.site("out", "shop.yaml").read_text("utf-8")
    Path("out/notes.txt").touch()
    sim.site("out", "faster.yaml")
    assert [path.name for path in Path("out").glob("*/stored/*")] == ["faster.json"] and Path("out/notes.txt").exists()
    Path("out/index.html").write_text("mine")
    with pytest.raises(sim.DsimError, match="is not from dsim site"):
        sim.site("out", "shop.yaml")


@pytest.mark.parametrize(
    "arguments, problem",
    [
        (["shop.yaml", "shop.yaml"], "cannot be used as a folder"),
        (["out", "shop.yaml", "shop"], "two files have this name"),
        (["out", "join_idle_queue"], "needs a plugin"),
    ],
)
def test_bad_arguments(arguments: list[str], problem: str) -> None:
    with pytest.raises(sim.DsimError, match=problem):
        sim.site(*arguments)


@pytest.mark.parametrize("broken", ["small", "large"])
def test_a_scenario_that_crashes_the_page_is_not_published(broken: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def simulate(model: Any, *arguments: Any) -> Any:
        assert model.variant != broken
        return working(model, *arguments)

    working, earlier = pool.simulate_for_page, sim.site("out", "faster.yaml").read_text("utf-8")
    monkeypatch.setattr(pool, "simulate_for_page", simulate)
    Path("shop.yaml").write_text(SCENARIO + "variants: {small: {}, large: {services: {api: {instances: 2}}}}")
    result = CliRunner().invoke(app, ["site", "out", "shop.yaml"])
    assert result.exit_code == 70 and "shop.yaml: crashes the page" in result.stderr
    assert Path("out/index.html").read_text("utf-8") == earlier and not list(Path("out").rglob("shop.json"))


@pytest.mark.slow
def test_an_environment_without_pip_finds_one_or_names_the_remedy(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(programs, "find_spec", lambda name: None)
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(sim.DsimError, match="--with pip"):
        programs.pip_command(tmp_path / "shop.yaml")  # no environment can be made below a file
    bundled = programs.pip_command(tmp_path)
    assert programs.run_program("run pip", [*bundled, "--version"]).startswith("pip ")
    monkeypatch.setenv("PATH", str(Path(bundled[0]).parent))
    assert [Path(program).stem for program in programs.pip_command(tmp_path)] == ["pip3"]


def test_an_outdated_kernel_is_never_used_and_only_its_stale_units_are_compiled(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    hashes, compiled = {"kernel": "a", "policy": "b"}, []

    def compile_units(names: list[str], grouping: str) -> dict[str, bytes]:
        compiled.extend(names)
        return {f"{name}.o": prebuilt.pack(hashes[name], hashes[name].encode()) for name in names}

    def concatenate(purpose: str, command: list[str], folder: Path) -> None:
        (folder / command[-1]).write_bytes(b"".join(path.read_bytes() for path in sorted(folder.iterdir())))

    monkeypatch.setattr(prebuilt, "FOLDER", tmp_path)
    monkeypatch.setenv("DSIM_CACHE_DIR", str(tmp_path))
    monkeypatch.setattr(wasm, "object_file", lambda ir: b"")
    monkeypatch.setattr(kernel, "current_hashes", lambda: hashes)
    monkeypatch.setattr(kernel, "find_linker", lambda: "linker")
    monkeypatch.setattr(kernel, "compile_units", compile_units)
    monkeypatch.setattr(kernel, "run_program", concatenate)
    runtime.write_files(tmp_path, {str(kernel.prebuilt_path()): kernel.pack_archive(kernel.build_files(hashes, {}))})
    compiled.clear()
    used = []
    for edits in ({}, {"policy": "c"}, {}, {"second": "d"}):
        hashes |= edits
        used.append(kernel.library())
    del hashes["policy"]
    assert [*used, kernel.library()] == [b"ab", b"ac", b"ac", b"acd", b"ad"]
    assert compiled == ["policy", "second"]


def nonzero_words(rows: np.ndarray) -> np.ndarray:
    """Return the positions of a table's nonzero words. The tables of a run reserve gigabytes, so on Linux this reads
    only the pages that are present or swapped (proc_pid_pagemap(5)): all others were never written."""
    words, page_words = np.frombuffer(rows, np.int64), mmap.PAGESIZE // 8
    if not PAGEMAP.exists():
        return np.flatnonzero(words)
    first_page, offset = divmod(words.ctypes.data // 8, page_words)
    with PAGEMAP.open("rb") as pagemap:
        pagemap.seek(8 * first_page)
        flags = np.frombuffer(pagemap.read(8 * ((offset + len(words)) // page_words + 1)), np.uint64)
    touched_pages = np.flatnonzero(flags >> np.uint64(62))
    positions = np.add.outer(touched_pages * page_words - offset, np.arange(page_words)).ravel()
    positions = positions[(positions >= 0) & (positions < len(words))]
    return positions[words[positions] != 0]


@pytest.mark.slow
def test_dense_tables_have_no_gaps(tmp_path: Path) -> None:
    used = set()
    fleet = {"run": {"duration": "2s"}, "services": {"api": {"instances": 100, "io": "50ms", "fail": "50%"}}}
    fleet["traffic"] = {
        "users": {"to": "api", "arrivals": "poisson(500/s)", "retry": {"attempts": 3, "server": "untried"}}
    }
    models = {name: digests.model(name) for name in digests.names()} | sim.load(fleet).models
    for name, model in models.items():
        simulation = Simulation(model, requests_path=tmp_path / "requests.parquet")
        state = simulation.tables.state
        simulation.run()
        for table in DENSE:
            rows = (state if table in TABLES else annex(state))[table]
            if len(written := nonzero_words(rows)):
                used.add(table)
                assert np.diff(written, prepend=0).max() < GAP_WORDS, (name, table)
    assert used == DENSE


def test_the_worker_ends_every_request_also_when_it_is_cancelled_or_invalid() -> None:
    async def converse() -> dict[int, list[Any]]:
        sent: asyncio.Queue[tuple[int, str]] = asyncio.Queue()
        worker = SiteWorker(lambda *reply: sent.put_nowait(reply))
        query = json.dumps({"state": {"variant": "baseline", "set": {}, "acts": []}})
        worker.receive(1, "start", json.dumps({"file": {"name": "faster.yaml", "text": CHALLENGE, "changes": []}}))
        for request in [(2, "ask", query), (2, "cancel", ""), (3, "ask", "[]"), (4, "predict", query)]:
            worker.receive(*request)
        replies: dict[int, list[Any]] = {number: [] for number in range(1, 5)}
        while not all("" in lines for lines in replies.values()):
            number, text = await sent.get()
            replies[number].append(text and json.loads(text))
        return replies

    replies = asyncio.run(converse())
    assert replies[1][0]["challenge"]["title"] == "Faster" and replies[2] == [""]
    assert "not a valid request" in replies[3][0]["error"] and "no prediction" in replies[4][0]["error"]


def test_an_interrupted_search_resumes_with_its_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pool, "SEARCH_SLICE_S", -1.0)
    model, runs = sim.load("shop.yaml").resolve("baseline"), []
    asyncio.run(pool.InProcessPool().run_search(lambda simulate: runs.extend(simulate(model, n) for n in range(3))))
    assert [run.replication for run in runs] == [0, 0, 1, 0, 1, 2] and len(set(map(id, runs))) == 3


@pytest.mark.parametrize("ending", ["", "/", "/index.html", "/play.html?open=a#new"])
def test_a_shared_link_carries_the_challenge(ending: str) -> None:
    result = CliRunner().invoke(app, ["challenge", "share", "faster.yaml", f"https://example.org/a{ending}"])
    page, _, packed = result.output.strip().partition("#file=")
    assert page == "https://example.org/a/play.html" and unpack_link(packed)["file"]["text"] == CHALLENGE


@pytest.mark.slow
def test_a_folder_of_links_is_graded_by_the_lecturers_own_challenge() -> None:
    good = link({"services.api.instances": "4", "run.load": "900%"})
    handed_in = {
        "a.txt": f"Hello,\r\n{textwrap.fill(good, 72, break_on_hyphens=False)}\r\n\r\nBest wishes, Zoë",
        "b.html": f'<a href="{good}">mine</a>',
        "c.url": "URL=" + link({"run.load": "1%"}, challenge={"text": CHALLENGE.replace("50ms", "50s")}),
        "d.txt": link({"services.api.cpu": "1ms"}),
        "e.txt": good[:-30],
    }
    runtime.write_files(Path("class"), {name: text.encode() for name, text in handed_in.items()})
    grades = sim.challenge("faster.yaml").grade_folder("class", workers=1).grades
    assert [grade.status for grade in grades] == ["passed", "passed", "failed", "rejected", "rejected"]
    assert "may not be changed" in grades[3].problems[0] and "damaged" in grades[4].problems[0]


@pytest.mark.parametrize("variant", ["call", "queue"])
@pytest.mark.parametrize(
    "key, value, problem", [("instances", 4, ""), ("instances", 61, "1..60"), ("cpu", "1ms", "may not")]
)
def test_an_allowed_key_may_be_drawn_into_a_variant(variant: str, key: str, value: object, problem: str) -> None:
    challenge = sim.challenge("call-or-queue")
    text = challenge.solution_text({f"variants.{variant}.services.mailer.{key}": value})
    with pytest.raises(sim.DsimError, match=problem) if problem else nullcontext():
        load_submission(text, "a.yaml", challenge.definition.start, challenge.definition.may_change)


@pytest.mark.parametrize("name", REFERENCE)
def test_the_reference_solution_can_be_drawn_or_set_with_sliders(name: str) -> None:
    challenge = sim.challenge(name)
    start, solved = challenge.load_scenario(), challenge.load_scenario(REFERENCE[name])
    variant = solved.baseline
    values = {k.removeprefix(f"variants.{variant}."): str(v) for k, v in REFERENCE[name].items() if k != "baseline"}
    edits = tuple((tuple(int(p) if p.isdigit() else p for p in k.split(".")), None, v) for k, v in values.items())
    drawn = draw(start, LinkContent.from_scenario(start), variant, Gesture(edits, shared=variant == start.baseline))
    for given in (link({}, drawn["text"], variant), link(values, start.text, variant)):
        loaded = load_submission(
            read_solution(given), name, challenge.definition.start, challenge.definition.may_change
        )
        assert loaded.form.given == {key: one for key, one in solved.forms[variant].given.items() if key != "failures"}


def test_the_selected_variant_and_its_sliders_are_the_solution() -> None:
    text = SCENARIO + "variants:\n  small: {}\n  large: {services: {api: {instances: 2}}}\n"
    solution = sim.load_text(read_solution(link({"services.api.instances": "3"}, text, "large")), "a")
    assert solution.baseline == "large" and len(solution.resolve("large").services[0].instances) == 3


@pytest.mark.parametrize(
    "given",
    [
        link([1]),
        link({"a": 1}),
        link({"a": "{"}),
        link({"": "1"}),
        link({"title.a.0": "1", "services.api.cpu.x": "1"}),
        link({}, 5),
        link({"a": "1"}, "- {"),
        link({"a": "1"}, ""),
        link({}, variant=[]),
        link({}, SCENARIO + "include: shop.yaml"),
        link(dict.fromkeys(map(str, range(99)), "1")),
        link({}, version=9),
        "https://example.org/play.html#file=" + "a" * 5000,
    ],
    ids=range(13),
)
def test_a_bad_link_is_an_input_error(given: str) -> None:
    result = CliRunner().invoke(app, ["challenge", "grade", "faster.yaml", given])
    assert result.exit_code == 2 and "bug" not in result.output, result.output


@pytest.mark.slow
def test_the_default_site_stores_the_same_as_one_of_named_files(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the default site is built by worker processes, and skips the other variants."""
    Path("shop.yaml").write_text(SCENARIO + "variants: {small: {}, large: {services: {api: {instances: 2}}}}")
    names = "shop.yaml", "faster.yaml", "discovery.md"
    sim.site("named", *names)
    monkeypatch.setattr(content, "read_entries", lambda files, read=content.read_entries: read(names))
    monkeypatch.setattr(build, "site_units", lambda files: [])
    monkeypatch.setattr(build, "available_cores", lambda: 2)
    sim.site("default")
    named, default = (
        {path.name: json.loads(path.read_bytes()) for path in Path(folder).glob("*/*/*.json")}
        for folder in ("named", "default")
    )
    assert len(named) == 3 and named == default
