"""Answer the requests of a challenge's page, which shows one version of a solution at a time."""

import asyncio
import io
from collections.abc import AsyncIterator, Sequence
from contextlib import nullcontext, redirect_stdout
from functools import partial

from sim.core.errors import DsimError
from sim.scenario.loader import load_untrusted_text
from sim.search.challenges.challenge import Challenge
from sim.search.challenges.lab_code import execute_solution, placeholder_process
from sim.search.challenges.links import solution_with_state
from sim.search.challenges.submissions import load_submission
from sim.ui.page.editing.canvas import drawing_of
from sim.ui.page.editing.link import LinkContent, LinkedSource
from sim.ui.page.running.worker import simulate_for_page
from sim.ui.page.serving.session import Line, PageSession, TabQuery
from sim.ui.site import challenges
from sim.ui.site.choices import with_choice
from sim.ui.site.pool import InProcessPool, IsWanted

MAX_OUTPUT_CHARACTERS = 10_000
MAX_PREVIEW_RUNS = 4


class SourceWithCode(LinkedSource):
    """Unlike that of a link, this scenario may name the code of a lab or of an example."""

    def __init__(self, file: LinkContent) -> None:
        self.scenario, self.name = load_untrusted_text(file.text, file.name), file.name


class _Output(io.StringIO):
    """Keeps the first lines. Each one that a process prints starts with the simulated time and its instance."""

    _is_at_line_start = True

    def write(self, text: str) -> int:
        from sim.engine.processes.event_loop import ProcessLoop

        loop = asyncio._get_running_loop()
        prefix = f"{loop.scheduler.env.now:.4f} s  {loop.host.name}: " if isinstance(loop, ProcessLoop) else ""
        for line in text[:MAX_OUTPUT_CHARACTERS].splitlines(keepends=True):
            super().write((prefix + line if self._is_at_line_start else line)[: MAX_OUTPUT_CHARACTERS - self.tell()])
            self._is_at_line_start = line.endswith("\n")
        return len(text)


class Exercise:
    """`runs_code` is True only in the sandboxed worker."""

    ROUTES = ("restore", "choose", "show", "grade", "predict")

    def __init__(self, challenge: Challenge, pool: InProcessPool, *, runs_code: bool) -> None:
        self._challenge, self._pool, self._runs_code = challenge, pool, runs_code
        self._is_lab = bool(challenge.definition.code)
        self.session: PageSession | None = None

    def start(self) -> Line:
        """Describe the challenge and its starting scenario. This runs no code."""
        challenge = self._challenge
        with placeholder_process() if self._is_lab else nullcontext():
            shown = self._open(challenges.scenario_file(challenge, challenge.starting_text), simulates=not self._is_lab)
        return shown | {"challenge": challenges.describe(challenge)}

    def _open(self, file: LinkContent, *, simulates: bool = True) -> Line:
        session = PageSession(SourceWithCode(file), self._pool)
        if simulates:
            self._close()
            self.session = session
            session.start()
        return {"opening": session.open() | {"can": {}}, "drawing": drawing_of(session.opened.scenario)}

    def _close(self) -> None:
        if self.session:
            self.session.close()
        self.session = None

    async def answer(self, route: str, given: Line) -> Line | AsyncIterator[Line]:
        """Answer one of `ROUTES`. `text` is the solution. Raises: DsimError."""
        challenge, definition, text = self._challenge, self._challenge.definition, str(given.get("text", ""))
        if route == "predict":
            check = await self._pool.run_exclusively(lambda _: challenge.check_prediction(str(given.get("value"))))
            return {"sentences": check.sentences}
        if route == "choose":
            return challenges.solution(challenge, with_choice(definition, text, given["key"], given["value"]))
        if route == "restore":
            text = solution_with_state(text, given["changes"], given["state"])
            load_submission(text, challenge._solution_file, definition.start, definition.may_change)
            return challenges.solution(challenge, text)
        if self._is_lab and not self._runs_code:
            raise DsimError("The code of a lab runs only in its sandbox.")
        if route == "grade":
            return self._grade(text)
        return await self._show(text, given.get("overrides", ()), int(given.get("run", 0)))

    async def _grade(self, text: str) -> AsyncIterator[Line]:
        """Yield each test as it ends, and then the grade."""
        ended: asyncio.Queue[Line | None] = asyncio.Queue()
        work = partial(challenges.grade, self._challenge, text, on_test=ended.put_nowait)
        grading = asyncio.ensure_future(self._pool.run_exclusively(work))
        grading.add_done_callback(lambda _: ended.put_nowait(None))
        try:
            while test := await ended.get():
                yield {"ended": test}
            yield await grading
        finally:
            grading.cancel()

    async def _show(self, text: str, overrides: Sequence[str], run: int) -> Line:
        file = challenges.scenario_file(self._challenge, text, overrides)
        if not self._is_lab:
            return self._open(file)
        self._close()
        tried = await self._pool.run_exclusively(partial(self._try_code, text, file, run))
        return tried if "error" in tried else tried | self._open(file)

    def _try_code(self, code: str, file: LinkContent, run: int, is_wanted: IsWanted) -> Line:
        """Simulate one run of a lab's solution, and return what it printed, and its error if any."""
        with redirect_stdout(_Output()) as output:
            try:
                execute_solution(code, self._challenge._solution_file)
                scenario = SourceWithCode(file).scenario
                simulate_for_page(scenario.resolve(scenario.baseline), run, None, lambda windows: None, is_wanted)
            except DsimError as error:
                return {"output": output.getvalue(), "error": str(error)}
        return {"output": output.getvalue()}

    async def ask(self, tab: str, query: TabQuery) -> AsyncIterator[Line]:
        """Yield results with their scores. They end before the search for a cause, whose fix would be the solution."""
        session = self.session
        assert session is not None
        async for line in session.ask(tab, query):
            if "runs" not in line:
                yield line
                continue
            results = (await session.state_cache.find(query.state)).first_runs(line["runs"]).results
            planned = min(line["of"], max(MAX_PREVIEW_RUNS, (query.view or 0) + 1))
            yield line | {"cause": None, "of": planned, "scores": challenges.scores(self._challenge, results)}
            if line["runs"] >= planned:
                return
