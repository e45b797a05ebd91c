# SPDX-License-Identifier: MIT
"""Expect a problem in every output that its row selects, run "peerfs doctor", and apply fixes."""

import collections
import json
import os
import pathlib
import re
import subprocess

from devices import PATIENCE, SOURCE, eventually, read
from watching import Follower
from webpage import Server

FOUND = 4
Row = collections.namedtuple("Row", "severity doctor notify serve")
ROWS = {key: Row(*columns) for key, *columns in re.findall(
    r'^PROBLEM\(\w+,\s+"(\w+)"' + r",\s+(\w+)" * 4,
    read(SOURCE + "/src/config/problems.def").decode(), re.M)}


def examine(device, *options):
    """Return the problems by ID.  Each must have a fix, and the exit status must match them."""
    answer = json.loads(device.run("doctor", "--json", *(options or ("--timeout", str(PATIENCE))),
                                   code=None))
    problems = [p for check in answer["checks"] for p in check["problems"]]
    fails = any(p["severity"] != "note" for p in problems)
    assert (device.code, answer["ok"]) == (FOUND * fails, not fails), answer
    assert all(p["fixes"] for p in problems), answer
    if os.environ.get("PEERFS_VERBOSE"):
        print(device.run("doctor", *options, code=None) + device.error)
    return {p["id"]: p for p in problems}


def failures(device):
    """Return the IDs of the errors and warnings."""
    return {key for key, p in examine(device).items() if p["severity"] != "note"}


def problems_in(status):
    """Return the first problem with each ID, from all folders."""
    folders = status.get("folders", []) + status.get("unopened", [])
    return {p["id"]: p for folder in folders for p in reversed(folder["problems"])}


def reminder_files(device):
    return set(pathlib.Path(device.home, "data").glob("notified-*.json"))


def backdate(path, days):
    """Make the records of a stopped "events --notify" older."""
    records = json.loads(path.read_text())
    for record in records.values():
        for key in record.keys() & {"since_ms", "notified_ms"}:
            record[key] -= int(days * 86_400_000)
    path.write_text(json.dumps(records))


def check_notification(device, key):
    notify, others = ROWS[key].notify, reminder_files(device)
    is_announced = notify in ("NOW", "DAY", "ONCE")
    with Follower(device, "events", "--json", "--notify-with", "true") as stream:
        eventually(lambda: reminder_files(device) - others, what="the first assessment")
        assert notify != "EACH" or stream.wait("watching")["unresolved"]
        path, = reminder_files(device) - others
        assert (f'/{key}"' in path.read_text()) == is_announced, path.read_text()
    if is_announced:
        path.write_text(json.dumps({name: {"since_ms": 1} for name in json.loads(path.read_text())
                                    if notify == "DAY"}))
        with Follower(device, "events", "--json", "--notify-with", "true") as stream:
            eventually(lambda: key in [e["id"] for e in stream.events("problem")], what="the event")
            eventually(lambda: any(name.endswith("/" + key) and "notified_ms" in record
                                   for name, record in json.loads(path.read_text()).items()),
                       what="the notification")
    path.unlink()


def expect_problem(device, key, notifications=True):
    """Wait for a problem in status, check the outputs of its row, and return it.

    The problem must last meanwhile: a notification takes seven seconds.  Checking it needs a
    device with PEERFS_HOME and free space there.
    """
    row, found = ROWS[key], {}

    def is_in_status():
        found.clear()
        found.update(problems_in(device.json("status")))
        return key in found

    eventually(is_in_status, what=f"{key} in status")
    problem = found[key]
    if row.serve == "FAILS":
        device.run("serve", "--check", code=1)
    elif all(ROWS[other].serve == "PASSES" for other in found):
        device.run("serve", "--check")
    sample = f'problem="{key}",severity="{problem["severity"]}"'
    eventually(lambda: sample in device.run("metrics"), what=f"{key} in metrics")
    if row.doctor != "NONE" and (problem["fixes"] or problem["severity"] != "note"):
        checks = json.loads(device.run("doctor", "--json", "--timeout", str(PATIENCE), code=None))
        assert any(p["id"] == key for check in checks["checks"] for p in check["problems"]
                   if check["id"] == row.doctor.lower()), checks
    with Server(device) as page:
        eventually(lambda: key in problems_in(page.call("overview")),
                   what=f"{key} on the page")
    if notifications:
        check_notification(device, key)
    return problem


def await_problem(device, key, severity):
    """Wait for a problem in doctor alone, which has more kinds and may lower a severity."""
    found = {}

    def is_reported():
        found.update(examine(device).get(key, {}))
        return found.get("severity") == severity

    eventually(is_reported, what=f"the {severity} {key}", pause=0.2)
    return found


def apply_fix(device, fix, **placeholders):
    """Run the command of a fix in a shell, as root if the fix says so."""
    command = fix["command"]
    for word, value in placeholders.items():
        command = command.replace(word, value)
    words = ["sh", "-c", command]
    path = os.path.dirname(device.program) + ":" + device.environ["PATH"]
    if "as root" in fix["text"]:
        subprocess.run(words, check=True, timeout=PATIENCE)
    else:
        subprocess.run(device.command(*words), env={**device.environ, "PATH": path}, check=True,
                       timeout=PATIENCE)


def cure(device, key, severity, fixes=slice(0, 1), **placeholders):
    """Expect a problem, apply some of its fixes, and expect it to end.  Return the problem."""
    problem = await_problem(device, key, severity)
    for fix in problem["fixes"][fixes]:
        apply_fix(device, fix, **placeholders)
    eventually(lambda: key not in examine(device), what=f"the end of {key}", pause=0.2)
    return problem
