# SPDX-License-Identifier: MIT
"""Addresses outside the roster, and folders whose roster the first release has filled."""

import os

import pytest

from devices import eventually, free_port, helper, read, same, write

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
def member(make, admin, name):
    device = make(name)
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
