"""Answer the page's requests, whichever transport carries them: HTTP in `dsim play`, or numbered messages."""

import asyncio
import json
import math
import traceback
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from sim.core.errors import DsimError
from sim.ui.page.controls.injected_faults import state_overrides
from sim.ui.page.controls.labels import AS_IT_IS
from sim.ui.page.editing.canvas import DraftReader, Gesture, draw, file_version, save_text
from sim.ui.page.editing.in_memory import MemorySource
from sim.ui.page.editing.link import LinkContent
from sim.ui.page.editing.source_file import WatchedFile
from sim.ui.page.serving.session import BUG, Line, PageSession, TabQuery
from sim.ui.page.serving.state_cache import State

if TYPE_CHECKING:
    from starlette.requests import Request

LARGEST_BODY = 100_000
MOST_SLIDERS = 20
"""Maximum number of sliders that the user can add."""
INVALID = "This is not a valid request from the page."


@dataclass(frozen=True, slots=True)
class PageRequest:
    """The validated body of a request from the page."""

    wish: TabQuery
    at_s: float
    slow: bool
    name: str
    tab: str
    file: LinkContent | None
    """The scenario carried by a shared link, if this browser tab shows one."""
    gesture: Gesture = field(default_factory=Gesture)
    period: tuple[float, float] | None = None
    """The selected time, in seconds."""

    @property
    def state(self) -> State:
        return self.wish.state

    @classmethod
    async def read(cls, request: Request) -> PageRequest:
        """Read an HTTP request's body. Raises: ValueError if it is too large or malformed."""
        body = b""
        async for part in request.stream():
            body += part
            if len(body) > LARGEST_BODY:
                break
        return cls.parse(body)

    @classmethod
    def parse(cls, body: bytes) -> PageRequest:
        """Parse a body of JSON. Raises: ValueError if it is too large or malformed."""
        if len(body) > LARGEST_BODY:
            raise ValueError("too large")
        try:
            given = json.loads(body)
            return cls(
                _parse_query(given),
                _parse_seconds(given.get("at_s", 0.0)),
                bool(given.get("slow")),
                str(given.get("name", "")),
                str(given.get("tab", "")),
                LinkContent.from_json(given["file"]) if given.get("file") else None,
                Gesture.from_json(given.get("gesture", {})),
                _parse_period(given["period"]) if given.get("period") else None,
            )
        except (AttributeError, KeyError, OverflowError, RecursionError, TypeError) as error:
            raise ValueError(f"not a question: {error}") from error


def _parse_query(given: Any) -> TabQuery:
    before, view, sliders = given.get("before"), given.get("view"), given["state"].get("sliders", {})
    return TabQuery(
        _parse_state(given["state"]),
        None if before is None else _parse_state(before),
        None if view is None else max(int(view), 0),
        {str(key): int(place) for key, place in list(sliders.items())[-MOST_SLIDERS:]},
        int(given.get("runs", 0)),
        bool(given.get("until_sure")),
        bool(given.get("why")),
    )


def _parse_state(given: Any) -> State:
    changes = {str(key): str(value) for key, value in given["set"].items()}
    return {"variant": str(given["variant"]), "set": changes, "acts": list(map(_parse_fault, given["acts"]))}


def _parse_fault(given: Any) -> State:
    for_s = given.get("for_s")
    times = {"at_s": _parse_seconds(given["at_s"]), "for_s": None if for_s is None else _parse_seconds(for_s)}
    return {"do": str(given["do"]), "target": str(given["target"]), **times}


def _parse_period(given: Any) -> tuple[float, float]:
    from_s, to_s = map(_parse_seconds, given)
    if not 0.0 <= from_s < to_s:
        raise ValueError("not a period")
    return from_s, to_s


def _parse_seconds(given: Any) -> float:
    if not math.isfinite(seconds := float(given)):
        raise ValueError("not a time")
    return seconds


Reply = Line | AsyncIterator[Line]
Handler = Callable[[PageSession, PageRequest], Awaitable[Reply]]


async def dispatch(own: PageSession, route: str, question: PageRequest) -> Reply:
    """Return the reply to a request, or a stream of replies. An error becomes a message for the page."""
    try:
        return await ROUTES[route](own, question)
    except DsimError as error:
        return {"error": str(error)}
    except Exception:
        traceback.print_exc()
        return {"error": BUG}


def to_json(line: Line) -> str:
    return json.dumps(line, allow_nan=False, separators=(",", ":"))


async def _session_for(own: PageSession, question: PageRequest) -> PageSession:
    return await own.for_link(question.file) if question.file else own


def with_scenario(handler: Handler) -> Handler:
    """Return a handler that calls `handler` with the session of the scenario that the request carries, if any."""

    async def handle(own: PageSession, question: PageRequest) -> Reply:
        return await handler(await _session_for(own, question), question)

    return handle


async def _open_edited_text(own: PageSession, question: PageRequest) -> Line:
    """Open the editor's text. The question's `name` is the id of the text that the tab showed before."""
    session = await _session_for(own, question)
    session.compare_with_text(own, question.name)
    return await asyncio.to_thread(session.open)


async def _ask(session: PageSession, question: PageRequest) -> Reply:
    return session.ask(question.tab, question.wish)


async def _check_text(session: PageSession, question: PageRequest) -> Line:
    if question.file is None:
        raise DsimError("There is no text to check.")
    return {"problems": await asyncio.to_thread(problems_of_text, question.file)}


async def _draw(own: PageSession, question: PageRequest) -> Line:
    opened, variant = own.opened, question.state["variant"]
    drawn = await asyncio.to_thread(draw, opened.scenario, question.file, variant, question.gesture)
    if isinstance(opened, MemorySource) and question.gesture.own and "file" in drawn:
        opened.edits.add(drawn["file"]["text"])
        drawn["needs_files"] = False  # it can be simulated without being saved
    if isinstance(opened, WatchedFile) and question.file is None:
        drawn |= {"on_disk": file_version(opened.name, drawn["text"]), "is_outdated": bool(opened.error)}
    return drawn | {"is_writable": isinstance(opened, WatchedFile) and not opened.is_in_gallery}


async def _save_text(own: PageSession, question: PageRequest) -> Line:
    """Save the edited text. The question's `name` is the stamp of the file's version that was edited."""
    if (file := question.file) is None:
        raise DsimError("There is no text to save.")
    async with own.writing() as opened:
        return await asyncio.to_thread(save_text, opened, file.text, question.name)


async def _journey(session: PageSession, question: PageRequest) -> Line:
    return await session.journey(question.state, question.wish.view or 0, question.at_s, question.slow)


async def _overrides(session: PageSession, question: PageRequest) -> Line:
    """Return the sliders and injected faults in the syntax of `--set`, also those that fit only other variants."""
    changes = await asyncio.to_thread(state_overrides, session.opened.scenario, question.state)
    changes = {key: value for key, value in question.state["set"].items() if value != AS_IT_IS} | changes
    return {"overrides": [f"{key}={value}" for key, value in changes.items()]}


ROUTES: dict[str, Handler] = {
    "link": with_scenario(lambda session, asked: asyncio.to_thread(session.open)),
    "check": _check_text,
    "draw": _draw,
    "save-text": _save_text,
    "edit": _open_edited_text,
    "structure": with_scenario(lambda session, asked: session.structure(asked.state, asked.wish.sliders)),
    "numbers": with_scenario(lambda session, asked: session.numbers(asked.state)),
    "ask": with_scenario(_ask),
    "journey": with_scenario(_journey),
    "events": with_scenario(lambda session, asked: session.event_log(asked.state, asked.wish.view or 0, asked.at_s)),
    "tables": with_scenario(lambda session, asked: session._tables(asked.wish, asked.period)),
    "users": with_scenario(lambda session, asked: session.users_of_part(asked.wish, asked.name, asked.period)),
    "overrides": with_scenario(_overrides),
    "patch": with_scenario(lambda session, asked: session.patch(asked.state)),
    "save-faults": with_scenario(lambda session, asked: session.save_faults(asked.state)),
    "save": with_scenario(lambda session, asked: session.save(asked.state, asked.name)),
}
"""The handler of each request that has a body. `Routes` in `transport.ts` has the types of the replies."""


def problems_of_text(edited: LinkContent) -> list[dict[str, Any]]:
    """Return the errors of an edited scenario, each with its `text` and its `line`, which is None if it has none."""
    return list(DraftReader(edited).check(edited.text)["problems"])
