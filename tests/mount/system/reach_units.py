# SPDX-License-Identifier: MIT
"""peerfs-reach under a real systemd: it runs in the daemon's unit, and only after a yes.

The machine has only loopback.  A socket of the test is the first node of the DHT.
"""


import contextlib
import os
import select
import shutil
import signal
import socket

import pytest

from devices import PATIENCE, eventually, helper, read, skip
from logins import Login, Service
from machine import User, sh

pytestmark = pytest.mark.machine(systemd=True)


def companions(device):
    """Return the IDs of all peerfs-reach processes of this account."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            if (os.readlink(f"/proc/{pid}/exe").endswith("/peerfs-reach")
                    and f"\nUid:\t{device.uid}\t".encode() in read(f"/proc/{pid}/status")):
                found.append(int(pid))
    return found


def has_query(node, seconds):
    """Return whether a query has arrived, and discard all that have."""
    packets = []
    while select.select([node], [], [], 0 if packets else seconds)[0]:
        packets.append(node.recv(2000))
    assert all(b"1:y1:q" in packet for packet in packets)
    return bool(packets)


@helper
def absent_member(make, device, *role):
    """Let the device join a folder whose other member has turned the DHT on, and then leaves."""
    if not shutil.which("peerfs-reach"):
        skip("peerfs-reach was not built")
    laptop = make("laptop", User)
    laptop.create()
    laptop.run("config", "set", "device.dht_nodes", "127.0.0.1:9")
    laptop.run("config", "set", "device.dht", "yes")
    device.run("join", laptop.invite(*role), *([] if role else [device.dir]), "--at", "127.0.0.1")
    eventually(lambda: device.connected() == 1, what="the session")
    laptop.run("daemon", "stop")
    eventually(lambda: device.connected() == 0, what="the end of the session")


def check_searching(device, node, unit):
    assert has_query(node, PATIENCE)
    status = device.json("status")
    assert status["dht"]["confined"] or not status["sandbox"]["files"]
    assert companions(device)
    for pid in companions(device):
        assert read(f"/proc/{pid}/cgroup").decode().strip().endswith("/" + unit)


def check_silent(device, node):
    assert device.json("status")["dht"]["state"] == "off"
    assert not companions(device) and not has_query(node, 0)


def check_life_cycle(device, unit, shut_down, boot):
    def reboot():
        shut_down()
        eventually(lambda: not companions(device), what="the end of peerfs-reach")
        has_query(node, 0)
        boot()

    with socket.socket(type=socket.SOCK_DGRAM) as node:
        node.bind(("127.0.0.1", 6881))
        device.run("config", "set", "device.dht_nodes", "127.0.0.1:6881")
        reboot()
        check_silent(device, node)

        device.run("config", "set", "device.dht", "yes")
        assert has_query(node, PATIENCE)
        reboot()
        check_searching(device, node, unit)

        daemon, crashed = device.pid(), companions(device)
        for number in signal.SIGSTOP, signal.SIGKILL:
            has_query(node, 0)
            for pid in crashed:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, number)
        check_searching(device, node, unit)
        assert not set(crashed) & set(companions(device)) and device.pid() == daemon

        device.run("config", "set", "device.dht", "no")
        eventually(lambda: not companions(device), what="the end of peerfs-reach")
        reboot()
        check_silent(device, node)
    shut_down()


def check_system_unit(device, unit):
    check_life_cycle(device, unit, lambda: sh("systemctl", "stop", unit),
                     lambda: sh("systemctl", "start", unit))


@pytest.mark.slow(8)
def the_user_unit(make):
    def log_in():
        user.log_in()
        eventually(user.in_unit, what="the unit")

    user = make("user", Login)
    absent_member(make, user)
    user.run("autostart", "on")
    check_life_cycle(user, "peerfs.service", user.log_out, log_in)


@pytest.mark.full
def the_system_unit(make):
    user = make("user", User)
    absent_member(make, user)
    user.run("daemon", "stop")
    sh("systemctl", "start", "peerfs@" + user.name)
    check_system_unit(user, f"peerfs@{user.name}.service")


@pytest.mark.slow(8)
def the_helper_unit(make):
    server = make("server", Service)
    server.run("init", "--name", "server")
    sh("systemctl", "start", "peerfs-helper")
    absent_member(make, server, "--role", "helper")
    check_system_unit(server, "peerfs-helper.service")
