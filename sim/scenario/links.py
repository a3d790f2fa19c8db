"""The encoding of links: gzipped JSON in URL-safe base64, in the fragment of a URL. `link.ts` is its counterpart."""

import base64
import gzip
import json
import zlib
from typing import Any

from sim.core.errors import DsimError

MARK = "#link="
VERSION = 1
MAX_BYTES = 80_000
"""Maximum size of a link's JSON in bytes; `link.ts` has the same number."""
DAMAGED = "This link is damaged, perhaps truncated. Ask for it again."


def pack_link(content: dict[str, Any]) -> str:
    """Return the text that follows the mark of a link. Raises: DsimError if the content is too large."""
    data = json.dumps({"version": VERSION, **content}, ensure_ascii=False).encode()
    if len(data) > MAX_BYTES:
        raise DsimError(f"A link holds at most {MAX_BYTES:,} bytes, and this needs {len(data):,}. Send the file.")
    return base64.urlsafe_b64encode(gzip.compress(data, mtime=0)).decode().rstrip("=")


def unpack_link(packed: str) -> Any:
    """Return the JSON of a link, which has a `file` with a `text`. Raises: DsimError."""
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
        return given
    except (KeyError, RecursionError, TypeError, ValueError, zlib.error) as error:
        raise (error if isinstance(error, DsimError) else DsimError(DAMAGED)) from None
