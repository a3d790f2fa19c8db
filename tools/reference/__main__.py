"""Write the generated modules and pages, and print the paths of those that changed."""

from tools.reference import DOCS, builder, generate

for produce in (builder.modules, generate):  # the pages describe the modules
    for path, text in produce().items():
        if not path.exists() or path.read_text("utf-8") != text:
            path.write_text(text, "utf-8")
            print(path.relative_to(DOCS.parent))
