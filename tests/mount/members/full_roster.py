# SPDX-License-Identifier: MIT
"""Addresses outside the roster, and folders whose roster the first release has filled."""

import json
import os
import socket

import pytest

from devices import FULL, eventually, free_port, helper, read, same, skip, write
from released import Released

pytestmark = pytest.mark.devices


def address_of(device, name):
    return next(p for p in device.json("peers")["peers"] if p["name"] == name)["addresses"]


def move(device):
    """Restart a device on another port, and return its new address."""
    address = f"127.0.0.1:{free_port()}"
    device.stop()
    device.run("config", "set", "device.listen", address)
    device.start()
    return address


@helper
def member(make, admin, name, *kind):
    device = make(name, *kind)
    device.run("config", "set", "device.beacons", "no")
    if admin:
        device.join(admin.invite())
    else:
        device.create()
    return device


def addresses_survive_a_restart(make):
    alpha = member(make, None, "alpha")
    beta = member(make, alpha, "beta")
    first = f"127.0.0.1:{beta.port}"
    eventually(lambda: address_of(alpha, "beta") == first, what="the first address")
    address = move(beta)
    eventually(lambda: address_of(alpha, "beta") == address, what="the new address")
    alpha.stop()
    beta.stop()
    move(alpha)
    assert address_of(alpha, "beta") == address
    beta.start()  # only alpha knows where the other is
    write(alpha.path("file"), b"1")
    same(alpha, beta)

    beta.stop()
    alpha.stop()
    cards = os.path.join(alpha.home, "data", "folders", alpha.folder_name, "cards")
    write(cards, read(cards)[:-1])
    alpha.start()
    assert address_of(alpha, "beta") == first


def first_release_learns_a_new_address(make):
    alpha = member(make, None, "alpha")
    old = member(make, alpha, "old", Released)
    address = move(alpha)
    eventually(lambda: address_of(old, "alpha") == address, what="the new address")


def first_release_joins_after_key_links(make):
    alpha = member(make, None, "alpha")
    for k in range(3):
        guest = member(make, alpha, f"guest{k}")
        write(guest.path(f"file{k}"), os.urandom(100000))
        same(alpha, guest)
        alpha.run("revoke", guest.name)
        guest.stop()
    same(alpha, member(make, alpha, "old", Released))


def add_records(admin, count):
    request = {"method": "hold", "parameters": {"path": admin.dir, "what": "copies", "value": 1}}
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(os.path.join(admin.home, "run", "ctl.sock"))
        for _ in range(count // 100):
            control.sendall((json.dumps(request).encode() + b"\0") * 100)
            answers = b""
            while answers.count(b"\0") < 100:
                answer = control.recv(65536)
                assert answer, "the daemon closed the connection"
                answers += answer
            assert b'"error"' not in answers, answers


def split_folder_heals_on_upgrade(make):
    if not FULL:
        skip("takes long; set PEERFS_FULL=1")
    alpha = member(make, None, "alpha", Released)
    lost, away = (member(make, alpha, name, Released) for name in ("lost", "away"))
    alpha.run("pause")
    add_records(alpha, 12200)
    alpha.run("resume")
    write(alpha.path("first"), b"1")
    same(alpha, lost, away)
    away.run("pause")
    away.run("keep", away.dir, "all")
    lost.run("pause")
    for k in range(100):
        lost.run("keep", lost.dir, ("all", "none")[k % 2], code=None)
    assert lost.code != 0, "the roster is not full"
    lost.run("resume")
    write(lost.path("second"), b"2")
    same(alpha, lost)
    alpha.run("revoke", "lost")
    write(alpha.path("from alpha"), b"3")
    write(away.path("from away"), b"4")
    away.run("resume")
    eventually(away.connected, what="a session")
    alpha.upgrade()
    away.upgrade()
    assert len(same(alpha, away)) == 4
    eventually(lambda: not away.status()["needs_upgrade"], what="the feature statements")
    away.run("keep", away.dir, "none")
