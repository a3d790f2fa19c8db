"""Keep the credentials in URLs, and the tokens in their paths, out of names and messages."""

import re
from functools import lru_cache
from itertools import pairwise

MIN_TOKEN_LENGTH = 16
MAX_WORD_LENGTH = 28
"""Length above which a run of letters is never taken for words that are written without separators."""
_AUTHORITY = re.compile(r"(?<=://)(?:\[[^\]/@\s]*\]|[^:/?#@\s]*)(?::[0-9]*(?=[/?#\s]|$))?")
"""Matches a host with its port. If `:` or `@` follows the match, it is a user name instead."""
_WORDS = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+")
_CAPITALS_AND_DIGITS = re.compile(r"(?=.*[0-9])[A-Z0-9]+")
_HEX = re.compile(r"[a-fA-F]+")
_LETTERS_BY_FREQUENCY = "etaoinsrhldcumpfgwybvkxjqz"


def without_credentials(text: str) -> str:
    """Remove the user and the password from each URL in a text.

    A password may contain `@`, `/`, `?` and `#` unescaped, so everything up to the last `@` of the URL is removed.
    """
    if "://" not in text:
        return text
    return re.sub(r"\S+", lambda word: _url_without_credentials(word[0]), text)


def _url_without_credentials(url: str) -> str:
    authority = _AUTHORITY.search(url)
    if authority is None or url[authority.end() : authority.end() + 1] not in (":", "@"):
        return url
    rest = url[authority.start() :]
    return url[: authority.start()] + (rest.rpartition("@")[2] if "@" in rest else "")


@lru_cache(maxsize=1 << 12)
def is_token(segment: str) -> bool:
    """Return whether a path segment is long and looks random, as the secret in the URL of a webhook does.

    Names consist of words. Random text changes between upper case, lower case and digits much more often, and uses
    rare letters as often as common ones. A token that happens to look like words is not recognized.
    """
    if len(segment) < MIN_TOKEN_LENGTH:
        return False
    words = list(_WORDS.finditer(segment))
    changes = sum(one.end() == other.start() for one, other in pairwise(words)) / len(segment)
    if changes >= 0.42 or (changes >= 0.15 and _mean_letter_rank(segment) > 10.3 - 4.0 * changes):
        return True
    if _CAPITALS_AND_DIGITS.fullmatch(segment):
        return True
    long_words = (word[0] for word in words if len(word[0]) >= MIN_TOKEN_LENGTH)
    return any(
        len(word) > MAX_WORD_LENGTH or _mean_letter_rank(word) > 9.0 or _HEX.fullmatch(word) for word in long_words
    )


def _mean_letter_rank(text: str) -> float:
    """Return the mean rank of the letters by their frequency in English: about 7 for words, 12.5 for random text."""
    ranks = [_LETTERS_BY_FREQUENCY.index(char) for char in text.lower() if char in _LETTERS_BY_FREQUENCY]
    return sum(ranks) / max(len(ranks), 1)
