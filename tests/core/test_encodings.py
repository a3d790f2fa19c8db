"""Text files are read in every supported encoding, and rewritten in their own."""

import pytest

from sim.core.encodings import decode_text, encode_like
from sim.core.errors import DsimError

WIDE = ["utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"]
WAYS = [("", "cp1252"), *((mark, encoding) for mark in ("", "\ufeff") for encoding in ("utf-8", *WIDE))]


@pytest.mark.parametrize("mark, encoding", WAYS)
@pytest.mark.parametrize(
    "text", ["a b 250µs\n", "from,to\nGenève,Zürich\n", "t,v\n" + "1,2\n" * 60_000 + "é,3\n"], ids=len
)
def test_a_text_is_read_and_rewritten(mark: str, encoding: str, text: str) -> None:
    data = (mark + text).encode(encoding)
    assert decode_text(data) == text
    assert encode_like(data, text + "# Größe\n") == data + "# Größe\n".encode(encoding)


def test_ascii_continues_as_utf_8() -> None:
    assert encode_like(b"a: 1\n", "a → b") == "a → b".encode()


def test_a_character_outside_the_encoding_is_refused() -> None:
    with pytest.raises(DsimError, match="cp1252 has no '→'"):
        encode_like("cpu: 250µs\n".encode("cp1252"), "a → b")
