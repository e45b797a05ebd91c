# SPDX-License-Identifier: MIT
"""Pairs of peerfs-reach without daemons, for the tests and the benchmark of finding each other."""

import os
import subprocess
import tempfile

from devices import PEERFS, eventually, skip
from internet import Site
from network import Host
from reach_client import ReachClient

BUILD = os.path.dirname(PEERFS)


class Callers:
    """A host behind a router of its own, which runs any number of peerfs-reach from one build."""

    def __init__(self, internet, dht, build=BUILD):
        self.program = os.path.join(build, "peerfs-reach")
        if not os.access(self.program, os.X_OK):
            skip(f"needs {self.program}")
        self.dht, self.site = dht, Site(internet)
        self.host = self.site.admit(Host())
        self.top = tempfile.TemporaryDirectory()
        self.processes = []

    def start(self):
        """Start another program, which remembers no nodes, and return its client."""
        directory, clients = tempfile.mkdtemp(dir=self.top.name), []
        self.processes.append(
            subprocess.Popen(self.host.command(self.program, "--foreground", directory)))

        def connect():
            clients.append(ReachClient(directory, self.dht.first_nodes_setting()))
            return True

        eventually(connect, what="peerfs-reach to listen")
        return clients[0]

    def close(self):
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            process.wait()


class Pair:
    """A NAS and a laptop that share a secret.  Each has the other as its target 1."""

    def __init__(self, home, away, nas_leads):
        self.nas, self.laptop = home.start(), away.start()
        self.secret, self.nas_leads = os.urandom(32), nas_leads

    def wait_at_home(self, other_absent=0):
        """Let the NAS look for the laptop, and for members that never come."""
        self.nas.find(1, self.secret, self.nas_leads)
        for number in range(other_absent):
            self.nas.find(2 + number, os.urandom(32), is_leader=False)

    def call(self):
        self.laptop.find(1, self.secret, not self.nas_leads)

    def is_connected(self):
        return self.nas.states.get(1) == self.laptop.states.get(1) == "connected"
