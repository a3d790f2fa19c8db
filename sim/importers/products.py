"""Load `products.toml`, the one list of the images, programs and naming conventions that the importers recognize."""

import re
import tomllib
from functools import cache
from pathlib import Path
from typing import Any

PRODUCTS: dict[str, Any] = tomllib.loads(Path(__file__).with_name("products.toml").read_text("utf-8"))


@cache
def product_pattern(section: str, key: str) -> re.Pattern[str]:
    """Return one regular expression that matches any entry of a list in `products.toml`."""
    return re.compile("|".join(f"(?:{entry})" for entry in PRODUCTS[section][key]))


def name_words(name: str) -> list[str]:
    """Split a name into its lower-case words: `mailWorker-2` and `mail_worker.py` both have `mail` and `worker`."""
    return re.findall(r"[a-z]+", re.sub(r"(?<=[a-z])(?=[A-Z])", " ", name).lower())


def name_suggests(name: str, key: str) -> bool:
    """Return whether a word of a name is in the list `key` of the section `names`."""
    return any(map(product_pattern("names", key).fullmatch, name_words(name)))
