"""A MkDocs hook. Pages link to files outside docs/, such as the changelog; the site gets those files below repository/.

Blocks of output get a label, and no copy button.
"""

import os
import pathlib
import re

from mkdocs.config.defaults import MkDocsConfig  # type: ignore[import-not-found]
from mkdocs.structure.files import File, Files  # type: ignore[import-not-found]

ROOT = pathlib.Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
LINKED_PATH = re.compile(r"(?<=\]\()[\w./-]+(?=[#)])")
OUTPUT_FENCE = '``` { .text .no-copy title="Output" }\n'


def site_path(source: pathlib.Path) -> pathlib.Path:
    return source.relative_to(DOCS) if source.is_relative_to(DOCS) else "repository" / source.relative_to(ROOT)


def relink(page: pathlib.Path) -> tuple[str, list[pathlib.Path]]:
    """The page's text with links that work in the site, and the files that the links lead to."""
    targets = []

    def replace(link: re.Match[str]) -> str:
        target = (page.parent / link[0]).resolve()
        if target.is_dir():
            target /= "README.md"
        if not target.is_file() or not target.is_relative_to(ROOT):
            return link[0]  # MkDocs reports the broken link
        targets.append(target)
        return os.path.relpath(site_path(target), site_path(page).parent)

    return LINKED_PATH.sub(replace, page.read_text(encoding="utf-8")), targets


def on_files(files: Files, config: MkDocsConfig) -> None:
    pages = [DOCS / file.src_uri for file in files.documentation_pages()]
    while pages:
        page = pages.pop()
        text, targets = relink(page)
        files.get_file_from_path(str(site_path(page))).content_string = text.replace("```output\n", OUTPUT_FENCE)
        for target in targets:
            if not files.get_file_from_path(str(site_path(target))):
                files.append(File.generated(config, str(site_path(target)), abs_src_path=str(target)))
                if target.suffix == ".md":
                    pages.append(target)
