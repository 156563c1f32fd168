# SPDX-License-Identifier: Apache-2.0
"""Formats the samples of a run as CSV, and as an SVG with one chart for each measure. Everything here is pure."""

import csv
import io

KEYS = ("seconds", "node", "state")
COLORS = ("#1f6fb5", "#c8501e")
COLUMNS, WIDTH, HEIGHT, GAP, TOP = 4, 290, 100, 40, 60


def as_csv(rows):
    text = io.StringIO()
    writer = csv.DictWriter(text, list(rows[0]), lineterminator="\n")
    writer.writeheader()
    writer.writerows(rows)
    return text.getvalue()


def chart(measure, rows, nodes, duration_s):
    highest = max(row[measure] for row in rows) or 1
    label = f"{highest / 2**20:.1f} MiB" if measure.endswith("_bytes") else f"{highest:g}"

    def position(row):
        return round(WIDTH * row["seconds"] / duration_s, 1), round(HEIGHT * (1 - row[measure] / highest), 1)

    yield f'<text y="-6">{measure.removesuffix("_bytes").replace("_", " ")}</text>'
    yield f'<text x="{WIDTH}" y="-6" text-anchor="end" fill="#777">0 to {label}</text>'
    yield f'<rect width="{WIDTH}" height="{HEIGHT}" fill="#f6f6f6"/>'
    for node, color in zip(nodes, COLORS):
        own = [row for row in rows if row["node"] == node]
        points = " ".join(f"{x},{y}" for x, y in map(position, own))
        yield f'<polyline points="{points}" fill="none" stroke="{color}" stroke-opacity="0.45"/>'
        for x, y in (position(row) for row in own if row["state"] == "rest"):
            yield f'<circle cx="{x}" cy="{y}" r="2.5" fill="{color}"/>'


def as_svg(rows, nodes, title):
    measures = [name for name in rows[0] if name not in KEYS]
    duration_s = max(row["seconds"] for row in rows) or 1
    width, height = COLUMNS * (WIDTH + GAP), TOP + -(-len(measures) // COLUMNS) * (HEIGHT + GAP)
    legend = ", ".join(f'<tspan fill="{color}">{node}</tspan>' for node, color in zip(nodes, COLORS))
    caption = f"{title}. Nodes: {legend}. Time runs from 0 to {duration_s / 60:.1f} minutes. Each dot is a rest."
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" style="font:12px sans-serif">',
             '<rect width="100%" height="100%" fill="white"/>', f'<text x="{GAP // 2}" y="24">{caption}</text>']
    for index, measure in enumerate(measures):
        x, y = GAP // 2 + index % COLUMNS * (WIDTH + GAP), TOP + index // COLUMNS * (HEIGHT + GAP)
        parts += [f'<g transform="translate({x} {y})">', *chart(measure, rows, nodes, duration_s), "</g>"]
    return "\n".join([*parts, "</svg>\n"])
