# SPDX-License-Identifier: MIT
"""A device whose daemon is run as by systemd, with a store of descriptors: sd_notify(3).

The manager is a process of its own, which never looks into the mount: whoever waits there cannot
be killed as long as it holds the mount's descriptor itself.  Left alone, it ends with its daemon.
"""

import fcntl
import os
import select
import signal
import socket
import subprocess
import sys

from devices import PATIENCE, PEERFS, Device, eventually, freeze, thread_states


class Manager:
    """Carries out the methods that a line of its input names, and answers how much it holds."""

    def __init__(self, path, log):
        self.held, self.process, self.log, self.ready = {}, None, log, False
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(path)

    def hear(self):
        text, fds, _, _ = socket.recv_fds(self.socket, 999, 1)
        said = dict(line.split("=") for line in text.decode().split("\n"))
        if "FDSTORE" in said:
            assert said["FDNAME"] not in self.held
            self.held[said["FDNAME"]] = fcntl.fcntl(fds[0], fcntl.F_DUPFD_CLOEXEC, 100)
            os.close(fds[0])
        elif "FDSTOREREMOVE" in said and said["FDNAME"] in self.held:
            os.close(self.held.pop(said["FDNAME"]))
        self.ready |= "READY" in said

    def hear_all(self):
        while select.select([self.socket], [], [], 0)[0]:
            self.hear()

    def launch(self):
        environ = dict(os.environ, NOTIFY_SOCKET=self.socket.getsockname(),
                       LISTEN_FDS=str(len(self.held)), LISTEN_FDNAMES=":".join(self.held))
        actions = [(os.POSIX_SPAWN_DUP2, fd, 3 + k) for k, fd in enumerate(self.held.values())]
        words = ["sh", "-c", 'LISTEN_PID=$$ exec "$0" >>"$1" 2>&1', PEERFS + "d", self.log]
        self.process = os.posix_spawnp("sh", words, environ, file_actions=actions)
        self.ready = False
        while not self.ready:
            self.hear()

    def kill(self):
        """Kill the daemon at a moment when none of its threads is blocked in the kernel.

        Such a thread may wait for a program that waits for the daemon.  The daemon could then not
        exit, and only aborting the mount would help: see peerfsd(8).
        """
        def is_stopped():
            freeze(self.process)
            try:
                if thread_states(self.process) == {"T"}:
                    return True
            except OSError:  # A thread has just ended.
                pass
            os.kill(self.process, signal.SIGCONT)
            return False

        eventually(is_stopped, what="a moment to kill the daemon")
        os.kill(self.process, signal.SIGKILL)
        os.waitpid(self.process, 0)
        self.process = None

    def spoil(self):
        """The ledger becomes one of another format."""
        os.pwrite(self.held[min(self.held)], b"?", 0)

    def serve(self):
        signal.signal(signal.SIGALRM, lambda *_: sys.exit("the manager has waited in vain"))
        try:
            while True:
                signal.alarm(2 * PATIENCE)
                while self.socket in select.select([self.socket, sys.stdin], [], [])[0]:
                    self.hear()
                for order in input().split():
                    getattr(self, order)()
                    self.hear_all()
                print(len(self.held), flush=True)
        except EOFError:
            pass
        finally:
            if self.process:
                os.kill(self.process, signal.SIGKILL)


class Unit(Device):
    """The device."""

    def __init__(self, top, name):
        super().__init__(top, name)
        self.manager = subprocess.Popen(
            [sys.executable, __file__, self.home + "/notify", self.log], env=self.environ,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.order("launch")

    def order(self, *methods):
        """Of the manager, one after the other; how many descriptors it holds then."""
        self.manager.stdin.write(" ".join(methods).encode() + b"\n")
        held = int(self.manager.stdout.readline())
        if "launch" in methods:
            self.run("daemon", "start")  # as peerfs.service does
        return held

    def crash(self):
        self.order("kill", "launch")

    def unmount(self):
        super().unmount()
        self.stop()
        self.manager.stdin.close()
        self.manager.wait(PATIENCE)


if __name__ == "__main__":
    Manager(*sys.argv[1:]).serve()
