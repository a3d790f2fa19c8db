"""MkDocs hook for links from `docs/` to other files of the repository.

Such links work on GitHub, but their targets are not part of the site. The site shows the path instead,
or links to its own copy of the gallery.
"""

import logging
import re
from pathlib import Path
from typing import Any

LINK = re.compile(r"\[([^]]+)\]\((\.\./[^)#]*)(?:#[^)]*)?\)")
log = logging.getLogger("mkdocs.hooks.site_links")


def on_page_markdown(markdown: str, page: Any, config: Any, **_: Any) -> str:
    docs = Path(config.docs_dir).resolve()

    if page.file.generated_by:
        return markdown

    def replace(link: re.Match[str]) -> str:
        target = (Path(page.file.abs_src_path).parent / link[2]).resolve()
        if target.is_relative_to(docs):
            return link[0]
        if target == docs.parent / "results":
            return f"[{link[1]}]({'../' * page.file.src_uri.count('/')}gallery/index.md)"
        if not target.exists():
            log.warning("%s links to %s, which does not exist", page.file.src_uri, link[2])
            return link[0]
        path = target.relative_to(docs.parent).as_posix()
        return f"`{path}`" if link[1].strip("`") == path else f"{link[1]} (`{path}` in the repository)"

    return LINK.sub(replace, markdown)
