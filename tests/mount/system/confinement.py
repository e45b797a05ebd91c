# SPDX-License-Identifier: MIT
"""Which Unix sockets the confined daemon can reach.  Each case listens on its own sockets."""

import contextlib
import errno
import os
import re
import socket
import subprocess

import machine
from devices import PATIENCE, PEERFS, skip
from sandbox import LIBC
from shims import imitate
from storage import beside

ABI = LIBC.syscall(444, None, 0, 1)  # landlock_create_ruleset: its version
ABSTRACT_ERROR = errno.EPERM if ABI >= 6 else 0
PATH_ERROR = errno.EACCES if ABI >= 9 else 0


@contextlib.contextmanager
def listening(device, addresses):
    """Listen on the addresses, and have each daemon of the device try them when it starts."""
    if ABI < 6:
        skip("this kernel's Landlock cannot restrict Unix sockets")
    with contextlib.ExitStack() as stack:
        for address in addresses:
            server = stack.enter_context(socket.socket(socket.AF_UNIX))
            server.bind(re.sub("^@", "\0", address))
            server.listen()
        imitate(device, sockets=" ".join(addresses))
        yield


def results(device):
    """Return the errno of the last attempt on each address."""
    return {address: int(error)
            for address, error in re.findall(r"connect (\S+): (\d+)", device.log_text())}


def doctors_text(device):
    checks = device.json("doctor", "--timeout", str(PATIENCE))["checks"]
    return "".join(check["text"] for check in checks if check["id"] == "sandbox")


def only_resolvers_and_own_sockets(make):
    a = make("alpha")
    machine.tmpfs("/run")
    for directory in "/run/systemd/resolve", "/run/avahi-daemon":
        os.makedirs(directory)
    expected = {beside(a, "other") + "/socket": PATH_ERROR, "@other": ABSTRACT_ERROR,
                "/run/systemd/test": PATH_ERROR, "/run/systemd/resolve/test": 0,
                "/run/avahi-daemon/test": 0, a.home + "/data/test": 0}
    with listening(a, expected):
        for action in "start", "restart":
            a.run("daemon", action)
            assert results(a) == expected, results(a)
            assert a.json("status")["sandbox"] == {
                "files": True, "calls": True, "abstract_sockets": True, "path_sockets": ABI >= 9}
        assert ("session bus" in doctors_text(a)) == (ABI < 9)
        a.stop()
        a.run("config", "set", "device.confine", "no")
        a.run("daemon", "start")
        assert results(a) == dict.fromkeys(expected, 0)
        assert doctors_text(a) == "the sandbox is off, because device.confine is no"


def the_service_manager_is_notified(make):
    """Its socket is allowed, but not the directory, where systemd also accepts commands."""
    a = make("alpha")
    directory = beside(a, "manager")
    with listening(a, [directory + "/other"]), open(a.log, "ab") as log:
        for address in directory + "/notify", "@notify":
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
                manager.bind(re.sub("^@", "\0", address))
                manager.settimeout(PATIENCE)
                daemon = subprocess.Popen([PEERFS + "d"], stderr=log,
                                          env=dict(a.environ, NOTIFY_SOCKET=address))
                assert manager.recv(99) == b"READY=1"
                a.run("daemon", "restart")
                assert manager.recv(99) == b"READY=1"
                assert results(a) == {directory + "/other": PATH_ERROR}
                assert ("abstract" in doctors_text(a)) == (address == "@notify")
                a.stop()
                assert daemon.wait(PATIENCE) == 0
