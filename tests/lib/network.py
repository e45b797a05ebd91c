# SPDX-License-Identifier: MIT
"""Machines, switches and routers.

Each machine or router is a network namespace.  The switches are bridges in the caller's namespace.
"""

import itertools
import os
import subprocess

from devices import Device, eventually, write

numbers = itertools.count(1)


def ip(words, *before):
    subprocess.check_call([*before, "ip", *words.split()])


def switch():
    name = f"switch{next(numbers)}"
    ip(f"link add {name} up type bridge")
    return name


def has_six():
    return os.path.exists("/proc/net/if_inet6")


class Host:
    """A network namespace with the interface eth0.  It lasts as long as this object."""

    def __init__(self):
        self.holder = subprocess.Popen(["unshare", "-n", "sh", "-c", "echo; read _"],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.holder.stdout.readline()
        self.cable = self.add_interface("eth0")
        self.ip("link set lo up")

    def add_interface(self, name):
        """Return the name of the cable's other end."""
        cable = f"cable{next(numbers)}"
        ip(f"link add {cable} type veth peer name {name} netns {self.holder.pid}")
        return cable

    def command(self, *args):
        return ["nsenter", f"--net=/proc/{self.holder.pid}/ns/net", *args]

    def call(self, *args):
        return subprocess.check_output(self.command(*args))

    def ip(self, words):
        ip(words, *self.command())

    def plug(self, into, address=None):
        """Connect eth0 to a switch, with only that IPv4 address or else only link-local IPv6."""
        if address:
            self.ip("addr flush dev eth0")
            if has_six():
                self.ip("link set eth0 addrgenmode none")
            self.ip(f"addr add {address}/24 dev eth0")
        ip(f"link set {self.cable} master {into} up")
        self.ip("link set eth0 up")
        eventually(lambda: b"state UP" in self.call("ip", "link", "show", "eth0"),
                   what="a carrier", pause=0.05)

    def unplug(self):
        self.ip("link set eth0 down")


class Machine(Host, Device):
    """A device with all defaults except its name."""

    def __init__(self, top, name):
        Host.__init__(self)
        super(Host, self).__init__(top, name)
        write(os.path.join(self.home, "peerfs.conf"), f"[device]\nname = {name}\n".encode())


class Router(Host):
    """A home router.  It translates addresses, and drops unsolicited packets from outside."""

    RULES = """table ip router {
        chain out { type nat hook postrouting priority srcnat; oifname eth0 masquerade; }
        chain in { type filter hook input priority filter; iifname eth0 drop; }
    }"""

    def __init__(self, address):
        super().__init__()
        self.lan = switch()
        ip(f"link set {self.add_interface('lan')} master {self.lan} up")
        self.ip(f"addr add {address}/24 dev lan")
        self.ip("link set lan up")
        self.call("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
        self.call("nft", self.RULES)


class RandomRouter(Router):
    """A router that gives each connection a random public port, which defeats hole punching."""

    RULES = Router.RULES.replace("masquerade", "masquerade fully-random")


def put_at_home(machine, kind, internet, number):
    """Put a machine on 192.168.NUMBER.0/24, behind a new router at 198.51.100.NUMBER."""
    machine.router = kind(f"192.168.{number}.1")
    machine.router.plug(internet, f"198.51.100.{number}")
    machine.plug(machine.router.lan, f"192.168.{number}.2")
    machine.ip(f"route add default via 192.168.{number}.1")
    return machine
