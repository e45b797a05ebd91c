#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Record benchmark results, and generate the tables of the docs from them.

Benchmarks print lines of the form "name value unit".  bench/tables.toml gives the command of each
benchmark, and defines each figure in terms of those names.  bench/figures.json holds the latest
measurement of each figure, with its command, machine and commit.  A table replaces the text between
the lines "<!-- table NAME -->" and "<!-- end -->" of its page.  The README's headline figures and
the chart repeat rows of those tables.

  record NAME [-- ARG...]   in a build directory: run a benchmark, replace its figures, and render
  render                    rewrite the tables in the pages, and the chart
  check                     fail if a page differs from the data
  list                      list the benchmarks and their commands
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
import tomllib
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, NamedTuple

import chart

TOP = Path(__file__).resolve().parent.parent
TABLES, DATA = Path("bench/tables.toml"), Path("bench/figures.json")
README, CHART = "README.md", "docs/performance.svg"
HEADLINE = "headline"  # the name of the README's table
SECONDS = {"s": 1.0, "ms": 1e-3, "us": 1e-6}
RESULT_LINE = re.compile(r"(?P<name>[^#\s]\S*)\s+(?P<value>-?\d[\d.]*(e[-+]?\d+)?)\s+(?P<unit>\S+)")
MARKED_TABLE = re.compile(r"^(<!-- table (\S+) -->\n).*?^(<!-- end -->)$", re.M | re.S)
ABSENT = "–"


class Error(Exception):
    """A problem that is reported to the user without a traceback."""


class Quantity(NamedTuple):
    value: float
    unit: str


class Run(NamedTuple):
    command: str
    machine: str
    commit: str


Samples = dict[str, list[Quantity]]


@dataclass
class Benchmark:
    command: str  # relative to the top of the sources; BUILD stands for the build directory
    pattern: str = ""  # for a program that prints prose: an expression with one named group
    unit: str = ""  # of that group


@dataclass
class Figure:
    """One row of a table."""

    benchmark: str
    label: str
    cells: dict[str, str]  # column -> expression
    against: str = ""  # what the reference is
    target: str = ""
    headline: bool = False  # the README repeats the row

    @property
    def key(self) -> str:
        return f"{self.benchmark}: {' / '.join(self.cells.values())}"


@dataclass
class Table:
    page: str
    figures: list[Figure]
    heading: str = "Figure"
    columns: tuple[str, ...] = ()  # empty for the usual columns: value, reference and ratio
    chart: bool = False  # the chart shows the ratios of the rows


@dataclass
class Measurement:
    cells: dict[str, Quantity]
    ratio: float | None  # value divided by reference
    run: Run


Data = dict[str, Measurement]


# ---- definitions and data ----

def parse_table(spec: dict[str, Any]) -> Table:
    if "columns" in spec:
        figures = [Figure(spec["benchmark"], f"`{row}`",
                          {column: f"{row}-{column}" for column in spec["columns"]})
                   for row in spec["rows"]]
        return Table(spec["page"], figures, spec["heading"], tuple(spec["columns"]))
    figures = [Figure(row.get("benchmark") or spec["benchmark"], row["label"],
                      {column: row[column] for column in ("value", "reference") if column in row},
                      row.get("against", spec.get("against", "")), row.get("target", ""),
                      row.get("headline", False))
               for row in spec["rows"]]
    return Table(spec["page"], figures, chart=spec.get("chart", False))


def load_definitions(top: Path) -> tuple[dict[str, Benchmark], dict[str, Table]]:
    spec = tomllib.loads((top / TABLES).read_text(encoding="utf-8"))
    benchmarks = {name: Benchmark(**fields) for name, fields in spec["benchmarks"].items()}
    tables = {name: parse_table(fields) for name, fields in spec["tables"].items()}
    keys = set()
    for figure in all_figures(tables):
        if figure.benchmark not in benchmarks:
            raise Error(f"{TABLES}: there is no benchmark {figure.benchmark}")
        if figure.key in keys:
            raise Error(f"{TABLES}: two rows show {figure.key}")
        keys.add(figure.key)
    return benchmarks, tables


def all_figures(tables: dict[str, Table]) -> list[Figure]:
    return [figure for table in tables.values() for figure in table.figures]


def load_data(path: Path) -> Data:
    if not path.exists():
        return {}
    return {key: Measurement({column: Quantity(*cell) for column, cell in m["cells"].items()},
                             m["ratio"], Run(*m["run"]))
            for key, m in json.loads(path.read_text(encoding="utf-8")).items()}


def save_data(path: Path, data: Data) -> None:
    """Write one line for each figure, so that a diff shows which figures changed."""
    lines = [f"{json.dumps(key)}: {json.dumps(asdict(data[key]))}" for key in sorted(data)]
    path.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")


# ---- recording ----

def parse_output(lines: list[str], benchmark: Benchmark) -> Samples:
    """Collect the results by name, with all times in seconds.  Other lines are ignored."""
    samples: Samples = {}
    for line in lines:
        if benchmark.pattern and (match := re.search(benchmark.pattern, line)):
            (name, text), = match.groupdict().items()
            unit = benchmark.unit
        elif match := RESULT_LINE.fullmatch(line.strip()):
            name, text, unit = match["name"], match["value"], match["unit"]
        else:
            continue
        sample = Quantity(float(text) * SECONDS.get(unit, 1), "s" if unit in SECONDS else unit)
        samples.setdefault(name, []).append(sample)
    return samples


def common_unit(quantities: list[Quantity], what: str) -> str:
    units = sorted({quantity.unit for quantity in quantities})
    if len(units) > 1:
        raise Error(f"{what} mixes the units {' and '.join(units)}")
    return units[0]


def evaluate(expression: str, samples: Samples) -> Quantity | None:
    """Compute a sum of terms "NAME" (the median) and "max NAME".  Return None if one is missing."""
    terms = []
    for term in expression.split(" + "):
        name = term.removeprefix("max ")
        if name not in samples:
            return None
        values = [sample.value for sample in samples[name]]
        terms.append(Quantity(statistics.median(values) if name == term else max(values),
                              common_unit(samples[name], name)))
    return Quantity(float(f"{sum(term.value for term in terms):.10g}"),
                    common_unit(terms, expression))


def measure(figure: Figure, samples: Samples, run: Run) -> Measurement | None:
    """Return None unless the run has all cells: a value and its reference come from one run."""
    cells = {}
    for column, expression in figure.cells.items():
        quantity = evaluate(expression, samples)
        if quantity is None:
            return None
        cells[column] = quantity
    if "reference" not in cells or not cells["reference"].value:
        return Measurement(cells, None, run)
    common_unit(list(cells.values()), figure.key)
    return Measurement(cells, float(f"{cells['value'].value / cells['reference'].value:.4g}"), run)


def describe_machine(note: str) -> str:
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text("utf-8"), re.M)
    parts = [f"{os.cpu_count()} CPUs", model[1] if model else platform.machine(),
             f"Linux {platform.release().split('-')[0]}", note, f"load {os.getloadavg()[0]:.1f}"]
    return ", ".join(filter(None, parts))


def describe_commit(top: Path) -> str:
    """Name the commit.  Changes to the data and the docs do not make it dirty."""
    def git(*args: str) -> str:
        return subprocess.run(["git", "-C", top, *args], capture_output=True, text=True,
                              check=True).stdout.strip()

    try:
        changes = git("status", "--porcelain", "-uno", "--", ".", f":!{DATA}", ":!docs",
                      f":!{README}")
        return git("rev-parse", "--short", "HEAD") + ("-dirty" if changes else "")
    except (OSError, subprocess.CalledProcessError):
        return "unknown"


def run_benchmark(top: Path, words: list[str]) -> list[str]:
    """Run a command with the current directory as BUILD.  Show its output and return it."""
    program, *arguments = [re.sub(r"^BUILD\b", lambda _: os.getcwd(), word) for word in words]
    lines = []
    with subprocess.Popen([top / program, *arguments], stdout=subprocess.PIPE, text=True) as child:
        for line in child.stdout or ():
            print(line, end="", flush=True)
            lines.append(line)
    if child.returncode:
        raise Error(f"{words[0]} exited with status {child.returncode}. Nothing was recorded.")
    return lines


def record(top: Path, name: str, arguments: list[str], path: Path, note: str = "") -> None:
    """Run a benchmark, and replace the figures that it measured.  Keep all other figures."""
    benchmarks, tables = load_definitions(top)
    if name not in benchmarks:
        raise Error(f"there is no benchmark {name}. Run: bench/figures.py list")
    words = shlex.split(benchmarks[name].command) + arguments
    run = Run(shlex.join(words), describe_machine(note), describe_commit(top))
    samples = parse_output(run_benchmark(top, words), benchmarks[name])
    figures = [figure for figure in all_figures(tables) if figure.benchmark == name]
    new = {figure.key: m for figure in figures if (m := measure(figure, samples, run))}
    if not new:
        raise Error(f"{words[0]} printed none of the figures of {name}. Nothing was recorded.")
    save_data(path, load_data(path) | new)
    for figure in figures:
        if figure.key not in new:
            print(f"# not measured: {figure.key}")
    print(f"# recorded {len(new)} of {len(figures)} in {path}")


# ---- rendering ----

def format_number(value: float) -> str:
    """Round to three significant digits, but keep all digits before the point."""
    if value == 0:
        return "0"
    text = f"{value:,.{max(0, 2 - math.floor(math.log10(abs(value))))}f}"
    return text.rstrip("0").rstrip(".") if "." in text else text


def format_quantity(quantity: Quantity | None) -> str:
    if quantity is None:
        return ABSENT
    value, unit = quantity
    if unit == "s" and 0 < value < 1:
        value, unit = (value * 1e3, "ms") if value >= 1e-3 else (value * 1e6, "µs")
    if unit == "count":
        return format_number(value)
    return format_number(value) + ("" if unit.startswith("/") else " ") + unit


def format_ratio(measurement: Measurement) -> str:
    ratio, value = measurement.ratio, measurement.cells.get("value")
    if ratio is None:
        return ABSENT
    if not ratio or not value or value.unit != "s":
        return f"{ratio:.2f}" if ratio < 100 else format_number(ratio)
    factor = format_number(float(f"{max(ratio, 1 / ratio):.3g}"))
    return "equal" if factor == "1" else f"{factor}× {'slower' if ratio > 1 else 'faster'}"


def format_cells(table: Table, figure: Figure, measurement: Measurement) -> list[str]:
    cells = measurement.cells
    if table.columns:
        return [format_quantity(cells.get(column)) for column in table.columns]
    reference = figure.against if "reference" in figure.cells else ABSENT
    if "reference" in cells:
        reference += f": {format_quantity(cells['reference'])}"
    return [format_quantity(cells.get("value")), reference, format_ratio(measurement),
            figure.target or ABSENT]


def render_table(table: Table, data: Data) -> str:
    """Return the table in Markdown, followed by the runs from which its rows come."""
    columns = table.columns or ("peerfs", "Reference", "Ratio", "Target")
    rows = [[table.heading, *(map(str.capitalize, columns) if table.columns else columns), "Run"]]
    rows.append(["---"] * len(rows[0]))
    runs: dict[Run, int] = {}
    for figure in table.figures:
        measurement = data[figure.key]
        number = runs.setdefault(measurement.run, len(runs) + 1)
        rows.append([figure.label, *format_cells(table, figure, measurement), str(number)])
    lines = [f"| {' | '.join(row)} |" for row in rows] + [""]
    lines += [f"{number}. `{run.command}` at {run.commit}; {run.machine}"
              for run, number in runs.items()]
    return "\n".join(lines) + "\n"


def render_headline(tables: dict[str, Table], data: Data) -> str:
    """Return the headline rows without their ratios, targets and runs."""
    rows = [["Figure", "peerfs", "Reference"], ["---"] * 3]
    rows += [[figure.label, *format_cells(table, figure, data[figure.key])[:2]]
             for table in tables.values() for figure in table.figures if figure.headline]
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def chart_bar(figure: Figure, measurement: Measurement) -> chart.Bar:
    if not measurement.ratio or not measurement.cells["value"].unit.endswith("/s"):
        raise Error(f"the chart cannot show {figure.key}, which is not a ratio of two rates")
    target = re.fullmatch(r"≥ ([\d.]+)", figure.target)
    return chart.Bar(figure.label.replace("`", ""), figure.against, measurement.ratio,
                     float(target[1]) if target else None)


def render_page(page: str, text: str, rendered: dict[str, str]) -> str:
    """Put the rendered tables, given by name, between their markers."""
    marked, defined = sorted(match[2] for match in MARKED_TABLE.finditer(text)), sorted(rendered)
    if marked != defined:
        raise Error(f"{page} has markers for the tables {marked}, but {TABLES} defines {defined}")
    return MARKED_TABLE.sub(lambda m: f"{m[1]}{rendered[m[2]]}\n{m[3]}", text)


def check_correspondence(figures: list[Figure], data: Data) -> None:
    for figure in figures:
        if figure.key not in data:
            raise Error(f"{DATA} has no figure {figure.key}. "
                        f"Run: bench/figures.py record {figure.benchmark}")
    if unused := sorted(data.keys() - {figure.key for figure in figures}):
        raise Error(f"no table shows the figure {unused[0]}. Remove its line from {DATA}.")


def outdated_pages(top: Path) -> dict[str, str]:
    """Return the new text of each page or chart that differs from the data."""
    tables, data = load_definitions(top)[1], load_data(top / DATA)
    check_correspondence(all_figures(tables), data)
    pages: dict[str, dict[str, str]] = {}
    for name, table in tables.items():
        pages.setdefault(table.page, {})[name] = render_table(table, data)
    if any(figure.headline for figure in all_figures(tables)):
        pages[README] = {HEADLINE: render_headline(tables, data)}
    texts = {page: render_page(page, (top / page).read_text(encoding="utf-8"), rendered)
             for page, rendered in sorted(pages.items())}
    if bars := [chart_bar(figure, data[figure.key])
                for table in tables.values() if table.chart for figure in table.figures]:
        texts[CHART] = chart.draw(bars)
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


def main(argv: list[str]) -> None:
    split = argv.index("--") if "--" in argv else len(argv)
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    recorder = commands.add_parser("record", epilog="Arguments after -- go to the benchmark.")
    recorder.add_argument("name", help="a name that the list command prints")
    recorder.add_argument("--data", type=Path, default=TOP / DATA, metavar="FILE",
                          help="record into this file instead, for a trial run")
    recorder.add_argument("--note", default="", metavar="TEXT",
                          help="add to the description of the machine, such as its file system")
    for name in "render", "check", "list":
        commands.add_parser(name)
    options = parser.parse_args(argv[:split])
    if options.command == "record":
        record(TOP, options.name, argv[split + 1:], options.data, options.note)
        if options.data == TOP / DATA:
            render(TOP)
    elif options.command == "render":
        render(TOP)
    elif options.command == "check":
        check(TOP)
    else:
        for name, benchmark in load_definitions(TOP)[0].items():
            print(f"{name:22}{benchmark.command}")


if __name__ == "__main__":
    try:
        main(sys.argv[1:])
    except (Error, OSError) as error:
        sys.exit(f"figures: {error}")
