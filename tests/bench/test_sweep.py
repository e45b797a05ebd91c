#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""bench/sweep has a row for every command and for every route of the page."""

import re
import sys
import unittest
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(TOP / path) for path in ("bench/sweep", "bench/compare", "bench/lib", "tests/lib")]

from scenes import SCENES, UNTIMED  # noqa: E402

TITLES = [scene.title(row) for scene in SCENES for row in scene.rows]
EXCUSED = {name for names in UNTIMED.values() for name in names}


def without_row(names: list[str], prefix: str) -> set[str]:
    return {name for name in names
            if not any(re.search(rf"\b{prefix}{name}\b", title) for title in TITLES)}


class Rows(unittest.TestCase):
    def test_every_command_and_route_has_a_row_or_a_reason(self) -> None:
        source = "".join(path.read_text("utf-8") for path in (TOP / "src/cli").rglob("cmd_*.c"))
        commands = re.findall(r'^\t\t\.name = "(.+)",$', source, re.M)
        source = (TOP / "src/cli/web/web_query.c").read_text("utf-8")
        routes = re.findall(r'^\t\{"(\w+)",', source, re.M)
        self.assertIn("daemon restart", commands)
        self.assertIn("zip", routes)
        self.assertEqual(without_row(commands, "[abc] ") | without_row(routes, "(page|phone) .*"),
                         EXCUSED)

    def test_titles_are_unique(self) -> None:
        self.assertEqual(len(TITLES), len({re.sub(r"\W+", "-", title) for title in TITLES}))


if __name__ == "__main__":
    unittest.main()
