"""Read and rewrite text files in the encodings that Windows, spreadsheets and editors use."""

from sim.core.errors import DsimError

ENCODINGS = (
    "ascii", "utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32", "utf-32-le", "utf-32-be", "cp1252"
)  # fmt: skip
"""With more candidates, `250µs` and `Genève` would be garbled."""
BYTE_ORDER_MARK = "\ufeff"


def encoding_of(data: bytes) -> str:
    """Return the encoding of a file, or of its beginning. ASCII may continue as UTF-8, and binary data has no other."""
    import chardet

    found = chardet.detect(data, max_bytes=len(data) + 1, include_encodings=ENCODINGS, compat_names=False)["encoding"]
    return "utf-8" if found is None or found == "ascii" else found


def decode_text(data: bytes) -> str:
    """Return the text of a file, without its byte order mark."""
    return data.decode(encoding_of(data), "replace")


def encode_like(data: bytes, text: str) -> bytes:
    """Encode `text` like the file contents `data`. Raises: DsimError for a character that this encoding lacks."""
    encoding = encoding_of(data)
    if encoding in ("utf-16", "utf-32") and data.startswith(BYTE_ORDER_MARK.encode(f"{encoding}-be")):
        encoding, text = f"{encoding}-be", BYTE_ORDER_MARK + text
    try:
        return text.encode(encoding)
    except UnicodeEncodeError as error:
        raise DsimError(f"The file's encoding {encoding} has no {text[error.start]!r}; save it as UTF-8.") from None
