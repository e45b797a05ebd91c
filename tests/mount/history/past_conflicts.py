# SPDX-License-Identifier: MIT
"""Resolving a conflict leaves the past as it was, and every version can be listed and restored."""

import os
import subprocess

import pytest

from devices import eventually, pair, read, same, tree
from moments import mark, past

pytestmark = pytest.mark.devices
EDIT = "echo $DEVICE > f"
SAVE = "echo $DEVICE > new && mv new f"
CREATE = "rm f && " + EDIT
SIDES = ("mine", "theirs", "both")
# The earlier command, which alpha runs; the later one, which beta runs; the values of --keep.
CONFLICTS = {
    "edit-edit": (EDIT, EDIT, SIDES + ("base",)),
    "save-edit": (SAVE, EDIT, SIDES + ("base",)),
    "edit-save": (EDIT, SAVE, SIDES + ("base",)),
    "save-save": (SAVE, SAVE, SIDES + ("base",)),
    "create-create": (CREATE, CREATE, SIDES),
    "create-edit": (CREATE, EDIT, SIDES),
    "remove-edit": ("rm f", EDIT, SIDES),
    "rename-rename": ("mv f g", "mv f h", ("both",)),
    "mkdir-edit": ("rm f && mkdir f", EDIT, ("both",)),
    "rmdir-create": ("rmdir d", "echo new > d/new", ("both",)),
}
CASES = [(f"{name}-{keep}", first, second, keep)
         for name, (first, second, keeps) in CONFLICTS.items() for keep in keeps]
# A chmod makes a conflict copy a file of its own, and an edit pins a kept file.
PINS = "for f in *; do chmod u+x \"$f\"; done; if [ -f f ]; then echo $DEVICE > f; fi"


def shell(device, commands):
    script = "".join(f"(cd {directory} && {{ {command}; }})\n" for directory, command in commands)
    subprocess.check_call(["sh", "-ec", script], cwd=device.dir,
                          env=dict(os.environ, DEVICE=device.name))


def two_marks(*devices):
    """Return two TIMEs with the same tree, because the kernel caches a tree that was read."""
    return mark(*devices), mark(*devices)


def diverge(a, b):
    """Cause every conflict, and return the moments before, between and after the changes."""
    for case, *_ in CASES:
        os.makedirs(a.path(case, "d"))
    a.run("config", "set", "folder.docs.brake", "no")
    b.run("config", "set", "folder.docs.brake", "no")
    shell(a, [(case, "echo base > f") for case, *_ in CASES])
    moments = [two_marks(a, b)]
    b.run("pause")
    shell(a, [(case, first) for case, first, _, _ in CASES])
    moments.append(two_marks(a))
    shell(b, [(case, second) for case, _, second, _ in CASES])
    mark(b)
    b.run("resume")
    same(a, b)
    eventually(lambda: all(len(d.json("conflicts")["conflicts"]) >= len(CASES) for d in (a, b)),
               what="all conflicts")
    return moments + [two_marks(a, b)]


def contents(top):
    paths = {name: os.path.join(top, name) for name in tree(top)}
    return {(name, read(path) if os.path.isfile(path) else None) for name, path in paths.items()}


def changes(device):
    return {(os.path.relpath(c["path"], device.dir), c["change"], c.get("device"), c["time_ms"])
            for c in device.json("changes")["changes"]}


def resolve_all(a, b):
    for case, _, _, keep in CASES:
        b.run("resolve", b.path(case), "--all", "--keep", keep)
    eventually(lambda: not a.json("conflicts")["conflicts"], what="the end of the conflicts")
    mark(a, b)


def check_past(devices, moments, change):
    before = [(d, again, contents(past(d, when))) for d in devices for when, again in moments]
    listed = [(d, changes(d)) for d in devices]
    change()
    wrong = [(d.name, when, old ^ contents(past(d, when))) for d, when, old in before]
    wrong += [(d.name, "changes", old - changes(d)) for d, old in listed]
    assert not [w for w in wrong if w[2]], "\n".join(str(w) for w in wrong if w[2])


def restorable(device, case, to):
    """Return the contents that restore gives for the versions that are listed for f."""
    found = set()
    for number, version in enumerate(device.json("versions", device.path(case, "f"))["versions"]):
        name, ms = version.get("name", "f"), version["time_ms"]
        target = os.path.join(to, f"{device.name}-{case}-{number}")
        os.mkdir(target)
        device.run("restore", device.path(case, name), "--at", f"@{ms // 1000}.{ms % 1000:03}",
                   "--to", target)
        found.add(read(os.path.join(target, name)))
    return found


def each_way_of_resolving(make):
    a, b = pair(make)
    check_past((a, b), diverge(a, b), lambda: resolve_all(a, b))
    for case, first, second, _ in CASES:
        written = {b"base\n"} | {f"{d.name}\n".encode() for d, command in ((a, first), (b, second))
                                 if "$DEVICE" in command}
        if "mkdir" not in first:
            assert restorable(a, case, os.path.dirname(a.home)) == written, case


def pins_and_later_changes(make):
    a, b = pair(make)

    def change():
        shell(b, [(case, PINS) for case, *_ in CASES])
        mark(a, b)
        b.run("resolve", b.dir, "--all", "--keep", "both")
        shell(b, [(".", "rm -r ./*")])
        mark(a, b)

    check_past((a, b), diverge(a, b), change)
