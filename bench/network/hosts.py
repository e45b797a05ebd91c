# SPDX-License-Identifier: MIT
"""Hosts on links of a rate and a delay, and what runs on them: peerfs, and what it is held against.

For use inside the sandbox of scripts/chaos alone, with whose end all ends that is started here.
"""

import contextlib
import ctypes
import itertools
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import threading
import time

import beside
import pair
import sandbox  # of tests/lib, which pair has added to the path
from fleet import Net, run
from pair import wait_for

MIB = 1 << 20
PATIENCE = 3600  # seconds; it only bounds a run
PAYLOAD = 1448 / 1514  # of an Ethernet frame as TBF counts it, what is TCP's load
LIBC = ctypes.CDLL(None, use_errno=True)
SERIAL = itertools.count(1)


def enter(body, where):
    """Runs body(scratch directory) in namespaces of its own, and ends the program."""
    def inside(top):
        try:
            body(pathlib.Path(top))
        except SystemExit as e:
            print(e.code, file=sys.stderr)
            return 1
        return 0

    why = sandbox.INSIDE not in os.environ and sandbox.lacking(["ip", "tc", "nft", "unshare"])
    if why:
        sys.exit(f"nearby: {why}")
    if where:
        os.environ["TMPDIR"] = os.path.abspath(where)
    sandbox.enter(inside, "nearby.")


def timed(job, *arguments):
    begun = time.monotonic()
    job(*arguments)
    return time.monotonic() - begun


def read_all(path, size):
    block = bytearray(MIB)
    with open(path, "rb", buffering=0) as f:
        got = sum(iter(lambda: f.readinto(block), 0))
    if got != size:
        sys.exit(f"{path}: {got} bytes, not {size}")


def stamp(path):
    """What tells one version of a file from the next."""
    try:
        s = os.stat(path)
    except FileNotFoundError:
        return None
    return s.st_size, s.st_mtime_ns


class Host:
    """A network namespace on the bridge; delay is what its link adds to a round trip, in ms."""

    def __init__(self, net, build, delay=0):
        self.k = net.number
        net.number += 1
        net.make(self.k)
        self.address = net.address(self.k)
        if delay:
            self.lengthen(build / "bench/network/delay", delay)

    def lengthen(self, program, delay):
        near, far, bridge = (f"{name}{self.k}" for name in ("near", "far", "stub"))
        if not program.exists():
            sys.exit(f"nearby: no {program}")
        self.relay = subprocess.Popen([program, near, far, str(round(delay * 500))],
                                      stdout=subprocess.PIPE, text=True)
        if self.relay.stdout.readline() != "ready\n":
            sys.exit("nearby: the relay does not begin")
        run("ip", "link", "add", bridge, "up", "type", "bridge")
        for name, master in (f"v{self.k}", bridge), (near, bridge), (far, "br0"):
            run("ip", "link", "set", name, "txqueuelen", "10000", "master", master, "up")

    def limit(self, mbit, queue=20, burst=128 << 10):
        """What it sends, with a queue of so many ms.  A burst of under 64 KiB is more like a wire,
        and dear: the kernel then handles each segment by itself."""
        if mbit:
            run("tc", "-n", f"n{self.k}", "qdisc", "replace", "dev", "eth0", "root", "tbf", "rate",
                f"{mbit}mbit", "burst", str(burst), "latency", f"{queue}ms")

    def traffic(self):
        """Bytes sent and received, as its interface counts them."""
        for line in pathlib.Path("/proc/thread-self/net/dev").read_text().splitlines():
            name, _, numbers = line.partition(":")
            if name.strip() == f"v{self.k}":
                return int(numbers.split()[0]), int(numbers.split()[8])
        sys.exit(f"nearby: no interface v{self.k}")

    @contextlib.contextmanager
    def inside(self):
        """Sockets and processes that this thread makes meanwhile are the host's."""
        def move(to):
            if LIBC.setns(to.fileno(), 0):
                raise OSError(ctypes.get_errno(), "setns")

        with open("/proc/thread-self/ns/net", "rb") as home, \
                open(f"/run/netns/n{self.k}", "rb") as there:
            move(there)
            try:
                yield
            finally:
                move(home)

    def run(self, *words):
        with self.inside():
            subprocess.run([str(w) for w in words], check=True, stdout=subprocess.DEVNULL)

    def serve(self, port, *words):
        """Starts a server, and waits until it listens."""
        with self.inside():
            server = subprocess.Popen([str(w) for w in words], stdin=subprocess.DEVNULL)

            def listens():
                if server.poll() is not None:
                    sys.exit(f"nearby: {words[0]} ended")
                with socket.socket() as s:
                    return not s.connect_ex((self.address, port))

            wait_for(words[0], listens, pause=0.02)


class Device(pair.Device):
    """A peerfs device on a host.  Its port is its own: none is taken for one that was there."""

    def __init__(self, build, top, host):
        self.host, port = host, 20000 + next(SERIAL)
        super().__init__(build, top, f"d{port}", f"{host.address}:{port}")
        self.port = port

    def run(self, *words, **options):
        with self.host.inside():
            return super().run(*map(str, words), **options)

    def status(self, *path):
        return json.loads(self.cli("status", *path, "--json"))

    def folder(self):
        return self.status()["folders"][0]

    def served(self):
        return sum(p["served_bytes"] for p in json.loads(self.cli("peers", "--json"))["peers"]
                   if not p["self"])

    def fetching(self, name):
        """The command that brings all of it here, begun."""
        return subprocess.Popen([self.build / "peerfs", "fetch", self.mount / name], env=self.env,
                                stdout=subprocess.DEVNULL)

    def fetch(self, name):
        if self.fetching(name).wait():
            sys.exit(f"nearby: peerfs fetch on {self.name} failed")

    def read(self, name):
        read_all(self.mount / name, (self.mount / name).stat().st_size)


class Folder:
    """A peerfs folder.  A reader is cold because it is new: it joins, reads, and is thrown away."""

    def __init__(self, build, top, host):
        self.build, self.top = build, top
        self.source = Device(build, top, host)
        self.source.create()
        self.running = [self.source]

    def join(self, host):
        device = Device(self.build, self.top, host)
        device.join(self.source.invite())
        self.running.append(device)
        return device

    def rest(self):
        """Until all that run are connected to each other, and know of all files."""
        def quiet():
            states = [device.folder() for device in self.running]
            return all(s["connected"] == len(states) - 1 and s["files"] == states[0]["files"] and
                       not (s["behind"] or s["files_unsealed"] or s["records_held"] or
                            s["bundles_waiting"]) for s in states)

        wait_for("peerfs at rest", quiet, PATIENCE, 0.1)

    def only(self, devices):
        """These run, and no others."""
        for device in self.running:
            if device not in devices:
                device.stop()
        for device in devices:
            if device not in self.running:
                device.cli("mount", "bench", device.mount)
        self.running = list(devices)

    @contextlib.contextmanager
    def readers(self, *hosts):
        before = list(self.running)
        made = [self.join(host) for host in hosts]
        self.rest()
        os.sync()  # nobody pays for what was written before its turn
        yield made
        self.only(before)
        for device in made:
            shutil.rmtree(device.home)


class Tcp:
    """What a link can do at all: a server that sends as many bytes as it is asked for."""

    def __init__(self, server, client):
        self.client = client
        with server.inside():
            self.listener = socket.create_server((server.address, 0))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            threading.Thread(target=self.answer, args=self.listener.accept()[:1],
                             daemon=True).start()

    @staticmethod
    def answer(s):
        block = memoryview(bytes(MIB))
        with s, contextlib.suppress(ConnectionError):
            s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while asked := s.recv(8, socket.MSG_WAITALL):
                for left in range(int.from_bytes(asked, "big"), 0, -MIB):
                    s.sendall(block[:left])

    def connect(self):
        with self.client.inside():
            return socket.create_connection(self.listener.getsockname())

    @staticmethod
    def ask(s, size):
        block = bytearray(min(size, MIB))
        s.sendall(size.to_bytes(8, "big"))
        while size and (got := s.recv_into(block)):
            size -= got

    def transfer(self, size, streams=1):
        """Seconds, over new connections."""
        with contextlib.ExitStack() as held:
            threads = [threading.Thread(target=self.ask,
                                        args=(held.enter_context(self.connect()), size // streams))
                       for _ in range(streams)]
            begun = time.monotonic()
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            return time.monotonic() - begun

    @contextlib.contextmanager
    def filling(self):
        """One stream takes all that it can meanwhile."""
        def drain():
            with contextlib.suppress(OSError):
                self.ask(s, 1 << 60)

        with self.connect() as s:
            thread = threading.Thread(target=drain)
            thread.start()
            yield
            s.shutdown(socket.SHUT_RDWR)
            thread.join()


class Sshfs:
    """As installed, from an sshd of its own."""

    name, programs, package = "sshfs", ["sshfs", "sshd", "ssh-keygen"], "sshfs openssh-server"

    def __init__(self, top, plain, server, client):
        self.client, self.remote = client, f"root@{server.address}:{plain}"
        self.home = top / f"ssh{next(SERIAL)}"
        self.mount, self.key = self.home / "mount", self.home / "key"
        self.mount.mkdir(parents=True)
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(self.key))
        (self.home / "config").write_text(
            f"HostKey {self.key}\nAuthorizedKeysFile {self.key}.pub\nStrictModes no\nPidFile none\n"
            "PasswordAuthentication no\nLogLevel QUIET\nSubsystem sftp internal-sftp\n")
        os.makedirs("/run/sshd", exist_ok=True)
        server.serve(22, shutil.which("sshd"), "-D", "-f", self.home / "config")

    @contextlib.contextmanager
    def mounted(self):
        """Anew: nothing is cached."""
        self.client.run("sshfs", "-F", "/dev/null", self.remote, self.mount, "-o",
                        f"IdentityFile={self.key},BatchMode=yes,StrictHostKeyChecking=no,"
                        "UserKnownHostsFile=/dev/null,LogLevel=ERROR")
        yield self.mount
        run("umount", str(self.mount))


class SyncthingOn(beside.Syncthing):
    def __init__(self, top, name, host):
        super().__init__(top, name, (8384, 22000))
        self.host = host
        config = self.home / "config.xml"
        config.write_text(config.read_text().replace("tcp://127.0.0.1:", f"tcp://{host.address}:"))
        with host.inside():
            self.start()

    def ask(self, method, path, body=None):
        with self.host.inside():
            return super().ask(method, path, body)


class Syncthing:
    """Two devices.  They are told when to look, so that no watcher's delay counts against them."""

    name, programs, package = "syncthing", ["syncthing"], "syncthing"

    def __init__(self, top, plain, server, client):
        self.top, self.plain = top, plain
        self.a, self.b = SyncthingOn(top, "a", server), SyncthingOn(top, "b", client)
        for one, other in (self.a, self.b), (self.b, self.a):
            one.ask("POST", "config/devices", {"deviceID": other.id, "name": other.name,
                                               "addresses": [f"tcp://{other.host.address}:22000"]})

    def share(self, name):
        """A new folder with this file, which both devices have."""
        shared = beside.Shared((self.a, self.b), self.top, f"s{next(SERIAL)}", True, watched=False)
        shared.rest()
        os.link(self.plain / name, shared.here / name)
        self.scan(shared)
        wait_for("Syncthing's copy", (shared.there / name).exists, PATIENCE, 0.1)
        shared.rest()
        return shared

    def scan(self, shared):
        self.a.ask("POST", f"db/scan?folder={shared.name}")


class Lab:
    """What a figure is given: hosts, folders and tools, and the directory that the tools serve."""

    def __init__(self, build, top, without):
        self.build, self.top, self.without = build, top, without
        self.net, self.plain = Net(0), top / "plain"
        self.plain.mkdir()

    def host(self, delay=0):
        return Host(self.net, self.build, delay)

    def file(self, name, size):
        """Of bytes that can neither be compressed nor found elsewhere."""
        (self.plain / name).parent.mkdir(parents=True, exist_ok=True)
        with open(self.plain / name, "wb") as f:
            for left in range(size, 0, -MIB):
                f.write(os.urandom(min(left, MIB)))
        return name

    def folder(self, host):
        """With all that the plain directory holds."""
        folder = Folder(self.build, self.top, host)
        shutil.copytree(self.plain, folder.source.mount, dirs_exist_ok=True)
        return folder

    def tool(self, kind, server, client):
        """Or None."""
        if kind.name in self.without:
            return None
        if not all(map(shutil.which, kind.programs)):
            print(f"# without {kind.name}: apt-get install {kind.package}", flush=True)
            return None
        return kind(self.top, self.plain, server, client)
