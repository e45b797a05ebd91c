# SPDX-License-Identifier: MIT
"""Two members that cannot reach each other read each other's files through a third."""

import os

import pytest
from devices import eventually, helper, read, write
from network import Machine, switch


@helper
def chain(make):
    """Return three members.  The first and the last have no route to each other."""
    author, middle, reader = (make("author", Machine), make("middle", Machine),
                              make("reader", Machine))
    lan = switch()
    for number, machine in enumerate((author, middle, reader), 1):
        machine.plug(lan, f"10.0.0.{number}")
    author.ip("route add blackhole 10.0.0.3")
    reader.ip("route add blackhole 10.0.0.1")
    middle.create()
    author.join(middle.invite())
    reader.join(middle.invite())
    return author, middle, reader


def route(device, name):
    peer = next(p for p in device.json("peers")["peers"] if p["name"] == name)
    return peer["route"], peer["through"]


def publish(author, reader, name):
    contents = os.urandom(2_000_000)
    write(author.path(name), contents)
    eventually(lambda: os.path.getsize(reader.path(name)) == len(contents), what="the file")
    return contents


def read_through_a_member(make):
    author, middle, reader = chain(make)
    contents = publish(author, reader, "first")
    assert route(reader, "author") == ("relayed", "middle")
    assert route(reader, "middle") == ("direct", "")
    shown = reader.run("peers")
    assert " reachable through middle; " in shown and ", direct; " in shown
    assert read(reader.path("first")) == contents
    assert middle.about("first")["local"] == 0

    middle.run("config", "set", "folder.docs.relay", "no")
    eventually(lambda: route(reader, "author") == ("none", ""), what="the end of the route")
    contents = publish(author, reader, "second")
    with pytest.raises(OSError):
        read(reader.path("second"))

    middle.run("config", "set", "folder.docs.relay_rate", "20M")
    middle.run("config", "set", "folder.docs.relay", "yes")
    eventually(lambda: route(reader, "author")[0] == "relayed", what="the route")
    assert read(reader.path("second")) == contents
