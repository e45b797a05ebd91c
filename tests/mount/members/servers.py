# SPDX-License-Identifier: MIT
"""Servers that are reinstalled, move, or listen on several ports."""

import base64
import os
import socket
import subprocess

from devices import eventually, free_port, helper, read, same, write

NOWHERE = "127.0.0.1:9"


@helper
def hidden(make, name):
    """Make a device that no other can dial."""
    device = make(name)
    device.run("config", "set", "device.announce", NOWHERE)
    return device


def set_address(near, address):
    """Let the name vps.test stand for an address."""
    hosts = os.path.join(near.home, "hosts")
    is_new = not os.path.exists(hosts)
    write(hosts, f"{address} vps.test\n".encode())
    if is_new:
        subprocess.check_call(["mount", "--bind", hosts, "/etc/hosts"])
        for local in address, "198.51.100.11":
            subprocess.check_call(["ip", "addr", "add", f"{local}/32", "dev", "lo"])


def add_server(make, admin, name):
    server = make(name)
    server.run("config", "set", "device.listen", socket.gethostbyname("vps.test") + ":27182")
    server.run("join", admin.invite("--role", "helper"))
    eventually(lambda: member(admin, name)["addresses"], what="the server's address")
    return server


def team(make, address):
    north, south = hidden(make, "north"), hidden(make, "south")
    set_address(north, "198.51.100.10")
    north.create()
    north.run("peers", "add", address)
    vps = add_server(make, north, "vps")
    north.run("daemon", "restart")  # now the numeric address answers first
    eventually(lambda: north.connected() == 1 and address in addresses_in(north.invite()))
    south.run("join", north.invite(), south.dir, "--wait")
    eventually(lambda: member(south, "vps")["addresses"], what="the server's address")
    return north, south, vps


def addresses_in(invitation):
    return base64.urlsafe_b64decode(invitation.split(":")[1] + "==").decode("latin-1")


def member(device, name):
    return next(peer for peer in device.json("peers")["peers"] if peer["name"] == name)


def problem_ids(device):
    return [problem["id"] for problem in device.status()["problems"]]


def a_reinstalled_server_is_accepted(make):
    north, south, vps = team(make, "198.51.100.10")
    south.stop()
    vps.stop()
    add_server(make, north, "new")
    write(north.path("news"), b"text")
    north.run("wait", "docs", "--helper")
    north.stop()
    south.start()
    eventually(lambda: read(south.path("news")) == b"text", what="the change")
    south.run("daemon", "restart")
    eventually(lambda: "replaced" in problem_ids(south), what="the warning")
    assert "198.51.100.10:27182, the address of vps" in south.run("status")


def replace_the_keeper(make, address):
    north = hidden(make, "north")
    set_address(north, address)
    north.create()
    north.run("peers", "add", "vps.test")
    vps = add_server(make, north, "vps")
    data = os.urandom(200_000)
    write(north.path("f"), data)
    north.run("keep", "docs", "all", "--helper", "vps")
    north.run("wait", "docs", "--copies", "1")
    vps.stop()
    new = add_server(make, north, "new")
    eventually(lambda: {"replaced", "silent_keeper"} & set(problem_ids(north)), what="the warning")

    def check():
        north.run("evict", north.path("f"), code=13)
        assert "full copy was replaced" in north.error and read(north.path("f")) == data
        north.run("wait", "docs", "--copies", "1", "--timeout", "0", code=7)
        assert north.json("why", north.path("f"))["copies"] == 0
        assert member(north, "vps")["replaced"] and "silent_keeper" in problem_ids(north)

    check()
    new.stop()
    north.stop()
    north.start()
    check()
    vps.run("daemon", "start")
    eventually(lambda: not member(north, "vps")["silent"], what="the keeper's return")
    north.run("wait", "docs", "--copies", "1")
    vps.stop()
    north.run("daemon", "restart")
    north.run("evict", north.path("f"), code=3)  # deferred, but no longer refused


def a_replaced_keeper_does_not_count(make):
    replace_the_keeper(make, "198.51.100.10")


def a_replaced_keeper_at_a_private_address_does_not_count(make):
    replace_the_keeper(make, "10.78.0.3")


def an_invitation_names_a_helper_with_a_private_address(make):
    north, south = hidden(make, "north"), hidden(make, "south")
    set_address(north, "10.78.0.3")
    north.create()
    north.run("peers", "add", "vps.test")
    add_server(make, north, "vps")
    north.run("daemon", "restart")  # now the numeric address answers first
    eventually(lambda: north.connected() == 1 and "vps.test" in addresses_in(north.invite()))
    south.run("join", north.invite(), south.dir, "--wait")


def doctor_names_an_address_that_has_not_answered_yet(make):
    north, south, vps = team(make, "vps.test")
    for device in north, south, vps:
        device.stop()
    with socket.create_server(("198.51.100.10", 27182)):
        south.start()
        eventually(lambda: "vps.test:27182: no answer yet" in south.run("doctor", code=None))


def members_remember_the_name(make):
    north, south, vps = team(make, "vps.test")
    assert south.run("config", "get", "device.peers").strip() == "vps.test:27182"
    for device in north, south, vps:
        device.stop()
    south.start()
    eventually(lambda: "vps.test:27182: connection refused" in south.run("doctor", code=None))
    south.run("doctor", code=4)
    set_address(north, "198.51.100.11")
    vps.run("config", "set", "device.listen", "198.51.100.11:27182")
    vps.run("daemon", "start")
    eventually(lambda: south.connected() == 1, what="the session")
    assert member(south, "vps")["dial_errors"] == []


def several_ports(make):
    a, b = make("alpha"), hidden(make, "beta")
    first, second = f"127.0.0.1:{a.port}", f"127.0.0.1:{free_port()}"
    for wrong in first + ",", first + ",*:0", first + ",443":
        a.run("config", "set", "device.listen", wrong, code=2)
    a.run("config", "set", "device.listen", f"{first}, {second}")
    a.create()
    b.join(a.invite())
    same(a, b)
    eventually(lambda: member(b, "alpha")["addresses"] == f"{second},{first}")
    with socket.create_server(("127.0.0.1", free_port())) as taken:
        a.run("config", "set", "device.listen", f"127.0.0.1:{taken.getsockname()[1]},{second}")
        a.run("daemon", "restart")
        assert "the port is in use" in a.run("doctor", code=4)
        eventually(lambda: member(b, "alpha").get("address") == second, what="the second port")


def a_waiting_joiner_was_not_removed(make):
    a, b = make("alpha"), make("beta")
    a.create()
    invitation = a.invite()
    a.stop()
    b.run("daemon", "start")
    with subprocess.Popen([b.program, "join", invitation, b.dir, "--wait"], env=b.environ) as join:
        try:
            eventually(lambda: [[problem["id"] for problem in folder["problems"]]
                                for folder in b.json("status")["folders"]] == [["joining"]])
            assert "no longer" not in b.run("status")
        finally:
            a.start()
    assert join.returncode == 0 and "joining" not in problem_ids(b)
