"""A scenario in a link. It is somebody else's input: it runs no plugin, reads no file, and is never saved.

A link ends with `#link=` and JSON, packed by gzip, in base64 for addresses; `web/link.js` writes it and reads the rest.
"""

from __future__ import annotations

import base64
import json
import re
import zlib
from dataclasses import asdict, dataclass
from hashlib import sha256
from pathlib import Path
from typing import Any

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.plugins import loaded_plugins
from sim.scenario import Scenario
from sim.scenario.layout import lines_of
from sim.scenario.loader import load_foreign

MARK = "#link="
VERSION = 1
LARGEST = 80_000
"""Bytes of a link's JSON; `web/link.js` has the same number."""
DAMAGED = "This link is damaged, perhaps cut off on its way. Ask for it again."
REFUSED = "The scenario of this link cannot be opened. A link runs no plugin and reads no file; ask for the files."


@dataclass(frozen=True, slots=True)
class Carried:
    """What a link holds of a scenario: its text, and what `--set` changed."""

    name: str
    text: str
    changes: tuple[str, ...]

    @classmethod
    def of(cls, scenario: Scenario) -> Carried:
        """Included files become one text. Of the file's path only the name is told."""
        assert scenario.file is not None
        text = scenario.text
        if len(scenario.files) > 1:
            entries = scenario.file.document.tree.items()
            text = "".join(f"{line}\n" for key, value in entries for line in lines_of(key, value, 0, 2))
        return cls(Path(scenario.file.name).name, text, scenario.overrides)

    @classmethod
    def read(cls, given: Any) -> Carried:
        """Raises: KeyError or TypeError for what no page writes."""
        name = re.sub(r"[^\w. -]", "_", str(given["name"]))[:100]
        return cls(name, str(given["text"]), tuple(map(str, given["changes"])))

    def to_dict(self) -> dict[str, Any]:
        """With an `id` by which a page knows its own scenario. More runs make no other scenario."""
        changes = [change for change in self.changes if not change.startswith("run.replications=")]
        return {**asdict(self), "id": sha256(json.dumps([self.text, changes]).encode()).hexdigest()[:16]}


class Linked:
    """Stands for the file of a page that shows a link. It never changes."""

    error, version = "", 0

    def __init__(self, carried: Carried) -> None:
        """Raises: DsimError."""
        if loaded_plugins():  # the scenario could name what they define
            raise DsimError("A link runs no plugin, and this dsim has loaded one. Open it with: dsim play 'LINK'")
        try:
            self.scenario = load_foreign(carried.text, carried.name, carried.changes)
        except ScenarioErrors as error:
            raise DsimError(f"{REFUSED} {error.messages[0]}") from None
        except UnicodeError:
            raise DsimError(DAMAGED) from None
        self.name = carried.name


def read_link(link: str) -> tuple[Carried, str]:
    """The scenario of a link, and the link's end from `#` on. Raises: DsimError."""
    packed = "".join(link.partition(MARK)[2].split())
    try:
        unpacker = zlib.decompressobj(wbits=31)
        data = unpacker.decompress(base64.b64decode(packed + "=" * (-len(packed) % 4), b"-_", True), LARGEST + 1)
        if len(data) > LARGEST:
            raise DsimError(f"This link holds more than {LARGEST:,} bytes, which is too much. Ask for the file.")
        if not unpacker.eof:
            raise DsimError(DAMAGED)
        given = json.loads(data)
        if given["version"] > VERSION:
            raise DsimError("This link was made by a newer dsim. Install that version to open it.")
        if "text" not in given["file"]:
            raise DsimError(
                "The scenario was too large for this link. Ask for the file, and open the link in its page."
            )
        return Carried.read(given["file"]), MARK + packed
    except (KeyError, RecursionError, TypeError, ValueError, zlib.error) as error:
        raise (error if isinstance(error, DsimError) else DsimError(DAMAGED)) from None
