# SPDX-License-Identifier: MIT
"""Devices announce their stable IPv6 addresses."""

import pytest

from devices import eventually, helper, skip
from network import Machine, has_six, switch

pytestmark = pytest.mark.devices


@helper
def dual_stack(make):
    """Return two members that can reach each other only by IPv6."""
    if not has_six():
        skip("no IPv6")
    alpha, beta, net = make("alpha", Machine), make("beta", Machine), switch()
    for k, device in enumerate((alpha, beta), 1):
        device.run("config", "set", "device.beacons", "no")
        device.plug(net, f"192.168.{k}.2")
        device.ip(f"addr add 2001:db8::{k}/64 dev eth0 nodad")
    alpha.create()
    beta.join(alpha.invite())
    return alpha, beta, net


def hosts(addresses):
    return [address.rpartition(":")[0] for address in addresses.split(",")]


def own(device):
    return hosts(device.json("status")["addresses"])


def announced(device):
    return hosts(next(p for p in device.json("peers")["peers"] if p["self"])["addresses"])


def only_stable_ipv6_is_listed(make):
    alpha, _, _ = dual_stack(make)
    alpha.call("sh", "-c", "echo 2 >/proc/sys/net/ipv6/conf/eth0/use_tempaddr;"
               "echo 0 >/proc/sys/net/ipv6/conf/eth0/accept_dad")
    alpha.ip("addr add fe80::1/64 dev eth0 nodad")
    alpha.ip("addr add 2001:db8:1::1/64 dev eth0 nodad preferred_lft 0")
    alpha.ip("addr add 2001:db8:2::1/64 dev eth0 nodad mngtmpaddr")
    eventually(lambda: alpha.call("ip", "-6", "addr", "show", "temporary", "-tentative"),
               what="a temporary address")
    alpha.ip("addr add fd00::1/64 dev eth0 nodad")
    eventually(lambda: "[fd00::1]" in own(alpha), what="the last address")
    listed = own(alpha)
    assert sorted(listed[1:3]) == ["[2001:db8:2::1]", "[2001:db8::1]"], listed
    assert listed[:1] + listed[3:] == ["192.168.1.2", "[fd00::1]", "127.0.0.1"], listed


def new_ipv6_prefix_is_announced(make):
    """Members learn of a new prefix and of a new IPv4 address, but not of going offline."""
    alpha, beta, net = dual_stack(make)
    assert announced(alpha) == ["192.168.1.2", "[2001:db8::1]", "127.0.0.1"]
    beta.ip("addr add 2001:db8:7::2/64 dev eth0 nodad")
    alpha.ip("addr del 2001:db8::1/64 dev eth0")
    alpha.ip("addr add 2001:db8:7::1/64 dev eth0 nodad")
    alpha.ip("route add 2001:db8::/64 dev eth0")
    second = ["192.168.1.2", "[2001:db8:7::1]", "127.0.0.1"]
    eventually(lambda: second in [hosts(p["addresses"]) for p in beta.json("peers")["peers"]],
               what="the new prefix")
    alpha.unplug()
    eventually(lambda: own(alpha) == ["127.0.0.1"], what="being offline")
    alpha.run("daemon", "restart")
    assert announced(alpha) == second
    alpha.plug(net, "192.168.3.2")
    eventually(lambda: announced(alpha) == ["192.168.3.2", "127.0.0.1"], what="the IPv4 address")
    alpha.ip("addr add 2001:db8:8::1/64 dev eth0 nodad")
    eventually(lambda: "[2001:db8:8::1]" in announced(alpha), what="the late IPv6 address")
