# SPDX-License-Identifier: MIT
"""Read tests/exceptions, and mark the known faults in it as strict expected failures."""

import builtins
import functools
import re
from typing import NamedTuple

import pytest

HEADING = re.compile(r"(?:skip|expensive|fault(?: (\w+))?): (\S.*)")


@functools.cache
def compile_name(name):
    return re.compile(".*".join(map(re.escape, name.split("*"))))


class Entry(NamedTuple):
    name: str
    is_fault: bool
    exception: str
    reason: str

    def matches(self, name):
        return compile_name(self.name).fullmatch(name)


def read_entries(path):
    """Return one entry for each name in the file."""
    entries, heading = [], None
    for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        if heading and re.fullmatch(r"\t\S(.*\S)?", line):
            entries.append(Entry(line[1:], heading[0].startswith("fault"), *heading.groups("")))
        elif not (heading := HEADING.fullmatch(line)):
            raise pytest.UsageError(f"{path}:{number}: expected a reason, or a tab and a name")
    return entries


def mark(item, entries):
    """Mark a case if it is a known fault."""
    for entry in entries:
        if not entry.is_fault or not entry.matches("tests/" + item.nodeid):
            continue
        exception = {**vars(builtins), **vars(item.module)}.get(entry.exception)
        if not exception:
            raise pytest.UsageError(f"tests/exceptions: the fault of {item.nodeid} must name an "
                                    "exception that is built in, or defined or imported there")
        item.add_marker(pytest.mark.xfail(reason=entry.reason, raises=exception, strict=True))
        return
