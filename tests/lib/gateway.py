# SPDX-License-Identifier: MIT
"""Run Samba and other servers on loopback, in a test's own namespaces."""

import contextlib
import os
import socket
import subprocess

from devices import PATIENCE, eventually, write
from machine import tmpfs

SMBD = "/usr/sbin/smbd"
PLACES = ("private dir", "lock dir", "state directory", "cache directory", "pid directory",
          "ncalrpc dir")


def await_port(port):
    eventually(lambda: not socket.create_connection(("127.0.0.1", port)).close())


@contextlib.contextmanager
def server(port, *command):
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True) as process:
        try:
            await_port(port)
            yield
        finally:
            process.terminate()


class SambaClient:
    """Runs a command of smbclient on the share "team", and returns true if it succeeds."""

    def __init__(self, conf, account):
        self.login = ["-s", conf, "-U", account + "%secret"]
        self.words = ["smbclient", *self.login, "//127.0.0.1/team"]
        self.output = ""

    def __call__(self, command):
        done = subprocess.run([*self.words, "-c", command], stdout=subprocess.PIPE,
                              encoding="utf-8", timeout=PATIENCE, check=False)
        self.output = done.stdout
        print(command, done.stdout)
        return done.returncode == 0

    @contextlib.contextmanager
    def holding(self, name):
        """Keep a file open for writing."""
        with subprocess.Popen(self.words, stdin=subprocess.PIPE, bufsize=0) as process:
            process.stdin.write(f"open {name}\n".encode())
            yield


@contextlib.contextmanager
def running_samba(state, account, shares):
    """Serve these sections of smb.conf to one account, and yield its SambaClient."""
    conf = state + "/smb.conf"
    tmpfs("/var/log")
    os.mkdir("/var/log/samba")
    write(conf, "\n".join(["[global]", "interfaces = 127.0.0.1", "bind interfaces only = yes",
                           "load printers = no", *(f"{place} = {state}" for place in PLACES),
                           shares]).encode())
    subprocess.run(["smbpasswd", "-c", conf, "-sa", account], input=b"secret\nsecret\n", check=True)
    with server(445, SMBD, "--foreground", "--no-process-group", "-s", conf):
        yield SambaClient(conf, account)
