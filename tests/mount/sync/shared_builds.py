# SPDX-License-Identifier: MIT
"""Directories such as CMake's "build" are shared, also those that 0.10.0 has kept local."""

import os
import shutil

from adopting import put
from devices import eventually, pair, read, write
from reports import is_ignored


def conflicts_offer_the_ignore_line(make):
    a, b = pair(make)
    names = ["app [2]/build/obj/a.o", "app [2]/build/Makefile", "build-rel/log", "src/build",
             "notes"]
    put(a.dir, dict.fromkeys(names, b"first"))
    eventually(lambda: all(read(b.path(name)) == b"first" for name in names))
    a.run("pause")
    for device in a, b:
        put(device.dir, dict.fromkeys(names, device.name.encode()))
    a.run("resume")
    for device in a, b:
        eventually(lambda d=device: len(d.json("conflicts")["conflicts"]) == len(names))

    said = a.run("conflicts").splitlines()
    lines = [said[k + 1].strip() for k, line in enumerate(said) if a.path(".peerfsignore") in line]
    assert sorted(lines) == [r"/app \[2]/build/", "/build-rel/"]
    write(a.path(".peerfsignore"), "\n".join(lines).encode())
    for name in "app [2]/build", "build-rel":
        shutil.rmtree(a.path(name))
    eventually(lambda: not os.path.exists(b.path("build-rel")), what="the removal")
    for device in a, b:
        put(device.dir, {names[1]: device.name.encode()})
        assert is_ignored(device, names[1])
        assert ".peerfsignore" not in device.run("conflicts")
