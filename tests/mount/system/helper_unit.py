# SPDX-License-Identifier: MIT
"""The system unit of a helper, under a real systemd."""

import os

import pytest

from devices import eventually, read, write
from logins import Service
from machine import UNITS, User, sh
from transcript import recipe

pytestmark = pytest.mark.machine(systemd=True)
PORT_443 = recipe("[Service]")


def helper_runs_confined(make):
    laptop, server = make("laptop", User), make("server", Service)
    laptop.create()
    server.run("init", "--name", "server")
    sh("systemctl", "start", "peerfs-helper")
    server.run("join", laptop.invite("--role", "helper"), "--at", "127.0.0.1")
    laptop.shell("head -c 1M /dev/urandom >docs/file")
    laptop.run("wait", "docs", "--helper")

    pid = sh("systemctl", "show", "--value", "-p", "MainPID", "peerfs-helper")
    assert int(pid) == server.pid()
    status = read(f"/proc/{pid}/status").decode()
    assert f"Uid:\t{server.uid}\t" in status and "CapBnd:\t0000000000000000" in status
    top = os.path.join("/proc", pid, "root")
    assert not os.path.exists(top + "/dev/fuse")
    assert not os.path.exists(top + laptop.home)
    assert os.statvfs(top + "/etc").f_flag & os.ST_RDONLY

    for verb in "reload", "restart":
        sh("systemctl", verb, "peerfs-helper")
        eventually(lambda: server.connected() == 1, what="the session")
    assert server.status()["pack_bytes"] >= 1 << 20
    sh("systemctl", "stop", "peerfs-helper")


@pytest.mark.slow(5)
def helper_serves_port_443(make):
    laptop, server = make("laptop", User), make("server", Service)
    server.run("init", "--name", "server", "--listen", "*:27182,*:443")
    server.run("daemon", "start", code=None)
    assert "CAP_NET_BIND_SERVICE" in server.error
    os.makedirs(UNITS + "/peerfs-helper.service.d")
    write(UNITS + "/peerfs-helper.service.d/port.conf", PORT_443.encode())
    sh("systemctl", "daemon-reload")
    for verb in "start", "reload":
        sh("systemctl", verb, "peerfs-helper")
        assert server.json("status")["addresses"] == "127.0.0.1:443,127.0.0.1:27182"
    laptop.run("config", "set", "device.announce", "127.0.0.1:9")
    laptop.create()
    laptop.run("peers", "add", "127.0.0.1:443")
    server.run("join", laptop.invite("--role", "helper"))
    sh("systemctl", "stop", "peerfs-helper")
