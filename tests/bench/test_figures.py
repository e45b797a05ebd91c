#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The tables in the docs match the recorded figures, and bench/figures.py keeps them so."""

import contextlib
import io
import os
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

TABLES = r"""
[benchmarks]
demo = { command = "bench/demo" }
prose = { command = "bench/demo", pattern = '(?P<rate>\d+) a second', unit = "/s" }

[tables.main]
page = "page.md"
benchmark = "demo"
against = "disk"
rows = [
  { label = "Write", value = "write", reference = "seek + sync", target = "equal" },
  { label = "Peak", value = "max memory" },
  { label = "Rate", benchmark = "prose", value = "rate" },
]

[tables.grid]
page = "page.md"
benchmark = "demo"
heading = "Target"
columns = ["inputs"]
rows = ["wire"]
"""
RATES = """
[tables.rates]
page = "rates.md"
benchmark = "demo"
against = "a & b"
chart = true
rows = [
  { label = "`read`", value = "read", reference = "other", target = "≥ 2", headline = true },
  { label = "Copy", value = "copy", reference = "other" },
]
"""
PAGE = "before\n<!-- table main -->\n<!-- end -->\nbetween\n<!-- table grid -->\n<!-- end -->\n"
OUTPUT = """# a comment
write 1 ms
write 90 ms
write 3e+03 us
seek 500 us
sync 0.001 s
memory 7 MiB
memory 12.34 MiB
memory 8 MiB
wire-inputs 1234567 count
made 25100 a second
"""


class Project(unittest.TestCase):
    def test_the_pages_match_the_data(self):
        figures.check(TOP)

    def test_each_benchmark_exists_and_has_a_figure(self):
        benchmarks, tables = figures.load_definitions(TOP)
        self.assertEqual(set(benchmarks), {f.benchmark for f in figures.all_figures(tables)})
        for benchmark in benchmarks.values():
            program = shlex.split(benchmark.command)[0]
            built = program.startswith("BUILD/")
            path = TOP / (program.removeprefix("BUILD/") + ".c" if built else program)
            self.assertTrue(os.access(path, os.R_OK if built else os.X_OK), path)

    def test_each_fuzz_target_has_a_row_and_a_description(self):
        targets = {f"`{path.stem.removeprefix('fuzz_')}`"
                   for path in (TOP / "tests/fuzz").glob("fuzz_*.c")}
        page = (TOP / "tests/fuzz/README.md").read_text(encoding="utf-8")
        for target in targets:
            self.assertEqual(page.count(f"\n| {target} |"), 1, target)


class Tool(unittest.TestCase):
    """Each case starts with a small tree whose figures are recorded and rendered."""

    def setUp(self):
        self.top = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.page, self.data = self.top / "page.md", self.top / figures.DATA
        (self.top / "bench").mkdir()
        (self.top / figures.TABLES).write_text(TABLES)
        self.page.write_text(PAGE)
        self.record(OUTPUT)
        self.record(OUTPUT, "--prose", name="prose")
        figures.render(self.top)

    def record(self, output, *arguments, name="demo", status=0, path=None):
        program = self.top / "bench/demo"
        program.write_text(f"#!/bin/sh\necho {shlex.quote(output)}\nexit {status}\n")
        program.chmod(0o755)
        figures.record(self.top, name, list(arguments), path or self.data, "ext4")

    def rows(self):
        return [line for line in self.page.read_text(encoding="utf-8").splitlines()
                if line.startswith("| ") and "---" not in line]

    def assert_fails(self, message, function, *args, **kwargs):
        before = self.data.read_bytes(), self.page.read_bytes()
        with self.assertRaisesRegex(figures.Error, message):
            function(*args, **kwargs)
        self.assertEqual((self.data.read_bytes(), self.page.read_bytes()), before)

    def test_tables_show_medians_maxima_sums_and_ratios(self):
        self.assertEqual(self.rows(), [
            "| Figure | peerfs | Reference | Ratio | Target | Run |",
            "| Write | 3 ms | disk: 1.5 ms | 2× slower | equal | 1 |",
            "| Peak | 12.3 MiB | – | – | – | 1 |",
            "| Rate | 25,100/s | – | – | – | 2 |",
            "| Target | Inputs | Run |",
            "| `wire` | 1,234,567 | 1 |"])
        self.assertRegex(self.page.read_text(encoding="utf-8"),
                         r"(?s)^before\n.*\n1\. `bench/demo` at .*, ext4, load .*\nbetween\n")
        figures.check(self.top)

    def test_a_run_replaces_only_the_figures_that_it_measured(self):
        self.record("write 5 us\nseek 10 us\nsync 10 us", "--rounds", "1")
        self.assert_fails("page.md differ", figures.check, self.top)
        figures.render(self.top)
        self.assertEqual(self.rows()[1:3], [
            "| Write | 5 µs | disk: 20 µs | 4× faster | equal | 1 |",
            "| Peak | 12.3 MiB | – | – | – | 2 |"])
        self.assertIn("1. `bench/demo --rounds 1` at", self.page.read_text(encoding="utf-8"))

    def test_a_value_without_its_reference_is_not_recorded(self):
        self.assert_fails("none of the figures", self.record, "write 5 us\nseek 10 us")

    def test_a_failed_run_is_not_recorded(self):
        self.assert_fails("status 3", self.record, "memory 1 MiB", status=3)

    def test_different_units_are_not_compared(self):
        self.assert_fails("mixes the units", self.record, "write 5 MiB\nseek 1 s\nsync 1 s")
        self.assert_fails("mixes the units", self.record, "memory 5 MiB\nmemory 5 KiB")

    def test_a_trial_leaves_the_data_alone(self):
        trial = self.top / "trial.json"
        self.record("memory 1 MiB", path=trial)
        self.assertEqual(list(figures.load_data(trial)), ["demo: max memory"])
        figures.check(self.top)

    def test_an_edited_table_fails_the_check(self):
        self.page.write_bytes(self.page.read_bytes().replace(b"3 ms", b"2 ms"))
        self.assert_fails("page.md differ", figures.check, self.top)

    def add_rates(self):
        (self.top / figures.TABLES).write_text(TABLES + RATES, encoding="utf-8")
        (self.top / "rates.md").write_text("<!-- table rates -->\n<!-- end -->\n")
        (self.top / figures.README).write_text("<!-- table headline -->\n<!-- end -->\n")
        (self.top / figures.CHART).parent.mkdir()
        self.record("read 200 MiB/s\ncopy 50 MiB/s\nother 100 MiB/s")
        figures.render(self.top)

    def test_the_readme_repeats_the_headline_rows(self):
        self.add_rates()
        self.assertEqual((self.top / figures.README).read_text().splitlines()[3:],
                         ["| `read` | 200 MiB/s | a & b: 100 MiB/s |", "", "<!-- end -->"])

    def test_the_chart_shows_ratios_and_targets_on_a_logarithmic_axis(self):
        self.add_rates()
        svg = ElementTree.parse(self.top / figures.CHART).getroot()
        self.assertEqual([text.text for text in svg.findall("{*}text")][2:],
                         ["1/2", "1", "2", "read", "a & b", "2.00", "Copy", "a & b", "0.50"])
        faster, slower = (svg.find(f"*[@class='{name}']") for name in ("faster", "slower"))
        one, width = int(faster.get("x")), int(faster.get("width"))
        self.assertEqual(int(slower.get("x")) + int(slower.get("width")), one)
        self.assertAlmostEqual(int(slower.get("width")), width, delta=1)
        target, = svg.findall("*[@class='target']")
        self.assertEqual(target.get("d").split()[0], f"M{one + width}")

    def test_an_outdated_readme_and_chart_fail_the_check(self):
        self.add_rates()
        self.record("read 300 MiB/s\nother 100 MiB/s")
        self.assert_fails("README.md and .* and docs/performance.svg differ", figures.check,
                          self.top)

    def test_the_chart_refuses_a_ratio_of_times(self):
        self.add_rates()
        self.record("read 3 s\nother 1 s")
        self.assert_fails("not a ratio of two rates", figures.render, self.top)

    def test_a_missing_marker_fails_the_check(self):
        self.page.write_text(PAGE.replace("table grid", "grid"))
        self.assert_fails("has markers", figures.check, self.top)

    def test_rows_and_data_must_correspond(self):
        tables = self.top / figures.TABLES
        tables.write_text(TABLES.replace('["wire"]', '["wire", "store"]'))
        self.assert_fails("has no figure demo: store-inputs", figures.check, self.top)
        tables.write_text(TABLES.replace('["wire"]', "[]"))
        self.assert_fails("no table shows", figures.check, self.top)
        tables.write_text(TABLES.replace('["wire"]', '["wire", "wire"]'))
        self.assert_fails("two rows", figures.check, self.top)


if __name__ == "__main__":
    unittest.main()
