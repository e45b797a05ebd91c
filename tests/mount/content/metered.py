# SPDX-License-Identifier: MIT
"""On a metered connection, changes are sent and files are read, but nothing is prefetched."""

import itertools
import os
import shutil
import signal

import pytest

from devices import eventually, helper, read, skip, write
from findings import apply_fix, await_problem, problems_in
from hotspot import Hotspot, NetworkManager
from internet import Dht, Internet, Site
from network import Machine, switch

SIZE = 100_000
MIB = 1 << 20
WAITS = "1 recently used file has changed, and waits for an unmetered connection"


@helper
def on_a_hotspot(make):
    """Return a keeper with a public address, and a laptop that has no address yet."""
    if not shutil.which("nft"):
        skip("needs nft")
    internet, nas, laptop = switch(), make("nas", Machine), make("laptop", Machine)
    laptop.hotspot = Hotspot()
    laptop.hotspot.plug(internet, "198.51.100.1")
    nas.plug(internet, "198.51.100.9")
    laptop.plug(laptop.hotspot.lan)
    nas.run("create", "docs", nas.dir, "--keep")
    return nas, laptop


def save(device, name):
    data = os.urandom(SIZE)
    write(device.path(name), data)
    device.run("wait", "--pushed")
    return data


def is_local(device, name):
    return device.about(name)["local"] == SIZE


def await_cause(device, cause):
    eventually(lambda: device.status()["metered"] == cause, what=f"metered: {cause!r}")


def change_and_await(nas, laptop):
    """Change a file that the laptop has used, and see that its download waits."""
    data = save(nas, "used")
    eventually(lambda: laptop.status()["working_set_postponed"] == 1)
    assert not is_local(laptop, "used")
    return data


def reporters():
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            if read(f"/proc/{pid}/cmdline").endswith(b"\0hook\0metered\0"):
                found.append(int(pid))
        except OSError:
            pass
    return found


@pytest.mark.slow(2)
def by_the_setting(make):
    nas, laptop = on_a_hotspot(make)
    laptop.plug(laptop.hotspot.lan, Hotspot.LEASED)
    laptop.ip(f"route add default via {Hotspot.ADDRESS}")
    laptop.run("config", "set", "device.metered", "yes")
    laptop.join(nas.invite())
    assert laptop.status()["metered"] == "setting" and not reporters()
    data = save(nas, "used")
    assert read(laptop.path("used")) == data
    change_and_await(nas, laptop)
    problem = await_problem(laptop, "metered_updates", "note")
    assert problem["text"] == WAITS and "device.metered" in problem["detail"]
    assert "unavailable" not in problems_in(laptop.json("status"))
    why = laptop.run("why", laptop.path("used"), code=None)
    assert "its download waits for an unmetered connection" in why and "peerfs fetch" in why

    data = save(laptop, "written")
    laptop.run("wait", laptop.path("written"), "--copies", "1")
    assert read(nas.path("written")) == data
    save(nas, "pinned")
    laptop.run("pin", laptop.path("pinned"))
    laptop.run("wait", "--pulled")
    assert is_local(laptop, "pinned") and not is_local(laptop, "used")

    apply_fix(laptop, problem["fixes"][0])
    eventually(lambda: is_local(laptop, "used"))
    assert "unmetered" not in laptop.run("status")


@pytest.mark.slow(3)
def by_network_manager(make):
    """Its guess and the user's choice count, also across restarts of each process."""
    nas, laptop = on_a_hotspot(make)
    manager = NetworkManager(laptop)
    manager.start()
    manager.connect()
    assert "yes (guessed)" in manager.nmcli("-g GENERAL.METERED device show eth0")
    laptop.join(nas.invite())
    await_cause(laptop, "network")
    data = save(nas, "used")
    assert read(laptop.path("used")) == data
    change_and_await(nas, laptop)
    assert WAITS in (text := laptop.run("status")) and "NetworkManager calls" in text
    manager.set_metered("no")
    eventually(lambda: is_local(laptop, "used"))
    manager.set_metered("yes")
    await_cause(laptop, "network")
    change_and_await(nas, laptop)
    laptop.run("config", "set", "device.metered", "no")
    eventually(lambda: is_local(laptop, "used"))
    laptop.run("config", "unset", "device.metered")

    laptop.run("daemon", "restart")
    await_cause(laptop, "network")
    eventually(lambda: len(reporters()) == 1)
    manager.stop()
    await_cause(laptop, "")
    manager.start()
    await_cause(laptop, "network")
    os.kill(reporters()[0], signal.SIGKILL)
    await_cause(laptop, "")
    laptop.run("daemon", "restart")
    await_cause(laptop, "network")
    laptop.stop()
    eventually(lambda: not reporters())


@pytest.mark.slow(4)
def large_kept_files_wait_on_a_direct_path(make):
    """The server has a public address, and nobody uses the DHT."""
    nas, laptop = on_a_hotspot(make)
    manager = NetworkManager(laptop)
    manager.start()
    manager.connect()
    laptop.run("join", nas.invite(), laptop.dir, "--keep")
    await_cause(laptop, "network")

    def save_film(device, name):
        write(device.path(name), os.urandom(MIB) * 16 + b"!")

    def is_here(device, name):
        return os.path.exists(device.path(name)) and device.about(name)["local"] == 16 * MIB + 1

    save_film(nas, "awaited")
    problem = await_problem(laptop, "metered", "note")
    assert problem["text"].startswith("1 kept or pinned file over 16 MiB waits")
    save_film(laptop, "sent")
    save(nas, "small")
    eventually(lambda: is_here(nas, "sent") and is_local(laptop, "small"))
    assert laptop.about("awaited")["local"] == 0
    apply_fix(laptop, problem["fixes"][0])
    assert is_here(laptop, "awaited")

    laptop.run("daemon", "restart")  # It ends the command's exception.
    await_cause(laptop, "network")
    save_film(nas, "unkept")
    await_problem(laptop, "metered", "note")
    nas.run("keep", nas.dir, "none")
    eventually(lambda: is_here(laptop, "unkept"))


@pytest.mark.slow(15)
def large_kept_files_wait_in_a_tunnel(make):
    """They are no copy meanwhile, and travel while a command waits or once the laptop is home."""
    internet = Internet()
    dht, home, phone = Dht(internet, nodes=10, dead=0), Site(internet), Site(internet)
    nas, laptop = (home.admit(make(name, Machine)) for name in ("nas", "laptop"))
    dht.opt_in(nas, laptop)
    laptop.run("config", "set", "device.metered", "yes")
    nas.run("create", "docs", nas.dir, "--keep")
    laptop.run("join", nas.invite(), laptop.dir, "--keep")
    phone.admit(laptop)
    numbers = itertools.count()

    def save_film(extra_bytes):
        name = f"film-{next(numbers)}"
        write(nas.path(name), os.urandom(MIB) * 16 + bytes(extra_bytes))
        eventually(lambda: os.path.exists(laptop.path(name)) and not laptop.status()["fetching"]
                   and laptop.about(name)["size"] == 16 * MIB + extra_bytes)
        return name

    def is_counted(name):
        return nas.json("holders", nas.path(name))["copies"] == 1

    large, small = save_film(1), save_film(0)
    eventually(lambda: is_counted(small))
    problem = await_problem(laptop, "metered", "note")
    assert problem["text"].startswith("1 kept or pinned file over 16 MiB waits")
    assert "docs: waiting for an unmetered connection" in laptop.run("status")
    assert not is_counted(large) and laptop.about(large)["local"] == 0
    assert not nas.status()["safety"]["safe"] and not nas.status()["unavailable_files"]
    apply_fix(laptop, problem["fixes"][0])
    assert laptop.about(large)["local"] == 16 * MIB + 1
    eventually(lambda: save_film(1) and laptop.status()["files_postponed"], pause=1,
               what="the end of the command's exception")
    home.admit(laptop)
    eventually(lambda: nas.status()["safety"]["safe"])
