# SPDX-License-Identifier: MIT
"""A directory that is shared with a guest, and the exchange that keeps his folder equal to it."""

import fcntl
import json
import os
import signal
import socket
import subprocess

from devices import eventually, tree, write

NOTICES = ("HELD-BACK.txt", "SHARED-WITH-GUESTS.txt")
GIT = ["git", "-c", "user.name=ann", "-c", "user.email=ann@example.org"]


def git(where, *args):
    return subprocess.check_output([*GIT, "-C", where, *args], text=True)


def put(top, files):
    """Write files, given as a dictionary of paths and contents."""
    for path, contents in files.items():
        os.makedirs(os.path.dirname(os.path.join(top, path)), exist_ok=True)
        write(os.path.join(top, path), contents)


def files_in(top):
    """Return the contents of the regular files, by path, except for the notices."""
    return {path: what for path, (_, what) in tree(top).items()
            if isinstance(what, bytes) and path not in NOTICES}


def pid_on(device):
    """Return the process of the exchange, which has its directory as the working directory."""
    wanted = os.path.realpath(os.path.join(device.home, "run", "exchange"))
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            if os.readlink(f"/proc/{pid}/cwd") == wanted:
                return int(pid)
        except OSError:
            continue
    return None


class Share:
    """The owner invites a guest to a directory of the folder, and he joins."""

    def __init__(self, owner, guest, directory, *options):
        self.owner, self.guest, self.directory = owner, guest, directory
        said = owner.run("invite", self.ours(), "--guest", "--print", "--for", guest.name, *options)
        guest.run("join", said.split()[-1], guest.dir, "--keep")
        record, = (g for g in owner.status()["guests"] if g["mine"] and g.get("path") == directory)
        self.id, self.folder = record["id"], record["guest_folder"]
        guest.folder_name = guest.json("status")["folders"][0]["name"]
        guest.run("wait", "--pulled")

    def ours(self, *names):
        return self.owner.path(self.directory, *names)

    def theirs(self, *names):
        return self.guest.path(*names)

    def state(self):
        path = os.path.join(self.owner.home, "data", "exchanges", self.id, "state.json")
        with open(path, encoding="utf-8", errors="replace") as f:
            fcntl.flock(f, fcntl.LOCK_SH)
            return json.JSONDecoder().raw_decode(f.read() or "{}")[0]

    def catch_up(self):
        """Wait as a command does until the changes so far have crossed, and return the state."""
        directory = os.open(os.path.join(self.owner.home, "run", "exchange"), os.O_PATH)
        with socket.socket(socket.AF_UNIX) as client:
            eventually(lambda: client.connect_ex(f"/proc/self/fd/{directory}/wake.sock") == 0,
                       what="the exchange to listen")
            os.close(directory)
            client.sendall(self.id.encode())
            assert client.recv(1)
        return self.state()

    def await_pause(self, reason):
        eventually(lambda: self.state().get("pause") == reason)

    def await_equal(self, private=()):
        """Wait until both sides have the same entries, except those below the given paths."""
        def shared(top):
            return {path: what for path, what in tree(top).items()
                    if not any(f"{path}/".startswith(f"{p}/") for p in (*private, *NOTICES))}

        def differences():
            differing = shared(self.ours()).items() ^ shared(self.theirs()).items()
            return sorted((path, oct(mode)) for path, (mode, _) in differing)

        eventually(lambda: differences() == [] or self.state() is None)

    def pid(self):
        return pid_on(self.owner)

    def kill(self):
        def has_killed():
            pid = self.pid()
            return pid and os.kill(pid, signal.SIGKILL) is None

        eventually(has_killed, what="the exchange")
