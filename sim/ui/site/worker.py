"""Answer the messages of a site's page. `frontend/src/site/runtime.ts` passes them on, as JSON text."""

import json
from collections.abc import Callable
from contextlib import suppress

from sim.core.errors import DsimError
from sim.core.plugins import load_plugin
from sim.ui.page.editing.link import LinkContent, LinkedSource
from sim.ui.page.editing.view import initial_time_s
from sim.ui.page.serving.channel import PageChannel
from sim.ui.page.serving.dispatch import Reply, dispatch
from sim.ui.page.serving.session import BUG, Line, PageSession
from sim.ui.site.challenges import challenge_in
from sim.ui.site.exercise import Exercise, SourceWithCode
from sim.ui.site.pool import InProcessPool

BUG_IN_BROWSER = BUG.replace("The terminal", "The browser's console")


class SiteWorker(PageChannel):
    """Serves one tab. Its first request is `start`."""

    bug_message = BUG_IN_BROWSER

    def __init__(
        self, send: Callable[[int, str], object] = lambda number, reply: None, *, runs_code: bool = False
    ) -> None:
        super().__init__(send)
        self._pool, self._runs_code = InProcessPool(), runs_code
        self._exercise: Exercise | None = None

    def _start(self, file: LinkContent, code: str = "") -> Line:
        """Open a scenario or a challenge. `code` is the plugin of one of the site's own examples."""
        if code:
            if not self._runs_code:
                raise DsimError("The code of an example runs only in its sandbox.")
            load_plugin(f"{file.name.removesuffix('.yaml')}.py", code.encode())
        try:
            challenge = challenge_in(file)
        except UnicodeError:
            raise DsimError(f"{file.name}: contains a character that is not valid Unicode") from None
        if challenge:
            self._exercise = Exercise(challenge, self._pool, runs_code=self._runs_code)
            return self._exercise.start()
        self._session = PageSession(SourceWithCode(file) if code else LinkedSource(file), self._pool)
        self._session.start()
        return {"opening": self._session.open(), "challenge": None}

    async def _answer(self, route: str, body: str) -> Reply:
        if route == "start":
            given = json.loads(body)
            return self._start(LinkContent.from_json(given["file"]), str(given.get("code", "")))
        if (exercise := self._exercise) and route in exercise.ROUTES:
            return await exercise.answer(route, json.loads(body))
        question, session = self._parse(body), exercise.session if exercise else self._session
        if session is None:
            raise DsimError("Nothing has been run yet.")
        if exercise and route == "ask":
            return exercise.ask(question.tab, question.wish)
        return await dispatch(session, route, question)


class PageCrash(RuntimeError):
    """A bug in dsim keeps the page from showing a scenario. Its traceback has been printed."""


async def first_replies(file: LinkContent, *, checks_variants: bool = True) -> Line:
    """Return the replies to the first requests of a page, up to the result of one run, by route.

    Raises: DsimError if the baseline cannot be simulated, or PageCrash if its first result hits a bug, or with
    `checks_variants` that of any variant.
    """
    worker = SiteWorker()

    async def reply(route: str, **body: object) -> Line:
        async for line in worker.replies(route, json.dumps(body)):
            if line.get("error") == BUG:
                raise PageCrash(f"{file.name}: crashes the page, so no site was written")
            if line.get("error"):
                raise DsimError(f"{file.name}: {line['error']}")
            if not line.get("growing") and not line.get("busy"):
                break
        return line

    async def open_variant(variant: str) -> Line:
        state = {"variant": variant, "set": {}, "acts": []}
        return {route: await reply(route, state=state) for route in ("structure", "ask")}

    start = await reply("start", file=file.to_dict())
    if start["challenge"] and start["challenge"]["is_lab"]:
        return {"start": start}
    baseline = start["opening"]["baseline"]
    for variant in start["opening"]["variants"]:
        if checks_variants and variant != baseline:
            with suppress(DsimError):  # the page shows this message
                await open_variant(variant)
    state = {"variant": baseline, "set": {}, "acts": []}
    replies = {"start": start, "draw": await reply("draw", state=state)} | await open_variant(baseline)
    if (view := start["opening"]["view"]).get("open"):
        replies["events"] = await reply("events", state=state, at_s=initial_time_s(view, replies["ask"]))
    return replies
