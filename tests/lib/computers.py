# SPDX-License-Identifier: MIT
"""The computers of the user pages: one machine each, with systemd, on a network of their own."""

import contextlib
import os
import random
import re
import shlex

import machine
from devices import write
from machine import sh
from network import Router, switch
from terminal import Terminal

UID = 41000
HOME = "/home/alice"
ADDRESSES = {"desktop": "192.168.1.10", "laptop": "192.168.1.11", "nas": "192.168.1.12",
             "spare": "192.168.1.14"}
# The team has a public server, and two computers that are each behind a router.
TEAM = {"vps": "198.51.100.10", "north": "192.168.1.2", "south": "192.168.2.2"}
TYPED_COMMAND = re.compile(r"peerfs (create|invite|join|evict|pin|leave|recovery|revoke)\b")
VAULT = "vault"  # the keeper with a bucket; tests/mount/bucket/bucket_guide.py plays it
HOSTS = f"""{ADDRESSES["desktop"]} home.example.org
{TEAM["vps"]} vps.example.org
{ADDRESSES["nas"]} nas"""
# /mnt is on a real disk, because "store move" refuses tmpfs.  A script stands in for logind.
SETUP = f"""
hostname $1
ip link set eth0 addrgenmode none
ip address add $2/24 broadcast + dev eth0
ip link set eth0 up
case $2 in 192.168.*) ip route add default via ${{2%.*}}.1; esac
echo '{HOSTS}' >>/etc/hosts
echo alice:x:{UID}:{UID}::{HOME}:/bin/sh >>/etc/passwd
echo alice:x:{UID}: >>/etc/group
mknod -m 666 /dev/tty c 5 0
cp {machine.UNITS}/default.target {machine.UNITS}/multi-user.target
mount --bind "$3" /mnt
mount -o remount,bind,rw /mnt
chmod 755 /mnt
install -d -o alice -g alice {HOME} /mnt/big /mnt/usb /mnt/backup
mount -t tmpfs tmpfs /mnt/backup
mount -t tmpfs tmpfs /var/tmp
[ ! -d /sys/class/power_supply ] || mount -t tmpfs tmpfs /sys/class/power_supply
mount -t tmpfs tmpfs /var/lib/systemd
install -d -o alice /var/lib/systemd/linger
echo '#!/bin/sh
[ "$2" = enable-linger ] && touch /var/lib/systemd/linger/$3' >/usr/local/bin/loginctl
chmod 755 /usr/local/bin/loginctl
"""


# What peerfs-helper.service needs for its account, its own /tmp and its own /dev.
SERVER_SETUP = """
chmod 700 /home/alice
mount -t tmpfs -o mode=755 tmpfs /var/lib
mount -t tmpfs tmpfs /tmp
mknod /dev/full c 1 7
mknod /dev/ptmx c 5 2
"""


class Computer:
    """A running machine with one user.  All computers have the same disk on /mnt."""

    def __init__(self, name, init, disk, lan="lan"):
        self.root = f"/proc/{init}/root"
        self.enter = ["nsenter", "-t", str(init), "-m", "-n", "-p", "-u", "-i"]
        self.environ = {"HOME": HOME, "PATH": machine.PATH, "LANG": "C.UTF-8", "TZ": "UTC",
                        "XDG_RUNTIME_DIR": f"/run/user/{UID}", "ASAN_OPTIONS": machine.SANITIZERS}
        sh(*f"ip link add {name} type veth peer name eth0 netns {init}".split())
        sh(*f"ip link set {name} master {lan} up".split())
        address = (ADDRESSES | TEAM)[name]
        sh(*self.enter, "sh", "-ec", SETUP, "setup", name, address, disk)
        if name == "vps":
            sh(*self.enter, "sh", "-ec", SERVER_SETUP)
        sh(*self.enter, "systemctl", "start", f"user@{UID}")

    def command(self, *words):
        """Return the command that runs these words as the user, or as "sudo" would."""
        if words[:2] == ("sudo", "-Hu"):
            return [*self.enter, "env", "-C", HOME, "-u", "XDG_RUNTIME_DIR", "runuser", "-u",
                    *words[2:3], "--", *words[3:]]
        if words[0] == "sudo":
            return [*self.enter, *words[1:]]
        return [*self.enter, "setpriv", f"--reuid={UID}", f"--regid={UID}", "--clear-groups",
                "env", "-C", HOME, *words]

    def start(self, line):
        """Start a command line on a terminal."""
        program, *args = shlex.split(line) if line.startswith("sudo ") else ["bash", "-c", line]
        if TYPED_COMMAND.match(line):  # A typed command leads a process group, unlike a script's.
            program, args = "setsid", ["--wait", program, *args]
        return Terminal(self, *args, program=program)

    def add_documents(self):
        """Create the files that alice has before she uses peerfs."""
        noise = random.Random(1).randbytes
        files = {"notes.txt": b"", "photos/beach.jpg": noise(3 << 20),
                 "photos/hills.jpg": noise(5 << 20), "thesis/thesis.pdf": noise(2 << 20)}
        files.update({f"mail/{n:04}.eml": b"%d\n" % n for n in range(1, 1501)})
        for name, contents in files.items():
            path = f"{self.root}{HOME}/Documents/{name}"
            os.makedirs(os.path.dirname(path), exist_ok=True)
            write(path, contents)
        sh(*self.enter, "chown", "-R", "alice:alice", HOME)


@contextlib.contextmanager
def network(disk):
    """Boot all computers, and yield them by name.  The switch is in the caller's namespace."""
    sh(*"ip link add lan up type bridge".split())
    with contextlib.ExitStack() as stack:
        yield {name: Computer(name, stack.enter_context(machine.booted(systemd=True)), disk)
               for name in ADDRESSES}


@contextlib.contextmanager
def rented_server(disk, household):
    """Boot a server for the computers of network(), and yield it.  No broadcast finds it."""
    with machine.booted(systemd=True) as init:
        server = Computer("vps", init, disk)
        sh(*server.enter, *"ip route add 192.168.1.0/24 dev eth0".split())
        for computer in household:
            sh(*computer.enter, *f"ip route add {TEAM['vps']} dev eth0".split())
        yield server


@contextlib.contextmanager
def internet(disk):
    """Boot the team's computers, and yield them by name."""
    public = switch()
    routers = {"north": Router("192.168.1.1"), "south": Router("192.168.2.1")}
    with contextlib.ExitStack() as stack:
        team = {name: Computer(name, stack.enter_context(machine.booted(systemd=True)), disk,
                               routers[name].lan if name in routers else public) for name in TEAM}
        for number, router in enumerate(routers.values(), 1):
            router.plug(public, f"198.51.100.{number}")
        yield team
