# SPDX-License-Identifier: MIT
"""Reaching a keeper from another network: port mapping, the order of addresses, and firewalls."""

import contextlib
import os
import re
import select
import shutil
import socket
import subprocess
import threading

import pytest

from devices import FULL, PATIENCE, SOURCE, eventually, helper, read, skip, write
from network import Machine, has_six, switch
from routers import Gateway, enable_ufw, socket_on
from terminal import Terminal

PROTOCOLS = pytest.mark.parametrize("protocol", ["PCP", "NAT-PMP", "UPnP"])
NAS = "192.168.1.10:27182"


@helper
def at_home(make):
    internet = switch()
    home = Gateway(internet, 1)
    return internet, home, home.admit(make("nas", Machine), 10)


def share(nas, laptop):
    nas.run("create", "docs", nas.dir, "--keep")
    laptop.join(nas.invite())
    laptop.await_keeper()


def turn(device, value):
    device.run("config", "set", "device.port_mapping", value)


def start_mapping(device):
    turn(device, "yes")
    device.run("daemon", "start")


def await_state(device, state, family="ipv4"):
    eventually(lambda: device.json("status")["port_mapping"][family]["state"] == state, what=state)
    return device.json("status")["port_mapping"][family]


def note(device, kind):
    return next((p["text"] for p in device.status()["problems"] if p["id"] == kind), "")


def known(device, name):
    member = next(p for p in device.json("peers")["peers"] if p["name"] == name)
    return member["addresses"].split(",")


@pytest.mark.slow(2)
@PROTOCOLS
def laptop_leaves(make, protocol):
    """Without a mapping the laptop is warned.  With one, it reads an absent file from a cafe."""
    internet, home, nas = at_home(make)
    cafe, laptop = Gateway(internet, 2), home.admit(make("laptop", Machine), 20)
    home.boot(protocol)
    laptop.run("config", "set", "folder.docs.read_timeout", "10s" if FULL else "60s")
    share(nas, laptop)
    warning = "away from home, nothing syncs, and only the files on this computer can be used"
    assert warning in laptop.run("doctor") and warning in laptop.run("status", "--verbose")
    assert laptop.run("status").count("Syncs on the home network only") == 1
    assert "192.168.1.10" not in home.log.read_text(), "the router was asked by default"
    turn(nas, "yes")
    assert await_state(nas, "mapped")["protocol"] == protocol
    eventually(lambda: note(laptop, "remote_address")
               == "nas announces the public address 11.0.0.1:27182")
    assert "Away from home, a full copy can be reached" in laptop.run("status")
    contents = os.urandom(300000)
    write(nas.path("file"), contents)
    eventually(lambda: os.stat(laptop.path("file")).st_size == len(contents))
    assert laptop.status()["fetched_bytes"] < len(contents)
    cafe.admit(laptop, 20)
    assert read(laptop.path("file")) == contents
    turn(nas, "no")
    eventually(lambda: not home.forwarded() and "11.0.0.1:27182" not in known(laptop, "nas"))
    laptop.run("daemon", "restart")
    assert note(laptop, "out_of_reach") == warning
    assert laptop.run("status").lower().count(warning) == 1


@pytest.mark.slow(2)
@PROTOCOLS
def two_keepers(make, protocol):
    """Each keeps its own port through a restart, a rebooted router and a new public address."""
    def hasten(device):
        if protocol == "UPnP":  # the router announces nothing, and a renewal takes two minutes
            turn(device, "yes")

    _, home, nas = at_home(make)
    second = home.admit(make("second", Machine), 11)
    home.boot(protocol)
    second.run("config", "set", "device.public_name", "home.example.org")
    for device in nas, second:
        start_mapping(device)
        port = int(await_state(device, "mapped")["address"].split(":")[1])
    own = {port: "192.168.1.11:27182"}
    assert home.forwarded() == {27182: NAS, **own} and port != 27182
    nas.stop()
    second.run("daemon", "restart")
    assert second.json("status")["addresses"] == (
        f"192.168.1.11:27182,home.example.org:{port},11.0.0.1:{port},127.0.0.1:27182")
    await_state(second, "mapped")
    home.boot(protocol)
    hasten(second)
    eventually(lambda: home.forwarded() == own)
    home.ip("addr del 11.0.0.1/24 dev eth0")
    home.ip("addr add 11.0.0.9/24 dev eth0")
    hasten(second)
    eventually(lambda: f"11.0.0.9:{port}" in second.json("status")["addresses"])
    nas.run("daemon", "start")
    await_state(nas, "mapped")
    nas.stop()
    turn(nas, "no")
    assert home.forwarded() == {27182: NAS, **own}
    nas.run("daemon", "start")
    await_state(nas, "off")
    assert home.forwarded() == own


@PROTOCOLS
def second_nat(make, protocol):
    internet, home, nas = at_home(make)
    home.plug(internet, "100.64.0.7")
    home.boot(protocol)
    turn(nas, "yes")
    nas.create()
    eventually(lambda: "second NAT" in note(nas, "port_mapping"))
    assert "100.64" not in nas.json("status")["addresses"]


@helper
def at_home_with_ipv6(make):
    if not has_six():
        skip("needs IPv6")
    _, home, nas = at_home(make)
    for address in "2001:db8:1::1/64 dev lan", "fe80::1/64 dev lan", "2001:db8::1/64 dev eth0":
        home.ip(f"addr add {address} nodad")
    nas.ip("addr add 2001:db8:1::10/64 dev eth0 nodad")
    nas.ip("route add default via fe80::1 dev eth0")
    home.boot()
    start_mapping(nas)
    return home, nas


def a_rebooted_router_has_nothing_to_remove(make):
    home, nas = at_home_with_ipv6(make)
    await_state(nas, "mapped", "ipv6")
    nas.stop()
    home.boot()
    turn(nas, "no")
    nas.run("daemon", "start")
    await_state(nas, "off", "ipv6")
    await_state(nas, "off")


def ipv6(make):
    """PCP opens the router's firewall for the announced address, and closes it again."""
    home, nas = at_home_with_ipv6(make)
    assert await_state(nas, "mapped", "ipv6")["address"] == "[2001:db8:1::10]:27182"
    await_state(nas, "mapped")
    assert home.chain("miniupnpd").count("accept") == 2
    home.boot()  # no retry is pending here, so only the router's announcement ends the wait early
    eventually(lambda: home.chain("miniupnpd").count("accept") == 2, seconds=100)
    turn(nas, "no")
    await_state(nas, "off", "ipv6")
    await_state(nas, "off")
    assert "accept" not in home.chain("miniupnpd")


@pytest.mark.parametrize("verdict", ["drop", "reject"])
def router_needs_multicast(make, verdict):
    """A router that answers no unicast search is found, even through the device's firewall."""
    _, home, nas = at_home(make)
    home.boot("UPnP")
    home.call("nft", f"add rule inet filter input ip daddr 192.168.1.1 udp dport 1900 {verdict}")
    nas.call("nft", """table ip firewall {
        chain input { type filter hook input priority 0; iifname eth0 ct state new drop; }
    }""")
    start_mapping(nas)
    await_state(nas, "mapped")
    assert home.forwarded() == {27182: NAS}


def silent_router(make):
    """The daemon stops in the middle of its first request, and does not go on to the next."""
    _, home, nas = at_home(make)
    with socket_on(home, socket.SOCK_DGRAM) as pcp, socket_on(home, socket.SOCK_DGRAM) as ssdp:
        pcp.bind(("192.168.1.1", 5351))
        ssdp.bind(("192.168.1.1", 1900))
        start_mapping(nas)
        assert select.select([pcp], [], [], PATIENCE)[0]
        nas.run("daemon", "stop")
        assert not select.select([ssdp], [], [], 0)[0]


class FakeUpnp:
    """A gateway that grants only permanent leases.  It also has the address 192.168.1.100.

    Like routers that are built on libupnp, it answers a search from another port.
    """

    def __init__(self, home, location="192.168.1.1", control="/c", address="11.0.0.1",
                 endless=False, error="402"):
        self.location, self.endless, self.requests = location, endless, []
        self.refuses = "Duration>3600<"
        self.body = ("<service><serviceType>"
                     "urn:schemas-upnp-org:service:WANIPConnection:1</serviceType>"
                     f"<controlURL>{control}</controlURL></service>"
                     f"<NewExternalIPAddress>{address}</NewExternalIPAddress>"
                     f"<errorCode>{error}</errorCode><NewInternalPort>27182</NewInternalPort>"
                     "<NewInternalClient>192.168.1.11</NewInternalClient>")
        home.ip("addr add 192.168.1.100/24 dev lan")
        self.ssdp, self.http = socket_on(home, socket.SOCK_DGRAM), socket_on(home)
        self.answers = socket_on(home, socket.SOCK_DGRAM)
        self.ssdp.bind(("", 1900))
        self.http.bind(("", 80))
        self.http.listen()
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            if self.ssdp in select.select([self.ssdp, self.http], [], [])[0]:
                reply = f"HTTP/1.1 200 OK\r\nLocation: http://{self.location}/d\r\n\r\n"
                self.answers.sendto(reply.encode(), self.ssdp.recvfrom(2048)[1])
                continue
            with self.http.accept()[0] as client, contextlib.suppress(OSError):
                self.requests.append(client.recv(4096).decode())
                status = 500 if self.refuses in self.requests[-1] else 200
                client.sendall(f"HTTP/1.1 {status} X\r\n\r\n{self.body}".encode())
                while self.endless:
                    client.sendall(b" " * 65536)


@pytest.mark.parametrize("fault, state, methods", [
    ({"location": "192.168.1.100"}, "no_answer", set()),
    ({"location": "192.168.1.1:80@192.168.1.100"}, "no_answer", set()),
    ({"control": "http://192.168.1.100/c"}, "no_answer", {"GET"}),
    ({"endless": True}, "no_answer", {"GET"}),
    ({"address": "100.64.0.7"}, "second_nat", {"GET", "POST"})])
def faulty_router(make, fault, state, methods):
    _, home, nas = at_home(make)
    router = FakeUpnp(home, **fault)
    start_mapping(nas)
    await_state(nas, state)
    assert {request.split()[0] for request in list(router.requests)} == methods
    assert nas.json("status")["addresses"] == NAS + ",127.0.0.1:27182"


def durations(router):
    return re.findall(r"<NewLeaseDuration>(\d+)", "".join(router.requests))


@pytest.mark.parametrize("error", ["725", "402", "501", "-911", ""])
def timed_lease_is_refused(make, error):
    """The lease is permanent only for as long as the router refuses a timed one."""
    _, home, nas = at_home(make)
    router = FakeUpnp(home, error=error)
    start_mapping(nas)
    assert await_state(nas, "mapped")["address"] == "11.0.0.1:27182"
    turn(nas, "yes")
    eventually(lambda: durations(router)[:4] == ["3600", "0"] * 2, what="the renewal")


def every_lease_is_refused(make):
    _, home, nas = at_home(make)
    router = FakeUpnp(home, error="606")
    router.refuses = "#AddPortMapping"
    start_mapping(nas)
    await_state(nas, "refused")
    assert durations(router)[:3] in (["3600", "0"], ["3600", "0", "3600"])


@pytest.mark.slow(3)
def ufw_lets_the_routers_answer_in(make):
    _, home, nas = at_home(make)
    FakeUpnp(home, error="725")
    shell, settings = enable_ufw(nas)
    shutil.copy(SOURCE + "/data/firewall/peerfs.ufw", settings / "applications.d/peerfs")
    shell("ufw allow peerfs")
    start_mapping(nas)
    assert await_state(nas, "mapped")["address"] == "11.0.0.1:27182"


def another_program_has_the_search_port(make):
    _, home, nas = at_home(make)
    FakeUpnp(home)
    with socket_on(nas, socket.SOCK_DGRAM) as other:
        other.bind(("", 27182))
        start_mapping(nas)
        assert await_state(nas, "mapped")["protocol"] == "UPnP"


def permanent_lease_of_another_device(make):
    """A permanent lease is accepted.  Once the port leads to another device, it is not removed."""
    _, home, nas = at_home(make)
    router = FakeUpnp(home)
    start_mapping(nas)
    await_state(nas, "mapped")
    turn(nas, "no")
    await_state(nas, "off")
    assert "#GetSpecificPortMappingEntry" in router.requests[-1]


def refused_removal(make):
    _, home, nas = at_home(make)
    router = FakeUpnp(home)
    router.body = router.body.replace("192.168.1.11", "192.168.1.10")
    router.refuses = "#DeletePortMapping"
    start_mapping(nas)
    nas.create()
    await_state(nas, "mapped")
    turn(nas, "no")
    await_state(nas, "removing")
    assert note(nas, "port_mapping").startswith("11.0.0.1:27182 may still be open")
    router.refuses = "#AddPortMapping"
    await_state(nas, "off")


def failed_lookup_is_no_removal(make):
    _, home, nas = at_home(make)
    router = FakeUpnp(home)
    start_mapping(nas)
    await_state(nas, "mapped")
    router.body = router.body.split("<errorCode>")[0] + "<errorCode>501</errorCode>"
    router.refuses = "#GetSpecificPortMappingEntry"
    turn(nas, "no")
    await_state(nas, "removing")
    router.body = router.body.replace("501", "714")
    await_state(nas, "off")


def renewal_reported_as_conflict(make):
    _, home, nas = at_home(make)
    router = FakeUpnp(home)
    router.body = router.body.replace("402", "718").replace("192.168.1.11", "192.168.1.10")
    nas.ip("addr add 169.254.1.1/16 scope link dev eth0")  # the kernel lists this one first
    start_mapping(nas)
    assert await_state(nas, "mapped")["address"] == "11.0.0.1:27182"


def bridges_come_last(make):
    _, home, nas = at_home(make)
    laptop = home.admit(make("laptop", Machine), 20)
    for n in range(17, 32):
        nas.ip(f"link add docker{n} up type bridge")
        nas.ip(f"addr add 172.{n}.0.1/16 dev docker{n}")
    for n, device in enumerate((nas, laptop), 1):
        device.ip("tuntap add vpn mode tun")
        device.ip(f"addr add 10.8.0.{n}/32 dev vpn")
        device.ip("link set vpn up")
    share(nas, laptop)
    assert note(laptop, "remote_address") == "nas announces the VPN address 10.8.0.1:27182"
    for bad in "a,b", "http://a", "a:0", ":1", "a b", "a" * 101:
        nas.run("config", "set", "device.public_name", bad, code=2)
    nas.run("config", "set", "device.public_name", "home.example.org:443")
    eventually(lambda: known(laptop, "nas")[:4] == [
        NAS, "home.example.org:443", "10.8.0.1:27182", "172.17.0.1:27182"])
    assert known(laptop, "nas")[-1] == "127.0.0.1:27182"


@pytest.mark.parametrize("answer, value", [("", "no"), ("y", "yes")])
def keeper_is_asked_once(make, answer, value):
    _, home, nas = at_home(make)
    subprocess.check_call(["mount", "-t", "tmpfs", "none", "/sys/class"])
    os.makedirs("/sys/class/power_supply/one")
    write("/sys/class/power_supply/one/uevent", b"POWER_SUPPLY_TYPE=Battery\n")
    nas.create()
    assert "router" not in Terminal(nas, "keep", "docs", "all").finish()
    write("/sys/class/power_supply/one/uevent",
          b"POWER_SUPPLY_TYPE=Battery\nPOWER_SUPPLY_SCOPE=Device\n")
    assert "internet. [y/N]" in Terminal(nas, "keep", "docs", "all").answer(answer).finish()
    assert nas.run("config", "get", "device.port_mapping").strip() == value
    await_state(nas, "no_answer" if answer else "off")
    assert "router" not in Terminal(nas, "keep", "docs", "all").finish()


def pair(inviter, joiner, pattern):
    """Run the command that "invite" shows."""
    invite = Terminal(inviter, "invite", "docs", "--role", "writer").expect("/udp")
    join = Terminal(joiner, *re.search(pattern, invite.text)[0].split(), joiner.dir)
    invite.answer("n", "y").finish()
    join.accept_defaults().finish()
    assert joiner.status()["role"] == "writer"


@pytest.mark.slow(4)
def ufw_on_inviter(make):
    """The command that "invite" prints opens all that a pairing needs."""
    _, home, nas = at_home(make)
    laptop = home.admit(make("laptop", Machine), 20)
    shell, _ = enable_ufw(nas)
    assert "deny (incoming)" in shell("ufw status verbose")
    nas.create()
    nas.invite()
    shell(re.search(r"firewall ufw .* as root: (.*)", nas.error)[1])
    pair(nas, laptop, r"join \S+ --at 192.168.1.10")


@pytest.mark.slow(4)
def ufw_on_joiner(make):
    """A joiner without an answer names its firewall.  The profile lets the answer in."""
    _, home, nas = at_home(make)
    laptop = home.admit(make("laptop", Machine), 20)
    shell, settings = enable_ufw(laptop)
    nas.create()
    laptop.run("join", "85-barrel-arctic", laptop.dir, code=7)
    assert "ufw allow 27182/tcp && ufw allow 27182,27183/udp" in laptop.error
    shutil.copy(SOURCE + "/data/firewall/peerfs.ufw", settings / "applications.d/peerfs")
    shell("ufw allow peerfs")
    pair(nas, laptop, r"join \S+")
