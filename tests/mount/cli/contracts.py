# SPDX-License-Identifier: MIT
"""Released exit codes, JSON keys, options, metrics and attributes keep working.

tests/lib/contract_scenario.py has the steps, and tests/contracts the previous release's answers.
"""

import os
import re

import pytest

from contract import Observer, json_facts, load_recording
from contract_scenario import ATTRIBUTES, EXEMPT_COMMANDS, Scenario
from devices import PEERFS, SOURCE, read, skip


def find_in_sources(pattern, *paths):
    return {name for path in paths
            for name in re.findall(pattern, read(f"{SOURCE}/{path}").decode())}


def command_of(line, commands):
    """Return the command that a line runs, or None."""
    names = [name for name in commands if f"{line} ".startswith(name + " ")]
    return max(names, key=len, default=None)


@pytest.mark.slow(20)
def answers_match_the_recording(make):
    """Each command is either run or exempt, and each attribute is read."""
    if not os.path.exists(os.path.join(os.path.dirname(PEERFS), "peerfs-s3")):
        skip("peerfs-s3 was not built")
    scenario = Scenario(make, load_recording("0.11.0"))
    scenario.play()
    assert not scenario.recorded.keys() - scenario.seen.keys(), "recorded steps did not run"
    commands = {command["name"] for command in scenario.nas.json("help")["commands"]}
    used = {command_of(line, commands) for line in scenario.command_lines}
    assert commands - used == set(EXEMPT_COMMANDS)
    assert find_in_sources(r"\.It Li user\.peerfs\.(\w+)",
                           "man/peerfs-files.1") == set(ATTRIBUTES)


@pytest.mark.no_mount
def only_additions_are_allowed():
    def compare(answer):
        recorded = json_facts({"ok": True, "list": [{"size": 1}]})
        Observer({": step": recorded}).note("step", json_facts(answer))

    compare({"ok": True, "new": 1, "list": [{"size": 2, "new": 1}]})
    for answer, lost in [({"list": [{"size": 1}]}, "ok:boolean"),
                         ({"ok": 1, "list": [{"size": 1}]}, "ok:boolean"),
                         ({"ok": True, "list": [{"size": 1.0}]}, "size:integer"),
                         ({"ok": True, "list": [], "size": 1}, "size:integer")]:
        with pytest.raises(AssertionError, match=rf"recorded facts:\n(.*\n)*\s*\.\S* {lost}\n"):
            compare(answer)
