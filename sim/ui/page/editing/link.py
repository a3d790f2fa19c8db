"""Scenarios shared as links. They are untrusted input: they run no plugin, read no file, and are never saved.

A link ends with `#link=` and gzipped JSON in URL-safe base64; `link.ts` writes it and reads the other fields.
"""

import json
import re
from dataclasses import asdict, dataclass
from hashlib import sha256
from pathlib import Path
from typing import Any

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.plugins import loaded_plugins
from sim.core.user_code import definitions
from sim.scenario import Scenario, links
from sim.scenario.loader import load_untrusted_text
from sim.scenario.yaml.layout import entry_lines

MARK, VERSION, MAX_BYTES, DAMAGED = links.MARK, links.VERSION, links.MAX_BYTES, links.DAMAGED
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
        if loaded_plugins() or definitions:  # the scenario could name what they define
            raise DsimError(
                'A link runs no plugin, but this dsim process has loaded one. Open it with: dsim play "LINK"'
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
        return LinkContent.from_json(links.unpack_link(packed)["file"]), MARK + packed
    except KeyError, RecursionError, TypeError:
        raise DsimError(DAMAGED) from None
