"""Write CSV files in which a spreadsheet takes no text for a formula."""

import re
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import pandas as pd

BEFORE_FORMULA = r"""(?=[\s"]*[=+\-@＝＋－＠])"""
_FORMULA_START = re.compile(rf"(^|[;\t\r\n]){BEFORE_FORMULA}")
"""A spreadsheet that expects another separator ignores our quotes, and begins a cell after these characters too."""
_SIGNED_NUMBER = re.compile(r"[-+](?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?%?")


def csv_bytes(table: pd.DataFrame) -> bytes:
    """Return `csv_text` in UTF-8."""
    return csv_text(table).encode()


def csv_text(table: pd.DataFrame) -> str:
    """Return a table as CSV, with an apostrophe before any text that could be read as a formula."""
    escaped = table.apply(lambda column: column if column.dtype.kind in "biuf" else column.astype(object).map(_escape))
    text: str = escaped.rename(columns=_escape).to_csv(index=False)
    return text


def _escape(cell: Any) -> Any:
    is_text = isinstance(cell, str) and not _SIGNED_NUMBER.fullmatch(cell)
    return _FORMULA_START.sub(r"\1'", cell) if is_text else cell
