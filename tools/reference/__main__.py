"""Write the generated pages, and print the paths of those that changed."""

from tools.reference import DOCS, generate

for path, text in generate().items():
    if not path.exists() or path.read_text("utf-8") != text:
        path.write_text(text, "utf-8")
        print(path.relative_to(DOCS.parent))
