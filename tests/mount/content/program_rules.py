# SPDX-License-Identifier: MIT
"""All rules by a program's name are in one table, which agrees with the manual."""

import glob
import re

import pytest

from devices import SOURCE, helper, read

pytestmark = pytest.mark.no_mount
TABLE = SOURCE + "/src/fuse/programs.c"
HEADINGS = {"no fetch": "NO_FETCH", "KDE worker": "KDE_WORKER", "display": "DISPLAY_THREAD",
            "scanner": "SCANNER", "late failure": "NO_PROBE", "optional open": "OPTIONAL_PROBE",
            "copier": "COPIER", "shell": "SHELL", "EIO": "NEEDS_EIO", "ctime": "ARRIVAL_CTIME"}
COMPARISONS = (r"str\w*cmp|str\w*str|strc?spn|mem(?:cmp|mem)|fnmatch|regexec|sscanf|bytes_\w+|"
               r"text_\w+|hash_\w+")


@helper
def rows():
    """Return the name, rule and reason of each row."""
    body = re.search(r"table\[\] = \{\n(.*?)\n\};", read(TABLE).decode(), re.S)[1]
    found = re.findall(r'^\t\{"(.+)", PROGRAM_(\w+)\},(?: /\* (.+) \*/)?$', body, re.M)
    assert len(found) == body.count("{")
    return found


@helper
def comparisons_in(code):
    """Return the places where C code compares the name of a process with anything but another."""
    code = re.sub(r"/\*.*?\*/|#include.*?\n", "", code, flags=re.S)
    callers = "|".join({"who", *re.findall(r"struct caller \*?(\w+)", code)})
    name = rf"\b(?:{callers})(?:\.|->)name\b"
    # The last two are words of other subjects too, such as the type of the mount.
    known = "|".join(re.escape(row[0]) for row in rows() if row[0] not in ("peerfs", "cp"))
    patterns = [rf"\b(?:{COMPARISONS})\([^;{{]*{name}", rf"{name}\[", r'\bprograms_\w+\([^;{]*"',
                rf'"(?:[^"\n]*,)?(?:{known})[,"]', r'"/proc/[^"]*/(?:comm|cmdline|exe)"']
    return re.findall("|".join(patterns), code)


def each_row_has_a_reason_and_is_in_the_manual():
    manual = read(SOURCE + "/docs/internals/peerfs-rules.7").decode()
    section = re.search(r"\.Sh RULES BY A PROGRAM'S NAME\n(.*?)\n\.El", manual, re.S)[1]
    items = re.findall(r"^\.It (.+)\n(?:.+\n)*?\.Bd -ragged -compact\n((?:.+\n)+?)\.Ed",
                       section, re.M)
    listed = [(name, HEADINGS[heading]) for heading, names in items
              for name in names.replace(",", " ").split()]
    assert sorted(listed) == sorted(row[:2] for row in rows())
    assert [name for name, _, reason in rows() if not reason] == []


def no_other_file_compares_a_name():
    for sample in ('strcmp(who->name, "zip")', "struct caller c; memcmp(a,\n c.name, 3)",
                   "w->shown.who.name[0] == 'z'", 'programs_hash("zip")', 'x = "a,rsync,b";',
                   'open("/proc/%d/comm")'):
        assert comparisons_in(sample), sample
    paths = set(glob.glob(SOURCE + "/src/fuse/**/*.[ch]", recursive=True))
    paths.remove(TABLE)
    found = {path: comparisons_in(read(path).decode()) for path in paths}
    assert {path: places for path, places in found.items() if places} == {}
