# SPDX-License-Identifier: MIT
"""A phone's hotspot, and a real NetworkManager on a Host.

NetworkManager has the Host's network, a mount namespace and a system bus of its own.  It changes no
file outside its directory, and makes no connectivity checks.
"""

import glob
import os
import pathlib
import shutil
import socket
import struct
import subprocess
import tempfile
import threading

from devices import eventually, skip
from network import Router
from routers import TOOLS, socket_on

BUS = """<busconfig><listen>unix:path={}/bus</listen><auth>EXTERNAL</auth>
<policy context="default"><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/>
</policy></busconfig>"""
CONFIGURATION = """[main]
plugins=keyfile
dns=none
rc-manager=unmanaged
hostname-mode=none
auth-polkit=false
dhcp=internal
no-auto-default=*
[connectivity]
enabled=false
[keyfile]
path={}/connections
unmanaged-devices=*,except:interface-name:eth0
"""
# A read-only /sys tells NetworkManager not to wait for udev.
PRIVATE = """mount -t tmpfs none /run && mount -t tmpfs none /var/lib &&
mount -t sysfs -o ro none /sys && exec "$@" """


class Hotspot(Router):
    """A router with a DHCP server, which marks its leases as Android does."""

    ADDRESS, LEASED = "192.168.43.1", "192.168.43.2"

    def __init__(self):
        super().__init__(self.ADDRESS)
        self.server = socket_on(self, socket.SOCK_DGRAM)
        self.server.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        self.server.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"lan")
        self.server.bind(("", 67))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        """Answer DHCPDISCOVER with DHCPOFFER, and anything else with DHCPACK (RFC 2131)."""
        own = socket.inet_aton(self.ADDRESS)
        while request := self.server.recv(2048):
            options = {53: b"\2" if request[240:243] == b"\x35\1\1" else b"\5", 54: own, 3: own,
                       1: socket.inet_aton("255.255.255.0"), 51: struct.pack("!I", 3600),
                       43: b"ANDROID_METERED"}
            reply = b"\2" + request[1:16] + socket.inet_aton(self.LEASED) + request[20:240]
            reply += b"".join(bytes([code, len(value)]) + value for code, value in options.items())
            self.server.sendto(reply + b"\xff", ("255.255.255.255", 68))


class NetworkManager:
    """It manages eth0 of a machine, whose peerfs is given the private bus."""

    def __init__(self, machine):
        if not (TOOLS / "usr/sbin/NetworkManager").exists() or not shutil.which("dbus-daemon"):
            skip("needs dbus-daemon and scripts/fetch-nettools")
        self.machine, self.work = machine, pathlib.Path(tempfile.mkdtemp())
        (self.work / "bus.conf").write_text(BUS.format(self.work))
        (self.work / "manager.conf").write_text(CONFIGURATION.format(self.work))
        (self.work / "connections").mkdir()
        self.bus = subprocess.Popen(["dbus-daemon", "--nofork", "--print-address",
                                     f"--config-file={self.work}/bus.conf"], stdout=subprocess.PIPE)
        address = self.bus.stdout.readline().decode().strip()
        machine.environ["DBUS_SYSTEM_BUS_ADDRESS"] = address
        self.environ = dict(os.environ, DBUS_SYSTEM_BUS_ADDRESS=address, LC_ALL="C",
                            LD_LIBRARY_PATH=":".join(glob.glob(f"{TOOLS}/usr/lib/*-linux-*")))
        self.process = None

    def start(self):
        with open(self.work / "log", "ab") as log:
            self.process = subprocess.Popen(self.machine.command(
                "unshare", "--mount", "--uts", "sh", "-c", PRIVATE, "sh",
                TOOLS / "usr/sbin/NetworkManager", "--debug", f"--config={self.work}/manager.conf",
                f"--config-dir={self.work}/none", f"--system-config-dir={self.work}/none"),
                env=self.environ, stdout=log, stderr=log)
        eventually(lambda: self.nmcli("device", check=False).count("connected"),
                   what="NetworkManager")

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def nmcli(self, words, check=True):
        return subprocess.run([TOOLS / "usr/bin/nmcli", *words.split()], env=self.environ,
                              check=check, capture_output=True, text=True).stdout

    def connect(self):
        self.nmcli("connection add type ethernet ifname eth0 con-name phone ipv6.method ignore")
        self.nmcli("connection up phone")

    def set_metered(self, value):
        """Set "yes" or "no" as in the desktop's settings, or "unknown" to let it guess."""
        self.nmcli(f"connection modify phone connection.metered {value}")
