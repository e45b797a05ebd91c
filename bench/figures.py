#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measure the published figures, and generate their tables and chart.

Benchmarks print lines of the form "name value unit".  bench/tables.toml gives their commands, and
defines each row by two such names.  bench/figures.json holds the samples, with the version,
commit and machine of each benchmark.  A table replaces the text between the lines
"<!-- table NAME -->" and "<!-- end -->".

  record           in a build directory: run all benchmarks, replace all figures, and render
  record NAME...   the same for some benchmarks; the other figures stay
  trial [NAME...]  run benchmarks with small sizes, print the tables, and change no file
  measure NAME...  run benchmarks, and only save all their samples in the directory of --results
  publish          take the figures from that directory, and render
  render           rewrite the tables and the chart from the samples
  check            fail if a table or the chart differs from the samples
"""

import argparse
import json
import math
import os
import platform
import re
import shlex
import statistics
import subprocess
import sys
import textwrap
import time
import tomllib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

import chart

TOP = Path(__file__).resolve().parent.parent
TABLES, DATA = Path("bench/tables.toml"), Path("bench/figures.json")
README, PAGE, CHART = "README.md", "docs/performance.md", "docs/performance.svg"
RUNS = "bench/runs.md"
OVERLAP = ", ranges overlap"
AGAINST = " --against OLD"
WIDTH = 80
MIN_ROUNDS = 3
TIMEOUT_SECONDS = 600
SECONDS = {"s": 1.0, "ms": 1e-3, "us": 1e-6}
RESULT_LINE = re.compile(r"(?P<name>[^#\s]\S*)\s+(?P<value>\d[\d.]*(e[-+]?\d+)?)\s+(?P<unit>\S+)")
MARKED_TABLE = re.compile(r"^(<!-- table (\S+) -->\n).*?^(<!-- end -->)$", re.M | re.S)


class Error(Exception):
    """A problem that is reported to the user without a traceback."""


class Benchmark(NamedTuple):
    command: str
    trial: str = ""
    rounds: int = MIN_ROUNDS


class Row(NamedTuple):
    benchmark: str
    label: str
    value: str
    reference: str
    against: str
    headline: str = ""
    disk: str = ""
    also: dict[str, str] = {}
    headline_omits: list[str] = []

    def references(self) -> dict[str, str]:
        """Return the names of the references' output lines, by their descriptions."""
        disk = {"plain disk": self.disk} if self.disk else {}
        return disk | {self.against: self.reference} | self.also


class Series(NamedTuple):
    unit: str
    values: list[float]


class Run(NamedTuple):
    command: str
    load: float
    seconds: int
    samples: dict[str, Series]
    version: str
    commit: str
    machine: str


@dataclass
class Data:
    runs: dict[str, Run] = field(default_factory=dict)

    def figures(self, row: Row) -> tuple[Series, dict[str, Series]] | None:
        """Return the samples of a row's value and references, or None if any is missing."""
        samples = self.runs[row.benchmark].samples if row.benchmark in self.runs else {}
        if not {row.value, *row.references().values()} <= samples.keys():
            return None
        return samples[row.value], {text: samples[name] for text, name in row.references().items()}


# ---- definitions and data ----

def load_definitions(top: Path) -> tuple[dict[str, Benchmark], dict[str, list[Row]]]:
    spec = tomllib.loads((top / TABLES).read_text(encoding="utf-8"))
    benchmarks = {name: Benchmark(**fields) for name, fields in spec["benchmarks"].items()}
    tables = {name: [Row(**row) for row in rows] for name, rows in spec["tables"].items()}
    if odd := benchmarks.keys() ^ {row.benchmark for row in all_rows(tables)}:
        raise Error(f"{TABLES}: the benchmark {min(odd)} needs both a command and a row")
    return benchmarks, tables


def all_rows(tables: dict[str, list[Row]]) -> list[Row]:
    return [row for rows in tables.values() for row in rows]


def load_data(top: Path) -> Data:
    return read_data(top / DATA)


def read_data(path: Path) -> Data:
    saved = json.loads(path.read_text(encoding="utf-8"))
    runs = {name: Run(command, load, seconds, {key: Series(*samples[key]) for key in samples},
                      *origin)
            for name, (command, load, seconds, samples, *origin) in saved["runs"].items()}
    return Data(runs)


def write_data(path: Path, data: Data) -> None:
    path.write_text(json.dumps(vars(data), indent=1) + "\n", encoding="utf-8")


# ---- recording ----

def parse_output(lines: list[str]) -> dict[str, Series]:
    """Collect the results by name, with all times in seconds.  Other lines are ignored."""
    samples: dict[str, Series] = {}
    for line in lines:
        if match := RESULT_LINE.fullmatch(line.strip()):
            unit = "s" if match["unit"] in SECONDS else match["unit"]
            series = samples.setdefault(match["name"], Series(unit, []))
            if series.unit != unit:
                raise Error(f"{match['name']} mixes the units {series.unit} and {unit}")
            series.values.append(float(match["value"]) * SECONDS.get(match["unit"], 1))
    return samples


def finished_samples(samples: dict[str, Series], rows: list[Row], rounds: int) -> dict[str, Series]:
    """Return the samples of the rows whose value and references all have enough rounds."""
    finished = {}
    for row in rows:
        names = row.value, *row.references().values()
        if all(name in samples and len(samples[name].values) >= rounds for name in names):
            if len({samples[name].unit for name in names}) > 1:
                raise Error(f"{row.value} and its references have different units")
            finished.update({name: samples[name] for name in names})
    return finished


def describe_machine(note: str) -> str:
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text("utf-8"), re.M)
    makefile = Path("Makefile").read_text("utf-8") if Path("Makefile").exists() else ""
    flags = re.search(r"^CFLAGS = (.+)", makefile, re.M)
    has_lto = re.search(r"^LTO_CFLAGS = \S", makefile, re.M)
    parts = [f"{os.cpu_count()} CPUs", model[1] if model else platform.machine(),
             f"Linux {platform.release().split('-')[0]}", note,
             f"built with `{flags[1]}`" if flags else "",
             "configured with `--enable-lto`" if has_lto else ""]
    return ", ".join(filter(None, parts))


def describe_version(top: Path) -> str:
    text = (top / "configure.ac").read_text(encoding="utf-8")
    if not (match := re.search(r"^AC_INIT\(\[peerfs\], \[(.+?)\]", text, re.M)):
        raise Error("configure.ac names no version")
    return match[1]


def describe_commit(top: Path) -> str:
    """Name the commit.  Changes to the data and the docs do not make it dirty."""
    def git(*args: str) -> str:
        return subprocess.run(["git", "-C", top, *args], capture_output=True, text=True,
                              check=True).stdout.strip()

    try:
        changes = git("status", "--porcelain", "-uno", "--", ".", f":!{DATA}", ":!docs",
                      f":!{README}", f":!{RUNS}")
        return git("rev-parse", "--short", "HEAD") + ("-dirty" if changes else "")
    except (OSError, subprocess.CalledProcessError):
        return "unknown"


def run_benchmark(top: Path, command: str, note: str, timeout: int,
                  against: Path | None = None) -> tuple[Run, int]:
    """Run a command with the current directory as BUILD.  Also return its exit status."""
    words = [os.getcwd() if word == "BUILD" else word for word in shlex.split(command)]
    if against:
        words += ["--against", str(against.resolve())]
        command += AGAINST
    origin = describe_version(top), describe_commit(top), describe_machine(note)
    lines, load, started = [], round(os.getloadavg()[0], 1), time.monotonic()
    with subprocess.Popen(["timeout", "--foreground", "--kill-after=20", str(timeout), *words],
                          cwd=top, stdout=subprocess.PIPE, text=True) as child:
        for line in child.stdout or ():
            print(line, end="", flush=True)
            lines.append(line)
    seconds = round(time.monotonic() - started)
    return Run(command, load, seconds, parse_output(lines), *origin), child.returncode


class Options(NamedTuple):
    note: str = ""
    timeout: int = TIMEOUT_SECONDS
    trial: bool = False
    against: Path | None = None


def run_all(top: Path, names: list[str], options: Options) -> Iterator[tuple[str, Run, int]]:
    """Run the named benchmarks, or all.  Yield the name, result and exit status of each."""
    benchmarks = load_definitions(top)[0]
    if unknown := set(names) - benchmarks.keys():
        raise Error(f"there is no benchmark {min(unknown)}. Choose from: {' '.join(benchmarks)}")
    for name in names or benchmarks:
        command = benchmarks[name].command + (f" {benchmarks[name].trial}" if options.trial else "")
        run, status = run_benchmark(top, command, options.note, options.timeout, options.against)
        print(f"# {name} exited with status {status} after {run.seconds} s", flush=True)
        yield name, run, status


def fail_unfinished(names: list[str]) -> None:
    if names:
        raise Error(f"these benchmarks did not finish: {' '.join(names)}. "
                    "Repeat the command with their names.")


def add_runs(top: Path, runs: Iterable[tuple[str, Run, int]], trial: bool = False) -> None:
    """Replace the figures of some runs.  Save after each, so that a failure keeps finished rows."""
    benchmarks, tables = load_definitions(top)
    data, failed = Data() if trial else load_data(top), []
    for name, run, status in runs:
        rows = [row for row in all_rows(tables) if row.benchmark == name]
        rounds = 1 if trial else benchmarks[name].rounds
        samples = finished_samples(run.samples, rows, rounds)
        if samples:
            data.runs[name] = run._replace(samples=samples)
        if samples and not trial:
            write_data(top / DATA, data)
            render(top)
        if status or not samples or not all(map(data.figures, rows)):
            failed.append(name)
    print(render_table([row for row in all_rows(tables) if data.figures(row)], data))
    fail_unfinished(failed)


def record(top: Path, names: list[str], options: Options = Options()) -> None:
    add_runs(top, run_all(top, names, options), options.trial)


def measure(top: Path, names: list[str], results: Path, options: Options = Options()) -> None:
    """Save each run that succeeds in a file of its own, and change nothing in the sources."""
    results.mkdir(parents=True, exist_ok=True)
    failed = []
    for name, run, status in run_all(top, names, options):
        if status:
            failed.append(name)
        else:
            write_data(results / f"{name}.json", Data({name: run}))
    fail_unfinished(failed)


def publish(top: Path, results: Path) -> None:
    """Record the runs that measure() has saved, or none if one had another command."""
    benchmarks = load_definitions(top)[0]
    runs = {name: run for path in sorted(results.glob("*.json"))
            for name, run in read_data(path).runs.items()}
    if not runs:
        raise Error(f"{results} has no results. Run: bench/figures.py measure --results {results}")
    for name, run in runs.items():
        if name not in benchmarks or run.command.removesuffix(AGAINST) != benchmarks[name].command:
            raise Error(f"{name} was not measured with the command in {TABLES}. Measure it again.")
    add_runs(top, [(name, run, 0) for name, run in runs.items()])


# ---- rendering ----

def format_number(value: float) -> str:
    """Round to three significant digits, but keep all digits before the point."""
    if value == 0:
        return "0"
    text = f"{value:,.{max(0, 2 - math.floor(math.log10(abs(value))))}f}"
    return text.rstrip("0").rstrip(".") if "." in text else text


def format_series(series: Series, with_range: bool = True) -> str:
    """Return the median, and the range in the same unit."""
    median, unit, scale = statistics.median(series.values), series.unit, 1.0
    if unit == "s" and median < 1:
        unit, scale = ("ms", 1e3) if median >= 1e-3 else ("µs", 1e6)
    middle, low, high = (format_number(value * scale)
                         for value in (median, min(series.values), max(series.values)))
    spread = f" ({low}–{high})" if with_range and len(series.values) > 1 else ""
    return f"{middle}{'' if unit.startswith('/') else ' '}{unit}{spread}"


def ratio(ours: Series, theirs: Series) -> float:
    return statistics.median(ours.values) / statistics.median(theirs.values)


def format_ratio(ours: Series, theirs: Series) -> str:
    if not statistics.median(ours.values) or not statistics.median(theirs.values):
        return "–"
    value = ratio(ours, theirs)
    below, above = (("faster", "slower") if ours.unit == "s" else
                    ("slower", "faster") if ours.unit.endswith("/s") else ("less", "more"))
    factor = format_number(float(f"{max(value, 1 / value):.2g}"))
    if factor == "1":
        return "equal"
    overlap = min(ours.values) <= max(theirs.values) and min(theirs.values) <= max(ours.values)
    return f"{factor}× {above if value > 1 else below}" + (OVERLAP if overlap else "")


def text_block(lines: list[str]) -> str:
    return "```text\n" + "".join(line.rstrip() + "\n" for line in lines) + "```\n"


def render_table(rows: list[Row], data: Data) -> str:
    """Return a table for a terminal: each figure's label, and then one line for each contender."""
    entries: list[tuple[str, list[tuple[str, str, str]]]] = []
    for row in rows:
        if not (found := data.figures(row)):
            entries.append((row.label, [("peerfs", "not measured", "")]))
            continue
        ours, others = found
        entries.append((row.label, [("peerfs", format_series(ours), "")] + [
            (name, format_series(theirs), "peerfs: " + format_ratio(ours, theirs))
            for name, theirs in others.items()]))
    results = [result for _, group in entries for result in group]
    names, values = (max((len(result[n]) for result in results), default=0) for n in (0, 1))
    lines = []
    for label, group in entries:
        lines += textwrap.wrap(label.replace("`", ""), WIDTH)
        lines += [f"  {name:{names}}  {value:{values}}  {factor.replace(OVERLAP, '*')}"
                  for name, value, factor in group]
    return text_block(lines) + render_versions(rows, data)


def render_headlines(rows: list[Row], data: Data) -> str:
    """Return a table for a terminal: aligned, with medians only, and one comparison in a line."""
    lines = [["Figure", "peerfs", "Reference", "Ratio"]]
    for row in rows:
        if not (found := data.figures(row)):
            lines.append([row.headline, "not measured", "", ""])
            continue
        ours, others = found
        start = [row.headline, format_series(ours, with_range=False)]
        for name, theirs in others.items():
            if name in row.headline_omits:
                continue
            lines.append([*start, f"{name}: {format_series(theirs, with_range=False)}",
                          format_ratio(ours, theirs).replace(OVERLAP, "*")])
            start = ["", ""]
    widths = [max(map(len, column)) for column in zip(*lines)]
    lines.insert(1, ["-" * width for width in widths])
    table = "".join(f"| {' | '.join(map(str.ljust, line, widths))} |\n" for line in lines)
    legend = "\nFigures are medians."
    if "*" in table:
        legend += " A star means that the ranges overlap."
    return table + legend + (render_versions(rows, data) or "\n")


def render_versions(rows: list[Row], data: Data) -> str:
    versions = dict.fromkeys(data.runs[row.benchmark].version for row in rows if data.figures(row))
    if not versions:
        return ""
    return f"\nMeasured with peerfs {' and '.join(versions)}.\n"


def render_runs(data: Data) -> str:
    blocks = []
    for machine in dict.fromkeys(run.machine for run in data.runs.values()):
        lines = []
        for run in {(run.command, run.commit): run for run in data.runs.values()}.values():
            if run.machine == machine:
                lines += textwrap.wrap(run.command, WIDTH, subsequent_indent="  ",
                                       break_on_hyphens=False)
                lines.append(f"    {run.version} at commit {run.commit}, load {run.load} before, "
                             f"{run.seconds} s")
        blocks.append(f"{machine}:\n\n{text_block(lines)}")
    return "\n".join(blocks) or "Nothing is recorded.\n"


def chart_bars(row: Row, data: Data) -> list[chart.Bar]:
    """Return a row's bars.  The chart has the README's times and rates, with all references."""
    if not row.headline or not (found := data.figures(row)):
        return []
    ours, others = found
    label = row.headline
    if ours.unit.endswith("/s"):
        return [chart.Bar(label, name, ratio(ours, theirs)) for name, theirs in others.items()]
    if ours.unit == "s":
        return [chart.Bar(label, name, ratio(theirs, ours)) for name, theirs in others.items()]
    return []


def render_page(page: str, text: str, rendered: dict[str, str]) -> str:
    """Put the rendered tables, given by name, between their markers."""
    marked, defined = sorted(match[2] for match in MARKED_TABLE.finditer(text)), sorted(rendered)
    if marked != defined:
        raise Error(f"{page} has markers for the tables {marked}, but {TABLES} defines {defined}")
    return MARKED_TABLE.sub(lambda m: f"{m[1]}{rendered[m[2]]}\n{m[3]}", text)


def outdated_pages(top: Path) -> dict[str, str]:
    """Return the new text of each page or chart that differs from the data."""
    tables, data = load_definitions(top)[1], load_data(top)
    rows = all_rows(tables)
    pages = {README: {"headline": render_headlines([row for row in rows if row.headline], data)},
             PAGE: {name: render_table(table, data) for name, table in tables.items()},
             RUNS: {"runs": render_runs(data)}}
    texts = {page: render_page(page, (top / page).read_text(encoding="utf-8"), rendered)
             for page, rendered in pages.items()}
    texts[CHART] = chart.draw([bar for row in rows for bar in chart_bars(row, data)])
    return {page: text for page, text in texts.items()
            if not (top / page).exists() or (top / page).read_text(encoding="utf-8") != text}


def render(top: Path) -> None:
    for page, text in outdated_pages(top).items():
        (top / page).write_text(text, encoding="utf-8")
        print(f"updated {page}")


def check(top: Path) -> None:
    if pages := outdated_pages(top):
        raise Error(f"the figures in {' and '.join(pages)} differ from {DATA}. "
                    "Run: bench/figures.py render")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("command",
                        choices=["record", "trial", "measure", "publish", "render", "check"])
    parser.add_argument("names", nargs="*", default=[], metavar="NAME",
                        help=f"a benchmark of {TABLES}")
    parser.add_argument("--note", default="", metavar="TEXT",
                        help="add to the description of the machine, such as its file system")
    parser.add_argument("--timeout", type=int, default=TIMEOUT_SECONDS, metavar="SECONDS",
                        help="stop a benchmark after this time (default: %(default)s)")
    parser.add_argument("--against", type=Path, metavar="OLD",
                        help="let this build take turns too, in benchmarks that have that option")
    parser.add_argument("--results", type=Path, metavar="DIR",
                        help="where measure and trial save samples, and publish finds them")
    given = parser.parse_intermixed_args()
    if given.command in ("measure", "publish") and not given.results:
        parser.error(f"{given.command} needs --results")
    if given.command in ("record", "render", "check") and given.results:
        parser.error(f"{given.command} does not use --results")
    options = Options(given.note, given.timeout, given.command == "trial", given.against)
    if given.command == "render":
        render(TOP)
    elif given.command == "check":
        check(TOP)
    elif given.command == "publish":
        publish(TOP, given.results)
    elif given.results:
        measure(TOP, given.names, given.results, options)
    else:
        record(TOP, given.names, options)


if __name__ == "__main__":
    try:
        main()
    except (Error, OSError) as error:
        sys.exit(f"figures: {error}")
