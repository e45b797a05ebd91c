# SPDX-License-Identifier: MIT
"""Run "peerfs doctor" on a device, and apply its fixes."""

import json
import os
import subprocess

from devices import PATIENCE, eventually

FOUND = 4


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


def await_problem(device, key, severity):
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
