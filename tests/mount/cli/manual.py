# SPDX-License-Identifier: MIT
"""peerfs.conf(5) describes exactly the keys that the program has."""

import pathlib
import re

import pytest

from devices import SOURCE

pytestmark = pytest.mark.no_mount
PAGE = pathlib.Path(SOURCE, "man/peerfs.conf.5").read_text(encoding="utf-8")


def keys_of_the_program():
    """Return {(section, key): when a change applies, in the manual's words}."""
    source = pathlib.Path(SOURCE, "src/config/conf_keys.c").read_text(encoding="utf-8")
    rows = re.findall(r'{\.section = "(\w+)",\s+\.name = "(\w+)",([^}]*)}', source)
    assert len(rows) == source.count(".section =") > 0
    words = {"": "restart", "AT_ONCE": "at once", "AT_MOUNT": "mount",
             "AT_RESTART_AND_MOUNT": "restart, then mount", "AT_START": "stop and start"}
    return {(section, key): words["".join(re.findall(r"\.applies = CONF_(\w+)", rest))]
            for section, key, rest in rows}


def test_the_table_has_each_key_and_says_when_it_applies():
    table = PAGE.split("Sy Applies\n")[1].split("\n.El\n")[0]
    listed, section = {}, None
    for row in table.splitlines():
        heading, keys, _, applies = row.split(" Ta ")
        section = (re.findall(r"\[(\w+)", heading) or [section])[0]
        for key in keys.removeprefix("Ic ").split(" , "):
            listed[section, key] = applies
    assert listed == keys_of_the_program()


def test_each_key_is_described_in_its_section():
    described = set()
    for section, text in re.findall(r"(?ms)^\.Ss \[(\w+)(.*?)(?=^\.Ss \[|^\.Sh )", PAGE):
        for keys in re.findall(r"(?m)^\.It Ic (.*?) No =", text):
            described |= {(section, key) for key in keys.split(" , ")}
    assert described == set(keys_of_the_program())
