# SPDX-License-Identifier: MIT
"""two-nearby - pairing by a code, invitations for fleets, and devices that find each other

Each machine is a network namespace with one cable; the switch is in this program's.
"""

import contextlib
import os
import pty
import select
import socket
import subprocess

from devices import PATIENCE, PEERFS, eventually, read, same, write
from network import Machine, has_six, ip, switch
from processes import expect


@contextlib.contextmanager
def started(device, *args, **more):
    options = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, **more}
    with subprocess.Popen(device.command(PEERFS, *args), env=device.environ, bufsize=0, **options) as p:
        try:
            yield p
        finally:
            p.kill()


CODE = r"peerfs join (\S+)\n"
WORDS = r"\n\n    ([a-z ]+)\n"


def agree(inviter, joiner, answer=b"y\n"):
    assert expect(inviter.stdout, WORDS) == expect(joiner.stdout, WORDS)
    expect(inviter.stdout, r"\[y/N\]")
    inviter.stdin.write(answer)
    return inviter.wait(PATIENCE), joiner.wait(PATIENCE)


def one_cable(make):
    """Three commands and no address: nothing is configured on either machine, not even IPv4."""
    a, b, cable = make("alpha", Machine), make("beta", Machine), switch()
    for k, d in enumerate((a, b), 1):
        d.plug(cable, None if has_six() else f"192.0.2.{k}")
    a.create()
    write(a.path("file"), b"x" * 5000)
    with started(a, "invite", "docs", "--role", "admin") as inviter, \
            started(b, "join", expect(inviter.stdout, CODE), cwd=b.home) as joiner:
        expect(inviter.stdout, '"beta" at ')
        assert agree(inviter, joiner) == (0, 0)
    b.dir = os.path.join(b.home, "docs")
    same(a, b)
    assert b.status()["role"] == "admin" and b"beta has joined as admin" in read(a.log)


def another_network(make):
    """Two that know only each other's old addresses meet on a new network; the old one's end is told
    once.  What a listener hears of it names nobody, and a stranger's datagrams get no answer."""
    a, b, home, cafe = make("alpha", Machine), make("beta", Machine), switch(), switch()
    a.plug(home, "192.0.2.1")
    b.plug(home, "192.0.2.2")
    a.create()
    b.join(a.invite())
    a.unplug()
    eventually(lambda: b"network of eth0 is gone" in read(a.log), what="the news")
    b.run("daemon", "restart")
    b.unplug()
    a.run("daemon", "restart")
    ip(f"addr add 198.51.100.9/24 dev {cafe}")
    with socket.socket(type=socket.SOCK_DGRAM) as ear, socket.socket(type=socket.SOCK_DGRAM) as mouth:
        ear.bind(("", 27182))
        for s in ear, mouth:
            s.settimeout(PATIENCE)
        a.plug(cafe, "198.51.100.1")
        heard = [ear.recv(2000) for _ in range(2)]
        for secret in a.json("status")["device"], a.status()["id"]:
            assert bytes.fromhex(secret)[:4] not in b"".join(heard)
        assert heard[0][:5] == heard[1][:5] and heard[0][5:9] != heard[1][5:9]
        b.plug(cafe, "198.51.100.2")
        write(a.path("file"), b"")
        same(a, b)
        a.unmount()
        a.stop()
        eventually(lambda: b.connected() == 0, what="solitude")
        for datagram in b"", heard[0][:-1], heard[0] + b"x", heard[0][:5] + bytes(len(heard[0]) - 5), heard[0]:
            mouth.sendto(datagram, ("198.51.100.2", 27182))
        answer = mouth.recv(2000)  # to the last, which was played again; to an answer there is none
        mouth.sendto(answer, ("198.51.100.2", 27182))
        assert len(answer) == len(heard[0]) and b.connected() == 0
        assert not select.select([mouth], [], [], 0)[0]
    assert read(a.log).count(b"is gone") == 1


def typed_addresses(make):
    """Without beacons, and with addresses that are of no use: --at, and peers add."""
    a, b, net = make("alpha", Machine), make("beta", Machine), switch()
    for k, d in enumerate((a, b), 1):
        d.run("config", "set", "device.beacons", "no")
        d.run("config", "set", "device.announce", "203.0.113.1:27182")
        d.plug(net, f"192.0.2.{k}")
    a.create()
    with started(a, "invite", "docs") as inviter, \
            started(b, "join", expect(inviter.stdout, CODE), b.dir, "--at", "192.0.2.1") as joiner:
        assert agree(inviter, joiner) == (0, 0)
    b.run("daemon", "restart")
    eventually(lambda: b.connected() == 1, what="the address that was typed")
    a.plug(net, "192.0.2.3")
    b.run("daemon", "restart")
    for mistyped in ("192.0.2.3:x", "192.0.2.310", "root@192.0.2.3"):
        b.run("peers", "add", mistyped, code=2)
    b.run("peers", "add", "192.0.2.3")
    eventually(lambda: b.connected() == 1, what="the one that was added")
    assert b.run("config", "get", "device.peers").strip() == "192.0.2.3:27182,192.0.2.1:27182"


def threat_09_codes(make):
    """A slip of the finger costs nothing, a wrong code costs the right one, and no is no."""
    a, b = make("alpha"), make("beta")
    a.create()
    with started(a, "invite", "docs") as inviter:
        number, first, second = expect(inviter.stdout, CODE).split("-")
        a.run("invite", "docs", code=1)
        b.run("join", f"{number}-{first}-{second}x", b.dir, code=2)
        assert f'"{second}"?' in b.error
        b.run("join", f"{number}-{first}-{'apple' if second != 'apple' else 'zebra'}", b.dir, code=9)
        expect(inviter.stdout, "wrong code")
        assert inviter.wait(PATIENCE) == 9
    terminal, its = pty.openpty()
    with started(a, "invite", "docs") as inviter, started(b, "join", stdin=its, stderr=its) as joiner:
        number, first, second = expect(inviter.stdout, CODE).split("-")
        expect(terminal, "Code: ")
        os.write(terminal, f"{number} {first} {second}x\n".encode())
        expect(terminal, r"unknown word[\s\S]*Code: ")
        os.write(terminal, f"{number}-{first[:3]}\t{second[:3]}\t\n".encode())
        assert agree(inviter, joiner, b"\n") == (9, 9)
        expect(terminal, "was declined")
    assert a.status()["members"] == 1 and not os.path.exists(b.dir) and not b.json("status")["folders"]


def threat_09_tokens(make):
    """A file for two lets two in, and every admin hears of each; one that a revoked device had is over."""
    a, b, c, d = (make(name) for name in ("alpha", "beta", "gamma", "delta"))
    a.create()
    two, many = os.path.join(a.home, "two"), os.path.join(a.home, "many")
    a.run("invite", "docs", "--print", "--role", "admin", code=2)
    a.run("invite", "docs", "--out", two, "--uses", "0", code=2)
    a.run("invite", "nothing", "--out", two, code=10)
    a.run("invite", "docs", "--out", two, "--uses", "2")
    a.run("invite", "docs", "--out", two, code=1)
    assert os.stat(two).st_mode & 0o777 == 0o600
    b.run("join", "--file", two, b.dir)
    a.run("role", "beta", "admin")
    a.run("daemon", "restart")
    c.run("join", "--file", two, c.dir)
    eventually(lambda: b"gamma has joined as writer, invited by alpha" in read(b.log), what="the news")
    d.run("join", "--file", two, d.dir, code=9)
    assert "used" in d.error
    a.run("invite", "docs", "--out", many, "--uses", "9", "--role", "reader")
    d.run("join", "--file", many, d.dir)
    a.run("revoke", "delta")
    thief = make("thief")
    thief.run("join", "--file", many, thief.dir, code=9)
    assert "revoked" in thief.error
