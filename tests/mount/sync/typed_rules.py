# SPDX-License-Identifier: MIT
"""An ignore rule as people type it works, or "status" names its line."""

import unicodedata

from adopting import put
from devices import write
from findings import problems_in
from reports import is_ignored


def a_rule_works_or_is_named(make):
    one = make("one")
    one.create()
    for line in "./Payroll/", one.path("Payroll"), "Payroll/ # private":
        write(one.path(".peerfsignore"), f"*.key\n{line}\n".encode())
        assert ".peerfsignore: line 2 " in problems_in(one.json("status"))["ignore_file"]["text"]
    write(one.path(".peerfsignore"), f"{one.dir}-old/\nGeh\u00e4lter/\n".encode())
    assert "ignore_file" not in problems_in(one.json("status"))
    from_a_mac = unicodedata.normalize("NFD", "Geh\u00e4lter/march")
    put(one.dir, {from_a_mac: b"private"})
    assert is_ignored(one, from_a_mac)
