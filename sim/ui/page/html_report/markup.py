"""Tables and paragraphs of an HTML report. `table.ts` builds the same tables in the browser."""

from collections.abc import Iterable, Sequence
from html import escape

from sim.answer.overview.blocks import Block, Paragraph, as_table
from sim.core.grid import TextTable


def table_html(table: TextTable) -> str:
    """Return a table whose labels may wrap. If it is still too wide, it scrolls by itself."""
    title = f"<caption>{escape(table.title)}</caption>" if table.title else ""
    # A later column without a header has remarks, as in the terminal.
    is_number = [
        column == table.names or (column > table.names and bool(text)) for column, text in enumerate(table.headers)
    ]
    head = f"<thead>{_row_html(table.headers, is_number, 'th')}</thead>" if any(table.headers) else ""
    body = "".join(_row_html(row, is_number, "td") for row in table.rows)
    below = f'<p class="soft">{escape(table.caption)}</p>' if table.caption else ""
    return f'<div class="text-table" tabindex="0"><table>{title}{head}<tbody>{body}</tbody></table>{below}</div>'


def _row_html(cells: Sequence[str], is_number: Sequence[bool], tag: str) -> str:
    parts = []
    for column, text in enumerate(cells):
        own = tag if text else "td"  # a screen reader would announce an empty header
        style = ' class="number"' if is_number[column] else ""
        parts.append(f"<{own}{style}>{escape(text)}</{own}>")
    return f"<tr>{''.join(parts)}</tr>"


def block_html(block: Block) -> str:
    if isinstance(block, Paragraph) and all(line.emphasis == "alert" for line in block.lines):
        return paragraphs_html((line.text for line in block.lines), "alert")
    return table_html(as_table(block))


def paragraphs_html(texts: Iterable[str], style: str) -> str:
    return "".join(f'<p class="{style}">{escape(text)}</p>' for text in texts)
