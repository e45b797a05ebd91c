# SPDX-License-Identifier: MIT
"""The network of a run and the devices on it.

One bridge, and for each device a network namespace with one interface on it.  What a device must
not hear is dropped by nftables at its own input, so that each direction is cut by itself.
"""

import os
import signal
import subprocess
import time

from devices import Device, eventually, freeze

NETWORK = "10.77.0."
PORT = 27182
FOLDER = "chaos"
READ_TIMEOUT = 4  # seconds: a workload that waits for what is cut off soon goes on


def run(*words, stdin=None):
    done = subprocess.run(words, input=stdin, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False, timeout=60)
    if done.returncode:
        raise RuntimeError(f"{' '.join(words)}: {done.stdout.strip()}")
    return done.stdout


class Net:
    """The links between devices, which of them are cut, and when they were: history.

    A link counts as open from before it opens until after it is cut, so that nothing ever gets
    through that the history denies.
    """

    def __init__(self, number):
        self.number = number
        self.deaf = set()  # (from, to): what "to" does not hear of "from"
        self.loss = [0] * number  # per cent of what a device is sent
        self.down = set()  # devices whose cable is out
        self.away = set()  # devices that are not running
        self.history = []  # (moment, open directed links)
        self.deaths = []  # (moment, device): daemons that were killed
        os.makedirs("/run/netns", exist_ok=True)
        run("mount", "-t", "tmpfs", "tmpfs", "/run/netns")  # names that are seen here alone
        run("ip", "link", "add", "br0", "type", "bridge")
        run("ip", "link", "set", "br0", "up")
        for k in range(number):
            self.make(k)
        self.note()

    def make(self, k):
        run("ip", "netns", "add", f"n{k}")
        run("ip", "link", "add", f"v{k}", "type", "veth", "peer", "name", "eth0", "netns", f"n{k}")
        run("ip", "link", "set", f"v{k}", "master", "br0", "up")
        run("ip", "-n", f"n{k}", "address", "add", f"{self.address(k)}/24", "dev", "eth0")
        for name in "lo", "eth0":
            run("ip", "-n", f"n{k}", "link", "set", name, "up")

    @staticmethod
    def address(k):
        return f"{NETWORK}{k + 1}"

    @staticmethod
    def inside(k):
        """What a command begins with to run on the network as device k."""
        return ["nsenter", f"--net=/run/netns/n{k}", "--"]

    def apply(self, k):
        """The rules of one device, all at once."""
        rules = ["flush ruleset", "table inet chaos {", "chain heard {",
                 "type filter hook input priority 0;", 'iifname "lo" accept']
        for other in sorted(a for a, b in self.deaf if b == k):
            rules.append(f"ip saddr {self.address(other)} drop")
        if self.loss[k]:
            rules.append(f"numgen random mod 100 < {self.loss[k]} drop")
        run(*self.inside(k), "nft", "-f", "-", stdin="\n".join(rules + ["}", "}"]) + "\n")

    def cut(self, pairs):
        """From now on "to" does not hear "from", for each (from, to)."""
        self.deaf |= set(pairs)
        for k in sorted({b for _, b in pairs}):
            self.apply(k)
        self.note()

    def mend(self, pairs):
        self.deaf -= set(pairs)
        self.note()
        for k in sorted({b for _, b in pairs}):
            self.apply(k)

    def lose(self, k, percent):
        self.loss[k] = percent
        self.apply(k)

    def pull(self, k):
        run("ip", "link", "set", f"v{k}", "down")
        self.down.add(k)
        self.note()

    def plug_in(self, k):
        self.down.discard(k)
        self.note()
        run("ip", "link", "set", f"v{k}", "up")

    def leave(self, k):
        self.away.add(k)
        self.note()

    def come(self, k):
        self.away.discard(k)
        self.note()

    def heal(self):
        self.deaf.clear()
        self.note()
        self.loss = [0] * self.number
        for k in range(self.number):
            self.apply(k)
            if k in self.down:
                self.plug_in(k)

    def note(self):
        gone = self.down | self.away
        links = frozenset((a, b) for a in range(self.number) for b in range(self.number)
                          if a != b and not {a, b} & gone and (a, b) not in self.deaf)
        self.history.append((time.monotonic(), links))


class Node(Device):
    """A device in a network namespace of the net, which records when its daemon runs."""

    folder_name = FOLDER
    failure = OSError  # so that eventually() tries again

    def __init__(self, scratch, net, k):
        self.net, self.k = net, k
        self.daemon = 0  # its process id; 0: it does not run
        super().__init__(scratch, f"n{k}", f"{net.address(k)}:{PORT}")
        self.port = PORT
        self.run("config", "set", f"folder.{FOLDER}.read_timeout", str(READ_TIMEOUT))

    def command(self, *args):
        return [*self.net.inside(self.k), *args]

    def conflicts(self):
        return self.json("conflicts")["conflicts"]

    def running(self):
        self.daemon = self.pid()

    def start(self):
        """The daemon, and the mount where it was; a dead one is taken away by the command."""
        self.net.come(self.k)
        super().start()
        self.running()

    def gone(self):
        self.daemon = 0
        self.net.leave(self.k)

    def kill(self):
        if self.ended(self.daemon):
            raise AssertionError(f"{self.name}'s daemon had ended by itself")
        self.net.deaths.append((time.monotonic(), self.k))
        super().kill(self.daemon)
        self.gone()

    def stop(self):
        """In good order, though programs may have files open."""
        self.run("umount", self.dir, "--lazy")
        self.run("daemon", "stop")
        self.gone()

    def freeze(self):
        """Its links stay open: the kernel takes what others send, and the daemon reads it later."""
        freeze(self.daemon)

    def thaw(self):
        os.kill(self.daemon, signal.SIGCONT)


def fleet(scratch, net):
    """All devices of the network, members of one folder, connected.  Of four or more the last one
    only reads."""
    nodes = [Node(scratch, net, k) for k in range(net.number)]
    nodes[0].create()
    nodes[0].running()
    for node in nodes[1:]:
        role = ["--role", "reader"] if node.k == 3 and net.number > 3 else []
        node.join(nodes[0].invite(*role))
        node.running()
    connected(nodes, 60)
    return nodes


def connected(nodes, seconds):
    for node in nodes:
        eventually(lambda n=node: n.connected() == len(nodes) - 1, seconds,
                   f"{node.name} to be connected to all")
