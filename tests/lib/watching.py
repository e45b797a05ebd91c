# SPDX-License-Identifier: MIT
"""What the tests of top, log, events and metrics share."""

import contextlib
import json
import subprocess
import tempfile

import control
from devices import PATIENCE, eventually, read, write

HOSTILE = '<b>"x" & \\074 $(id)'  # a device's name


class Follower:
    """A command that keeps printing."""

    def __init__(self, device, *words, environ=None):
        self.output = tempfile.NamedTemporaryFile(dir="/run" if hasattr(device, "uid") else None)
        self.process = subprocess.Popen(device.command(device.program, *words), stdout=self.output,
                                        stderr=subprocess.STDOUT,
                                        env={**device.environ, **(environ or {})})

    def __enter__(self):
        return self

    def __exit__(self, *error):
        if error[0]:
            print(*self.lines(), sep="\n")
        self.process.kill()
        self.process.wait(PATIENCE)
        self.output.close()

    def lines(self):
        return read(self.output.name).decode().split("\n")[:-1]

    def expect(self, text):
        """Wait for a line that contains text, and return it."""
        def found():
            return [line for line in self.lines() if text in line]

        eventually(lambda: found() or self.process.poll() is not None, what=text)
        assert found(), text
        return found()[0]

    def events(self, kind):
        return [e for e in map(json.loads, self.lines()) if e["type"] == kind]

    def wait(self, kind, count=1):
        """Wait for the count-th event of a type, and return it."""
        eventually(lambda: len(self.events(kind)) >= count, what=f"{count} times {kind}")
        return self.events(kind)[count - 1]


def connect(device):
    return control.connect(device.home)


def ask_daemon(device, method, **parameters):
    """Call a control method, and return the parameters of its reply."""
    return control.call(device.home, method, parameters)["parameters"]


def provoke_warning(device):
    """Send the daemon a malformed request, about which it logs one warning."""
    with contextlib.closing(connect(device)) as client:
        client.sendall(b"nonsense\0")
        assert client.recv(1) == b""


def diverge(a, b, names):
    """Pause a, and write different contents under the same names on both devices."""
    a.run("pause")
    for device in a, b:
        for name in names:
            write(device.path(name), device.name.encode())
    eventually(lambda: not a.status()["files_unsealed"] and not b.status()["files_unsealed"],
               what="the versions")


def make_conflicts(a, b, names):
    before = a.status()["conflicts"]
    diverge(a, b, names)
    a.run("resume")
    eventually(lambda: a.status()["conflicts"] == before + len(names), what="the conflicts")
