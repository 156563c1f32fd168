#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tests the chart of the headline figures, and that the manual's picture and table agree with its numbers."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from xml.etree import ElementTree

CHART = pathlib.Path(__file__).resolve().with_name("chart")
DOCS = CHART.parents[1] / "docs"


def node_result(start_ms, burst_ms, deletion_ms, pss_kib):
    return {"Ordinary": {"Ready": {"P50": start_ms}}, "Burst50": {"AllReady": burst_ms},
            "Bare": {"Gone": {"P50": deletion_ms}}, "Full": {"All": {"PSS": pss_kib}}}


def figures_of(picture):
    """Returns the title, the two labels and the two widths of each pair of bars."""
    return [(group.find("{*}text[@class='title']").text,
             [label.text for label in group.findall("{*}text[@class='value']")],
             [float(bar.get("width")) for bar in group.findall("{*}rect")])
            for group in ElementTree.parse(picture).findall("{*}g")]


class Chart(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.picture = self.directory / "figures.svg"
        self.write("kubelet.json", node_result(400.4, 6000, 100, 512000))
        self.write("oarsman.json", node_result(20.02, 600, 200, 20480))

    def write(self, name, content):
        (self.directory / name).write_text(json.dumps(content))

    def draw(self, *arguments, error=""):
        result = subprocess.run([CHART, "--out", self.directory, *arguments], capture_output=True, text=True,
                                check=False)
        self.assertEqual(result.returncode, 1 if error else 0, result.stderr)
        self.assertIn(error, result.stderr)

    def test_bars_are_proportional_to_the_results(self):
        self.draw("--cluster", self.directory)
        self.assertEqual(figures_of(self.picture), [
            ("Start a pod, median", ["400 ms", "20 ms"], [500, 25]),
            ("Start 50 pods at once", ["6.0 s", "0.60 s"], [500, 50]),
            ("Delete a pod, median", ["100 ms", "200 ms"], [250, 500]),
            ("Memory with 50 pods", ["500 MiB", "20.0 MiB"], [500, 20]),
        ])

    def test_network_results_replace_the_memory_figure(self):
        self.write("network.json", [
            {"name": "50 pods, 100 Services, 20 policies: memory", "note": "12.00 of 600.00 MiB"},
            {"name": "10000 Services: first rules", "note": "4.00 of 40.00 s"},
        ])
        self.draw("--cluster", self.directory, "--network", self.directory)
        self.assertEqual(figures_of(self.picture)[3:], [
            ("Memory with 50 pods and their network", ["600 MiB", "12.0 MiB"], [500, 10]),
            ("Install the rules of 10,000 Services", ["40.0 s", "4.0 s"], [500, 50]),
        ])

    def test_the_rolling_update_comes_first_and_keeps_the_other_figures(self):
        self.draw("--cluster", self.directory)
        others = figures_of(self.picture)
        for note in "50.00 of 100.00 s", "20.00 of 100.00 s":
            self.write("rollout.json", [{"name": "rolling update: share of the kubelet's time", "note": note}])
            self.draw("--rollout", self.directory)
        self.assertEqual(figures_of(self.picture),
                         [("Update ten Tomcat replicas, one at a time", ["100 s", "20.0 s"], [500, 100]), *others])

    def test_incomplete_results_are_rejected(self):
        self.write("network.json", [{"name": "5 pods, 100 Services, 20 policies: memory", "note": "1.00 of 2.00 MiB"}])
        self.draw("--cluster", self.directory, "--network", self.directory, error="default sizes")
        self.write("oarsman.json", {})
        self.draw("--cluster", self.directory, error="oarsman.json lacks Ordinary.Ready.P50")
        self.write("oarsman.json", node_result(1, 1, 1, 1) | {"Failures": ["full: timed out"]})
        self.draw("--cluster", self.directory, error="full: timed out")
        self.assertFalse(self.picture.exists())

    def test_the_manual_has_the_picture_of_its_numbers(self):
        shutil.copy(DOCS / "pictures/figures.json", self.directory)
        self.draw()
        self.assertEqual(self.picture.read_text(), (DOCS / "pictures/figures.svg").read_text())

    def test_the_manual_has_a_table_row_for_each_figure(self):
        lines = (DOCS / "reference/performance.md").read_text().splitlines()
        figures = figures_of(DOCS / "pictures/figures.svg")
        self.assertTrue(figures)
        for title, (theirs, ours), _ in figures:
            rows = [line for line in lines if line.startswith(f"| {title} |")]
            self.assertEqual(len(rows), 1, title)
            self.assertIn(f"| {theirs} | {ours} |", rows[0])


if __name__ == "__main__":
    unittest.main()
