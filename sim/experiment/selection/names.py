"""Find the subjects that a user's names mean. A name may be typed in ASCII, and `*` stands for any text."""

import re
from collections.abc import Callable, Iterable, Sequence
from fnmatch import fnmatchcase

from sim.core.errors import DsimError
from sim.engine.observed.subjects import Call, Flow, Instance, Queue, Resource, Subject
from sim.model.forms import unknown


def find_named[Named: Subject | str](keyword: str, names: Sequence[str], candidates: Iterable[Named]) -> list[Named]:
    """Return the candidates that these names mean. Raises: DsimError with the nearest valid names."""
    spellings = {candidate: [str(candidate), *_short_names(candidate)] for candidate in candidates}
    found: list[Named] = []
    for name in names:
        if not (matches := _matches(name, spellings)):
            has_arrow = "→" in with_standard_arrows(name)
            valid = {_suggested(known, has_arrow) for known in spellings.values()}
            raise DsimError(f"{keyword}: {unknown(keyword, name.replace('→', '->'), valid)}")
        found += matches
    return list(dict.fromkeys(found))


def with_standard_arrows(name: str) -> str:
    """Return `a → b` for `a -> b` or `a->b`."""
    return re.sub(r"\s*(?:->|→)\s*", " → ", name.strip())


def _suggested(spellings: Sequence[str], has_arrow: bool) -> str:
    """Return the spelling that is most like the user's: with an arrow, or without."""
    return next((one for one in spellings if ("→" in one) == has_arrow), spellings[0]).replace("→", "->")


def _matches[Named: Subject | str](name: str, spellings: dict[Named, list[str]]) -> list[Named]:
    """Return the candidates that the strictest fitting rule finds."""
    typed = with_standard_arrows(name)
    pattern = re.sub(r"[\[?]", r"[\g<0>]", typed)
    without_size = re.sub(r"^[\d,]+ ", "", typed)  # other tables say `3 workers of api`
    rules: list[Callable[[Named], bool]] = [
        lambda one: spellings[one][0] in (name, typed),
        lambda one: any(fnmatchcase(spelling, pattern) for spelling in spellings[one]),
        lambda one: isinstance(one, Resource) and str(one) == without_size,
        lambda one: isinstance(one, Resource) and f" {without_size} ".lower() in f" {one} ".lower(),
    ]
    return next((found for rule in rules if (found := list(filter(rule, spellings)))), [])


def _short_names(subject: Subject | str) -> list[str]:
    """Return the other names of a subject, some of which it shares with its siblings. The usual one comes first."""
    match subject:
        case Flow(name=(origin, handlers)):
            ends = [end for handler in handlers for end in (str(handler), handler.service, handler.name)]
            return [*ends, origin, *(f"{origin} → {end}" for end in ends)]
        case Call(name=call):
            callees = str(call.to), call.to.service
            callers = str(call.caller), call.caller.client
            return [*callees, *(f"{caller} → {callee}" for caller in callers for callee in callees)]
        case Instance(service=service):
            return [service]
        case Queue(name=backlog):
            return [str(backlog.queue), *backlog.queue]
    return []
