# SPDX-License-Identifier: MIT
"""The manual describes the keys, commands and options that the program has."""

import json
import pathlib
import re
import subprocess

import pytest

from devices import PEERFS, SOURCE

pytestmark = pytest.mark.no_mount
PAGE = pathlib.Path(SOURCE, "man/peerfs.conf.5").read_text(encoding="utf-8")
TOP = pathlib.Path(SOURCE)
MANUAL_PAGES = sorted(TOP.glob("man/*.[1-8]"))
GUIDES = [TOP / "NEWS", *sorted(TOP.glob("docs/*.md"))]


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


def test_each_command_and_option_is_described():
    text = "".join(page.read_text("utf-8") for page in MANUAL_PAGES if page.suffix == ".1")
    headings = re.findall(r"(?m)^\.It Cm (.*)", text)
    for command in json.loads(subprocess.check_output([PEERFS, "help", "--json"]))["commands"]:
        name = re.compile(rf"(?:^|\| (?:Cm )?){command['name']}\b")
        assert any(map(name.search, headings)), command["name"]
        for option in command["options"]:
            assert re.search(rf"(?:Fl |[|,] |-)-{option['name']}(?![\w-])", text), option


def test_installed_pages_refer_only_to_installed_pages():
    installed = set(re.findall(r"(?:docs|man)/([\w.-]+)(?=\s)", (
        TOP / "docs/Makefile.inc").read_text() + (TOP / "man/Makefile.inc").read_text()))
    assert {page.name for page in GUIDES[1:] + MANUAL_PAGES} <= installed
    for page in GUIDES + MANUAL_PAGES:
        text = page.read_text("utf-8")
        named = {".".join(found) for pattern in (r"\.Xr (peerfs\S*) (\d)",
                                                 r"\b(peerfs[\w.-]*)\((\d)\)",
                                                 r"\.Pa (\S+)\.(md)\b")
                 for found in re.findall(pattern, text)}
        assert named | set(re.findall(r"\]\(([^#):]+)[#)]", text)) <= installed, page
