"""The parsers of network input, as cmake/checked_buffers.txt lists them."""

import pathlib
import re

LIST = pathlib.Path(__file__).resolve().parents[2] / "cmake/checked_buffers.txt"


def files() -> list[str]:
    """Relative to the root of the checkout."""
    rows = re.findall(r"^src:\*/([^{\n]*)(?:\{(.*)\})?(.*)=emit$", LIST.read_text(encoding="utf-8"), re.MULTILINE)
    return [folder + name + suffix for folder, names, suffix in rows for name in names.split(",")]
