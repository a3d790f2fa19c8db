"""Read sources whose annotations may be quoted."""

import ast


def parse_unquoted(source: str) -> ast.Module:
    """Parse a source, and remove the quotes around its annotations."""
    tree = ast.parse(source)
    for node in ast.walk(tree):
        for field in ("annotation", "returns"):
            if isinstance(quoted := getattr(node, field, None), ast.Constant) and isinstance(quoted.value, str):
                setattr(node, field, ast.parse(quoted.value, mode="eval").body)
    return tree
