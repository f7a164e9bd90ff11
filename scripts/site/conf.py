"""Sphinx's settings for `make site`. The README is the home page, and its table the navigation."""

import re
from typing import Final

from sphinx.application import Sphinx

project = html_title = "FerroLB"
root_doc = "README"
include_patterns = ["*.md", "docs/**.md", "changes/README.md"]
exclude_patterns = [".*", "build", "dist", "src", "tests"]

extensions = ["myst_parser"]
myst_heading_anchors = 4
smartquotes = False  # they would turn the -- of flags into dashes
highlight_language = "text"

html_theme = "furo"
html_static_path = ["site.css"]
html_css_files = ["site.css"]
html_copy_source = html_show_copyright = html_use_index = False

_ROW: Final = re.compile(r"^\| (.+?) \| (\[.+) \|$", re.MULTILINE)
_PAGE: Final = re.compile(r"\]\(([^)#]+)\.md\)")


def _add_navigation(_app: Sphinx, name: str, source: list[str]) -> None:
    """Give Sphinx its table of contents, for which plain Markdown has no notation."""
    if name == root_doc:
        for part, links in _ROW.findall(source[0].partition("\n## Manual\n")[2]):
            pages = "\n".join(_PAGE.findall(links))
            source[0] += f"\n```{{toctree}}\n:hidden:\n:caption: {part}\n\n{pages}\n```\n"
    elif name == "changes/README":
        source[0] = "---\norphan: true\n---\n" + source[0]


def setup(app: Sphinx) -> None:
    """Register the navigation."""
    app.connect("source-read", _add_navigation)
