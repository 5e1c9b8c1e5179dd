"""Draws write latency against the offered rate of the Kubernetes load, as SVG."""

import math
from collections.abc import Mapping

RATES = (150, 500, 1000, 1500, 2000)
SUSTAINED_SHARE = 0.95  # of the offered rate; a server that handles less has no point there
DECADES = range(-1, 4)  # the axis's marks, as powers of ten of a millisecond
WIDTH, HEIGHT, LEFT, RIGHT, TOP, BOTTOM = 720, 360, 70, 600, 40, 305
SERVERS = (("Kvorum", "#0b62a4"), ("etcd", "#c2410c"))

Results = Mapping[tuple[str, str], tuple[float, float]]  # {(measurement, figure): (Kvorum's, etcd's)}


def measurement(rate: int) -> str:
    return f"Kubernetes at {rate:,} writes a second"


def x_of(rate: float) -> float:
    return LEFT + (RIGHT - LEFT) * rate / RATES[-1]


def y_of(milliseconds: float) -> float:
    share = (math.log10(milliseconds) - DECADES[0]) / (DECADES[-1] - DECADES[0])
    return BOTTOM - (BOTTOM - TOP) * min(max(share, 0), 1)


def text(x: float, y: float, content: str, anchor: str = "middle", colour: str = "#333") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" fill="{colour}">{content}</text>'


def axes() -> list[str]:
    parts = [text(LEFT, 22, "Write latency under the Kubernetes load. Rates that a server cannot sustain are left out.", "start"),
             text((LEFT + RIGHT) / 2, HEIGHT - 12, "offered writes per second")]
    for milliseconds in (10**decade for decade in DECADES):
        y = y_of(milliseconds)
        parts += [f'<path d="M{LEFT} {y:.0f}H{RIGHT}" stroke="#ddd"/>', text(LEFT - 8, y + 4, f"{milliseconds:,} ms", "end")]
    return parts + [text(x_of(rate), BOTTOM + 20, f"{rate:,}") for rate in RATES]


def curve(results: Results, server: int, percentile: str) -> list[str]:
    name, colour = SERVERS[server]
    points = [(x_of(rate), y_of(results[measurement(rate), f"{percentile} µs"][server] / 1000)) for rate in RATES
              if results[measurement(rate), "per second"][server] >= SUSTAINED_SHARE * rate]
    if not points:
        return []
    line = " ".join(f"{x:.0f},{y:.0f}" for x, y in points)
    dashes = ' stroke-dasharray="6 4"' if percentile == "p99" else ""
    return [f'<polyline points="{line}" fill="none" stroke="{colour}" stroke-width="2"{dashes}/>',
            *(f'<circle cx="{x:.0f}" cy="{y:.0f}" r="3" fill="{colour}"/>' for x, y in points),
            text(points[-1][0] + 8, points[-1][1] + 4, f"{name} {percentile}", "start", colour)]


def draw(results: Results) -> str:
    curves = [part for server in range(len(SERVERS)) for percentile in ("p50", "p99") for part in curve(results, server, percentile)]
    head = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {HEIGHT}" font-family="sans-serif" font-size="13">'
    return "\n".join([head, f'<rect width="{WIDTH}" height="{HEIGHT}" fill="#fff"/>', *axes(), *curves, "</svg>\n"])
