"""Draws the results of matrix.py as an SVG image."""

import itertools
import math

COLUMNS = list(itertools.product(("JSON", "base64", "random"), (2000, 50_000, 1_000_000)))
UNIT = ": CPU µs"
LEFT, TOP, WIDTH, HEIGHT = 240, 44, 66, 22
# Colour-blind readers can tell these apart.
BETTER, WORSE = "#4393c3", "#f08030"


def measurement(content: str, size: int) -> str:
    return f"matrix: {content} of {size // 1000} kB"


def text(x: int, y: int, words: str, anchor: str = "middle") -> str:
    return f'<text x="{x}" y="{y}" text-anchor="{anchor}">{words}</text>'


def format_ratio(ratio: float) -> str:
    """Two significant digits, so that a small loss does not look like a tie."""
    return f"{ratio:.{0 if ratio >= 10 else 1 if round(ratio, 2) >= 1 else 2}f}"


def cell(x: int, y: int, ratio: float) -> str:
    colour, opacity = BETTER if ratio >= 1 else WORSE, min(1, abs(math.log(ratio, 8)))
    return (f'<rect x="{x}" y="{y}" width="{WIDTH - 1}" height="{HEIGHT - 1}" fill="{colour}" opacity="{opacity:.2f}"/>'
            + text(x + WIDTH // 2, y + 15, format_ratio(ratio)))


def draw(figures: dict[tuple[str, str], tuple[float, float]]) -> str:
    """`figures` has Kvorum's and etcd's result for each measurement and figure."""
    rows = [figure for name, figure in figures if name == measurement(*COLUMNS[0])]
    parts = [text(LEFT - 8, TOP + row * HEIGHT + 15, figure.removesuffix(UNIT), "end") for row, figure in enumerate(rows)]
    for column, (content, size) in enumerate(COLUMNS):
        x = LEFT + column * WIDTH
        parts += [text(x + WIDTH // 2, 18, content), text(x + WIDTH // 2, 36, f"{size // 1000:,} kB")]
        for row, figure in enumerate(rows):
            ours, theirs = figures[measurement(content, size), figure]
            parts.append(cell(x, TOP + row * HEIGHT, theirs / ours))
    extent = f'width="{LEFT + len(COLUMNS) * WIDTH + 8}" height="{TOP + len(rows) * HEIGHT + 8}"'
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" {extent} font-family="sans-serif" font-size="12">',
                      f'<rect {extent} fill="white"/>', *parts, "</svg>\n"])
