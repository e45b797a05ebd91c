#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The tables in the docs match the recorded figures, and bench/figures.py keeps them so."""

import contextlib
import io
import os
import re
import shlex
import sys
import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

TOP = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(TOP / "bench"))

import figures  # noqa: E402

TABLES = """
[benchmarks]
one = { command = "bench/one" }
two = { command = "bench/two" }

[tables]
main = [
  { benchmark = "one", label = "Write", value = "write", reference = "disk", against = "disk" },
  { benchmark = "one", label = "Peak", value = "many", reference = "few", against = "few" },
  { benchmark = "two", label = "Read", value = "a", reference = "b", against = "&", headline="R" },
]
"""
WRITE = "# a comment\nwrite 1 ms\nwrite 90 ms\nwrite 3e+03 us\n" + "disk 0.0015 s\n" * 3
PEAK = "many 12.34 MiB\nfew 4 MiB\n" * 3
READ = "a 4000 /s\nb 1000 /s\n" * 3
ROWS = ["Write | peerfs 3 ms (1–90) | disk 1.5 ms (1.5–1.5) peerfs: 2× slower*",
        "Peak | peerfs 12.3 MiB (12.3–12.3) | few 4 MiB (4–4) peerfs: 3.1× more",
        "Read | peerfs 4,000/s (4,000–4,000) | & 1,000/s (1,000–1,000) peerfs: 4× faster"]


def markers(*names):
    return "".join(f"<!-- table {name} -->\n<!-- end -->\n" for name in names)


class Project(unittest.TestCase):
    def test_the_pages_match_the_data(self):
        figures.check(TOP)

    def test_the_tables_fit_a_terminal(self):
        tables = re.findall(r"(?s)```text\n(.*?)```", (TOP / figures.PAGE).read_text("utf-8"))
        self.assertLessEqual(max(map(len, "".join(tables).splitlines())), 80)

    def test_each_benchmark_exists(self):
        for file in figures.TABLES, "bench/README.md":
            for program in re.findall(r"\bbench/\S+\.py", (TOP / file).read_text("utf-8")):
                self.assertTrue(os.access(TOP / program, os.X_OK), program)

    def test_each_fuzz_target_has_a_description(self):
        targets = {f"`{path.stem.removeprefix('fuzz_')}`"
                   for path in (TOP / "tests/fuzz").glob("fuzz_*.c")}
        page = (TOP / "tests/fuzz/README.md").read_text(encoding="utf-8")
        for target in targets:
            self.assertEqual(page.count(f"\n| {target} |"), 1, target)


class Tool(unittest.TestCase):
    """Each case starts with a small tree whose figures are recorded."""

    def setUp(self):
        self.top = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.write("configure.ac", "AC_INIT([peerfs], [1.0.0])\n")
        self.write(figures.TABLES, TABLES)
        self.write(figures.DATA, '{"runs": {}}')
        self.write(figures.PAGE, markers("main"))
        self.write(figures.RUNS, markers("runs"))
        self.write(figures.README, markers("headline"))
        self.program("one", WRITE + PEAK)
        self.program("two", READ)
        figures.record(self.top, [])

    def write(self, name, text):
        (self.top / name).parent.mkdir(exist_ok=True)
        (self.top / name).write_text(text, encoding="utf-8")

    def read(self, name):
        return (self.top / name).read_text(encoding="utf-8")

    def program(self, name, output, status=0):
        self.write(f"bench/{name}", f"#!/bin/sh\necho {shlex.quote(output)}\nexit {status}\n")
        (self.top / "bench" / name).chmod(0o755)

    def rows(self, page=figures.PAGE):
        """Return each figure as one string, with bars between its lines."""
        found = re.findall(r"^(?:Write|Peak|Read)\n(?:  .*\n)+", self.read(page), re.M)
        return [" | ".join(" ".join(line.split()) for line in row.splitlines()) for row in found]

    def assert_fails(self, message, function, *args):
        before = self.read(figures.DATA), self.read(figures.PAGE)
        with self.assertRaisesRegex(figures.Error, message):
            function(self.top, *args)
        self.assertEqual((self.read(figures.DATA), self.read(figures.PAGE)), before)

    def test_a_repeated_benchmark_names_its_machine_and_leaves_the_others(self):
        self.program("one", "", status=1)
        self.program("two", "a 6 s\nb 2 s\n" * 3)
        figures.record(self.top, ["two"], figures.Options(note="another machine"))
        self.assertEqual(self.rows(),
                         [*ROWS[:2], "Read | peerfs 6 s (6–6) | & 2 s (2–2) peerfs: 3× slower"])
        self.assertIn("another machine", self.read(figures.RUNS))
        self.assertRegex(self.read(figures.CHART), r"&amp;</text>\n<rect .*slower")

    def test_tables_show_medians_ranges_and_ratios(self):
        self.assertEqual(self.rows(), ROWS)
        self.assertIn("| Figure | peerfs  | Reference  | Ratio     |\n"
                      "| ------ | ------- | ---------- | --------- |\n"
                      "| R      | 4,000/s | &: 1,000/s | 4× faster |\n\n",
                      self.read(figures.README))
        self.assertIn("\nbench/one\n    1.0.0 at commit ", self.read(figures.RUNS))
        figures.check(self.top)

    def test_a_failure_keeps_the_finished_rows_and_no_old_ones(self):
        self.program("one", WRITE + "many 1 MiB\nfew 1 MiB\n" * 2, status=1)
        with self.assertRaisesRegex(figures.Error, r"did not finish: one\."):
            figures.record(self.top, [])
        self.assertEqual(self.rows(), [ROWS[0], "Peak | peerfs not measured", ROWS[2]])
        self.program("one", WRITE + PEAK)
        figures.record(self.top, ["one"])
        self.assertEqual(self.rows(), ROWS)

    def test_each_table_names_its_versions(self):
        self.write("configure.ac", "AC_INIT([peerfs], [1.1.0])\n")
        figures.record(self.top, ["two"])
        self.assertEqual(self.rows(), ROWS)
        self.assertIn("Measured with peerfs 1.0.0 and 1.1.0.", self.read(figures.PAGE))
        self.assertIn("Measured with peerfs 1.1.0.", self.read(figures.README))

    def test_a_plain_disk_is_a_second_reference(self):
        self.write(figures.TABLES, TABLES.replace('"&"', '"&", disk="c"'))
        self.assert_fails("did not finish", figures.record, ["two"])
        self.program("two", "a 2 s\nb 4 s\nc 1 s\n" * 3)
        figures.record(self.top, ["two"])
        self.assertEqual(self.rows()[2], "Read | peerfs 2 s (2–2)"
                                         " | plain disk 1 s (1–1) peerfs: 2× slower"
                                         " | & 4 s (4–4) peerfs: 2× faster")
        self.assertIn("| R      | 2 s    | plain disk: 1 s | 2× slower |\n"
                      "|        |        | &: 4 s          | 2× faster |\n",
                      self.read(figures.README))
        self.assertRegex(self.read(figures.CHART), r"plain disk</text>\n<rect .*slower")

    def test_further_references_follow_the_first(self):
        self.write(figures.TABLES, TABLES.replace('"&"', '"&", also={x="c"}'))
        self.assert_fails("did not finish", figures.record, ["two"])
        self.program("two", "a 2 MiB\nb 4 MiB\nc 1 MiB\n" * 3)
        figures.record(self.top, ["two"])
        self.assertEqual(self.rows()[2], "Read | peerfs 2 MiB (2–2) | & 4 MiB (4–4) peerfs: 2× less"
                                         " | x 1 MiB (1–1) peerfs: 2× more")

    def test_a_value_without_its_reference_is_not_recorded(self):
        self.program("two", "a 1 /s\n" * 3)
        self.assert_fails("did not finish", figures.record, ["two"])

    def test_different_units_are_not_compared(self):
        for output in "a 1 /s\nb 1 s\n" * 3, READ + "a 1 s\n":
            self.program("two", output)
            self.assert_fails("units", figures.record, ["two"])

    def test_a_trial_changes_nothing(self):
        self.program("two", "a 1 /s\nb 1 /s\n")
        figures.record(self.top, [], figures.Options(trial=True))
        self.assertEqual(self.rows(), ROWS)
        figures.check(self.top)

    def test_measured_figures_appear_when_they_are_published(self):
        self.write("bench/two", '#!/bin/sh\nprintf "a $# /s\\nb 1 /s\\nold 7 /s\\n%.0s" 1 2 3\n')
        figures.measure(self.top, ["two"], self.top / "results", figures.Options(against=self.top))
        self.assertEqual(self.rows(), ROWS)
        figures.publish(self.top, self.top / "results")
        self.assertEqual(self.rows(),
                         [*ROWS[:2], "Read | peerfs 2/s (2–2) | & 1/s (1–1) peerfs: 2× faster"])
        self.assertIn("\nbench/two --against OLD\n", self.read(figures.RUNS))
        self.assertNotIn('"old"', self.read(figures.DATA))

    def test_a_trial_or_a_failed_run_is_not_published(self):
        results = self.top / "results"
        self.write(figures.TABLES, TABLES.replace('"bench/two"', '"bench/two", trial = "--small"'))
        self.program("two", READ, status=1)
        self.assert_fails("did not finish", figures.measure, ["two"], results)
        self.assert_fails("no results", figures.publish, results)
        self.program("two", "a 1 /s\nb 1 /s\n" * 3)
        figures.measure(self.top, ["two"], results, figures.Options(trial=True))
        self.assert_fails("not measured with the command", figures.publish, results)

    def test_a_benchmark_can_need_fewer_rounds(self):
        self.program("two", "a 1 /s\nb 1 /s\n")
        self.assert_fails("did not finish", figures.record, ["two"])
        self.write(figures.TABLES, TABLES.replace('"bench/two"', '"bench/two", rounds = 1'))
        figures.record(self.top, ["two"])
        self.assertEqual(self.rows()[2], "Read | peerfs 1/s | & 1/s peerfs: equal")

    def test_the_readme_can_omit_a_reference(self):
        self.write(figures.TABLES, TABLES.replace('"&"', '"&", disk="b", headline_omits=["&"]'))
        figures.render(self.top)
        self.assertIn("| R      | 4,000/s | plain disk: 1,000/s | 4× faster |\n\n",
                      self.read(figures.README))
        self.assertIn("| & 1,000/s", self.rows()[2])

    def test_an_edited_figure_fails_the_check(self):
        for page in figures.README, figures.PAGE, figures.CHART:
            self.write(page, self.read(page).replace("4", "5"))
            self.assert_fails(f"in {page} differ", figures.check)
            figures.render(self.top)

    def test_the_chart_shows_rates_on_a_logarithmic_axis(self):
        svg = ElementTree.parse(self.top / figures.CHART).getroot()
        ticks = {node.text: int(node.get("x")) for node in svg if node.get("class") == "middle"}
        bars = [(node.get("class"), int(node.get("x")), int(node.get("width")))
                for node in svg if node.get("class") in ("faster", "slower")]
        self.assertEqual(bars, [("faster", ticks["1"], ticks["4"] - ticks["1"])])
        self.assertAlmostEqual(ticks["2"], (ticks["1"] + ticks["4"]) / 2, delta=1)

    def test_a_missing_marker_fails_the_check(self):
        self.write(figures.PAGE, markers())
        self.assert_fails("has markers", figures.check)

    def test_an_unknown_benchmark_is_refused(self):
        self.assert_fails("no benchmark three", figures.record, ["three"])
        self.write(figures.TABLES, TABLES.replace('"two"', '"three"'))
        self.assert_fails("three needs both", figures.check)


if __name__ == "__main__":
    unittest.main()
