"""Scenarios shared as links. They are untrusted input: they run no plugin, read no file, and are never saved.

A link ends with `#link=` and gzipped JSON in URL-safe base64; `link.ts` writes it and reads the other fields.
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
from sim.scenario._yaml.layout import entry_lines
from sim.scenario.loader import load_untrusted_text

MARK = "#link="
VERSION = 1
MAX_BYTES = 80_000
"""Maximum size of a link's JSON in bytes; `link.ts` has the same number."""
DAMAGED = "This link is damaged, perhaps truncated. Ask for it again."
REFUSED = "The scenario of this link cannot be opened. A link runs no plugin and reads no file; ask for the files."


@dataclass(frozen=True, slots=True)
class LinkContent:
    """The scenario inside a link: its file name, its text and its `--set` overrides."""

    name: str
    text: str
    changes: tuple[str, ...]

    @classmethod
    def from_scenario(cls, scenario: Scenario) -> LinkContent:
        """Return the link content of a scenario. Includes are inlined, and the file's folder is not disclosed."""
        assert scenario.file is not None
        text = scenario.text
        if len(scenario.files) > 1:
            entries = scenario.file.document.tree.items()
            text = "".join(f"{line}\n" for key, value in entries for line in entry_lines(key, value, 0, 2))
        return cls(Path(scenario.file.name).name, text, scenario.overrides)

    @classmethod
    def from_json(cls, given: Any) -> LinkContent:
        """Build the content from a link's JSON. Raises: KeyError or TypeError if it is malformed."""
        name = re.sub(r"[^\w. -]", "_", str(given["name"]))[:100]
        return cls(name, str(given["text"]), tuple(map(str, given["changes"])))

    def to_dict(self) -> dict[str, Any]:
        """Return the content as JSON, with an `id` that identifies the scenario regardless of the number of runs."""
        changes = [change for change in self.changes if not change.startswith("run.replications=")]
        return {**asdict(self), "id": sha256(json.dumps([self.text, changes]).encode()).hexdigest()[:16]}


class LinkedSource:
    """The scenario source of a page that shows a link. Unlike a file, it never changes."""

    error, version = "", 0

    def __init__(self, carried: LinkContent) -> None:
        """Load the link's scenario. Raises: DsimError."""
        if loaded_plugins():  # the scenario could name what they define
            raise DsimError(
                "A link runs no plugin, but this dsim process has loaded one. Open it with: dsim play 'LINK'"
            )
        try:
            self.scenario = load_untrusted_text(carried.text, carried.name, carried.changes)
        except ScenarioErrors as error:
            raise DsimError(f"{REFUSED} {error.messages[0]}") from None
        except UnicodeError:
            raise DsimError(DAMAGED) from None
        self.name = carried.name


def read_link(link: str) -> tuple[LinkContent, str]:
    """Return the content of a link, and its URL fragment. Raises: DsimError."""
    packed = "".join(link.partition(MARK)[2].split())
    try:
        unpacker = zlib.decompressobj(wbits=31)
        data = unpacker.decompress(base64.b64decode(packed + "=" * (-len(packed) % 4), b"-_", True), MAX_BYTES + 1)
        if len(data) > MAX_BYTES:
            raise DsimError(f"This link holds more than {MAX_BYTES:,} bytes, which is too much. Ask for the file.")
        if not unpacker.eof:
            raise DsimError(DAMAGED)
        given = json.loads(data)
        if given["version"] > VERSION:
            raise DsimError("This link was made by a newer dsim. Install that version to open it.")
        if "text" not in given["file"]:
            raise DsimError(
                "The scenario was too large for this link. Ask for the file, play it, and open the link in that page."
            )
        return LinkContent.from_json(given["file"]), MARK + packed
    except (KeyError, RecursionError, TypeError, ValueError, zlib.error) as error:
        raise (error if isinstance(error, DsimError) else DsimError(DAMAGED)) from None
