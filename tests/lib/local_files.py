# SPDX-License-Identifier: MIT
"""Set up folders with ignored and personal files, and find out whether a secret has left."""

import os
import subprocess

from adopting import put
from devices import eventually, read, write
from reports import is_ignored

RULES = ".peerfsignore"
SECRET = b"TOKEN=private"


def alone(make, files):
    one = make("one")
    one.create()
    put(one.dir, files)
    return one


def colleagues(make):
    ann, bob = make("ann"), make("bob")
    ann.create()
    bob.join(ann.invite("--for", "bob"))
    eventually(lambda: ann.status()["has_colleagues"], what="the colleague")
    return ann, bob


def shell(device, script):
    identity = "-c user.name=ann -c user.email=ann@example.org"
    subprocess.run(["sh", "-ec", f'git() {{ command git {identity} "$@"; }}; {script}'],
                   cwd=device.dir, check=True)


def stays_here(device, name):
    put(device.dir, {name: SECRET})
    return is_ignored(device, name)


def arrives(device, name, data):
    eventually(lambda: read(device.path(name)) == data, what=f"{name} on {device.name}")


def has_leaked(author, other):
    """Return true if the store of the other device has the secret, in a file or in the history."""
    mark = os.urandom(8)
    write(author.path("last"), mark)
    arrives(other, "last", mark)
    store = other.status()["store"]
    other.stop()  # It writes the index, which has small contents in the clear.
    found = subprocess.run(["grep", "-rqa", SECRET, store], check=False).returncode == 0
    other.start()
    return found


def lose_computer(make, saves):
    """Let Ann save personal files, and lose her computer.  Return Bob's computer, and her paper."""
    ann, bob = make("ann"), make("bob")
    ann.create()
    paper = ann.run("recovery", "--print", "--paper")
    bob.join(ann.invite("--for", "bob"))
    eventually(lambda: ann.status()["has_colleagues"], what="the colleague")
    for name, contents in saves:
        put(ann.dir, {name: contents})
    ann.run("status", code=None)  # It seals the last save.
    write(ann.path("last"), b"last")
    arrives(bob, "last", b"last")
    ann.kill()
    return bob, paper
