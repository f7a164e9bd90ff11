"""Sphinx's settings for `make site`. The README is the home page and docs/contents.md the menu.

Sphinx is maintained, fails on a dead link, and writes a search index that needs no server.
MyST-Parser names headings as GitHub does, so the pages need no markup of their own. The theme Furo
suits phones and uses the system's fonts, so the site loads nothing from other hosts.
"""

import posixpath
import re
from pathlib import Path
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

_CONTENTS: Final = "docs/contents.md"
_PAGE: Final = re.compile(r"\]\(([^)#]+)\.md\)")


def _toctree(pages: list[str], caption: str = "") -> str:
    options = [":hidden:", f":caption: {caption}"] if caption else [":hidden:"]
    return "\n".join(["", "```{toctree}", *options, "", *pages, "```", ""])


def _navigation(root: Path) -> str:
    """Return a group of pages for each section of the contents page."""
    _, *sections = (root / _CONTENTS).read_text(encoding="utf-8").split("\n## ")
    groups = [_toctree([_CONTENTS.removesuffix(".md")])]
    for section in sections:
        caption, _, links = section.partition("\n")
        pages = [posixpath.normpath(f"docs/{page}") for page in _PAGE.findall(links)]
        groups.append(_toctree(pages, caption))
    return "".join(groups)


def _add_navigation(app: Sphinx, name: str, source: list[str]) -> None:
    """Give Sphinx its table of contents, for which plain Markdown has no notation."""
    if name == root_doc:
        source[0] += _navigation(Path(app.srcdir))
    elif name == "changes/README":
        source[0] = "---\norphan: true\n---\n" + source[0]


def setup(app: Sphinx) -> None:
    """Register the navigation."""
    app.connect("source-read", _add_navigation)
