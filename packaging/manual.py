"""Copies the manual for a package or a tarball, as Markdown whose links work without the checkout.

usage: manual.py FOLDER
"""

import os
import re
import shutil
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
DOCS = ROOT / "docs"
# The manual, and the files outside docs/ that an operator needs with it. docs/internals/etcd is only for contributors.
SHIPPED = ("docs/README.md", "docs/guide/*", "docs/reference/*", "docs/internals/*", "docs/pictures/*", "CHANGELOG.md", "SECURITY.md",
           "examples/*", "monitoring/alerts.yml", "monitoring/prometheus.yml", "monitoring/dashboard.json",
           "packaging/helm/kvorum/values.yaml")
LINK = re.compile(r"\[([^\]]*)\]\(([\w./-]+)(#[^)]*)?\)")
COMMENT = re.compile(r"^<!--.*?-->\n", re.DOTALL | re.MULTILINE)  # instructions for tests and generators


def installed_path(source: Path) -> Path:
    return source.relative_to(DOCS if source.is_relative_to(DOCS) else ROOT)


def installed_text(page: Path, shipped: set[Path]) -> str:
    def relink(link: re.Match[str]) -> str:
        target = (page.parent / link[2]).resolve()
        if target not in shipped:
            return f"{link[1]} (`{target.relative_to(ROOT)}` in the source code)"
        return f"[{link[1]}]({os.path.relpath(installed_path(target), installed_path(page).parent)}{link[3] or ''})"

    text = COMMENT.sub("\0", page.read_text(encoding="utf-8"))
    return LINK.sub(relink, re.sub("(?<=\n\n)\0+\n|\0", "", text))


def copy_manual(folder: Path) -> None:
    shipped = {path for pattern in SHIPPED for path in ROOT.glob(pattern) if path.is_file()}
    for source in shipped:
        copy = folder / installed_path(source)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if source.suffix == ".md":
            copy.write_text(installed_text(source, shipped), encoding="utf-8")
        else:
            shutil.copy(source, copy)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    copy_manual(Path(sys.argv[1]))
