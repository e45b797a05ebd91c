# SPDX-License-Identifier: MIT
"""The supervisor and its companions stay in the daemon's unit, whichever session runs a command.

The machine has a real systemd, and only loopback.
"""


import contextlib
import os
import shutil
import subprocess

import pytest

from buckets import processes
from devices import eventually, helper, read, skip, write
from logins import Login, login_with_folder, with_folder
from machine import BUILD, INSTALLED, SANITIZERS, UNITS, sh
from released import Released

pytestmark = pytest.mark.machine(systemd=True)


def supervisors():
    return processes(lambda words, _: words[1:] in (["daemon", "hook", "companions", ""],
                                                    ["daemon", "hook", "buckets", ""]))


def companions():
    """Return the main processes of peerfs-reach.  Each leads a session."""
    found = []
    for pid in processes(lambda words, _: words[0].endswith("/peerfs-reach")):
        with contextlib.suppress(ProcessLookupError):
            if os.getsid(pid) == pid:
                found.append(pid)
    return found


def run_and_log_out(user, command):
    """Run a command in a unit of its own.  systemd then kills all that it has left behind."""
    write(UNITS + "/session.service",
          f"[Service]\nType=oneshot\nUser={user.name}\nKillSignal=SIGKILL\n"
          f"Environment=ASAN_OPTIONS={SANITIZERS}\nExecStart={INSTALLED} {command}\n".encode())
    sh("systemctl", "daemon-reload")
    sh("systemctl", "start", "session")


def install(build):
    """Replace the machine's programs, as dpkg does."""
    if not os.access(build + "/peerfs-reach", os.X_OK):
        skip("no peerfs-reach in " + build)
    for path in ("bin/peerfs", "sbin/peerfsd", "sbin/peerfs-poke", "sbin/peerfs-reach"):
        shutil.copy(os.path.join(build, os.path.basename(path)), "/usr/local/new")
        os.rename("/usr/local/new", "/usr/local/" + path)


def check_in_unit(user, unit, dht):
    """Wait for exactly one supervisor and companion, which run the installed programs."""
    def places():
        return [(os.readlink(f"/proc/{pid}/exe"),
                 read(f"/proc/{pid}/cgroup").decode().strip().rpartition("/")[2])
                for pid in supervisors() + companions()]

    expected = [(INSTALLED, unit)] + [("/usr/local/sbin/peerfs-reach", unit)] * dht
    eventually(lambda: places() == expected)
    eventually(lambda: user.json("status")["dht"]["state"] == ("idle" if dht else "off"))
    assert user.shell("cat docs/f") == "text"


@helper
def user_in_unit(make, kind):
    """Return a user whose daemon runs in a unit, and that unit's name."""
    if not shutil.which("peerfs-reach"):
        skip("peerfs-reach was not built")
    user = login_with_folder(make) if kind == "user" else with_folder(make)
    user.run("config", "set", "device.dht_nodes", "127.0.0.1:9")
    if isinstance(user, Login):
        user.run("autostart", "on")
        return user, "peerfs.service"
    user.run("daemon", "stop")
    sh("systemctl", "start", "peerfs@" + user.name)
    return user, f"peerfs@{user.name}.service"


def check_jobs(user, unit, expected):
    """Wait until these hooks and a peerfs-poke for each of these mounts run, all in the unit."""
    def is_job(words, _):
        return words[0] == "peerfs-poke" or (words[1:3] == ["daemon", "hook"]
                                             and words[3] in ("disks", "metered", "offers"))

    def jobs():
        return {(os.path.basename(read(f"/proc/{pid}/cmdline").decode().split("\0")[-2]),
                 read(f"/proc/{pid}/cgroup").decode().strip().rpartition("/")[2])
                for pid in processes(is_job)}

    eventually(lambda: jobs() == {(name, unit) for name in expected})
    eventually(lambda: all(f["inotify"] for f in user.json("status")["folders"]))


@contextlib.contextmanager
def bus_without_network_manager(user):
    """Give the user a system bus on which the hook "metered" waits for NetworkManager."""
    if not shutil.which("dbus-daemon"):
        skip("no dbus-daemon")
    os.makedirs("/etc/NetworkManager", exist_ok=True)
    address = f"unix:path={user.home}/bus"
    words = user.command("dbus-daemon", "--session", "--print-address", "--address=" + address)
    with subprocess.Popen(words, stdout=subprocess.PIPE) as bus:
        try:
            assert bus.stdout.readline()
            user.environ["DBUS_SYSTEM_BUS_ADDRESS"] = address
            user.shell("systemctl --user import-environment DBUS_SYSTEM_BUS_ADDRESS")
            yield
        finally:
            bus.kill()


def replaced_programs():
    """Return the command lines of the processes whose program file has been replaced."""
    return [read(f"/proc/{pid}/cmdline") for pid in processes(lambda words, _: "peerfs" in words[0])
            if os.readlink(f"/proc/{pid}/exe").endswith(" (deleted)")]


def sleeps_for_ever(pid):
    call = read(f"/proc/{pid}/syscall").split()
    return b"poll" in read(f"/proc/{pid}/wchan") and int(call[3], 16) & 0xffffffff in (0, 2**32 - 1)


@pytest.mark.slow(3)
def a_logout_ends_nothing(make):
    user, unit = user_in_unit(make, "user")
    check_in_unit(user, unit, dht=False)
    daemon, (supervisor,) = user.pid(), supervisors()
    eventually(lambda: sleeps_for_ever(supervisor))

    user.run("config", "set", "device.dht", "yes")
    check_in_unit(user, unit, dht=True)
    for command in "config set device.dht no", "config set device.dht yes", "daemon restart":
        before = companions()
        install(BUILD)
        run_and_log_out(user, command)
        assert not set(before) & set(companions())
    check_in_unit(user, unit, dht=True)
    assert (user.pid(), supervisors()) == (daemon, [supervisor])
    eventually(lambda: sleeps_for_ever(supervisor))

    user.run("autostart", "off")
    check_in_unit(user, read("/proc/self/cgroup").decode().strip().rpartition("/")[2], dht=True)
    run_and_log_out(user, "autostart on")
    check_in_unit(user, unit, dht=True)
    user.shell("systemctl --user stop peerfs")
    eventually(lambda: not supervisors() + companions())


@pytest.mark.slow(3)
def crashes(make):
    user, unit = user_in_unit(make, "system")
    run_and_log_out(user, "config set device.dht yes")
    check_in_unit(user, unit, dht=True)

    user.kill(*companions())
    check_in_unit(user, unit, dht=True)

    survivors = companions()
    user.kill(*supervisors())
    user.run("daemon", "start")
    assert len(supervisors()) == 1 and companions() == survivors
    run_and_log_out(user, "daemon restart")
    check_in_unit(user, unit, dht=True)

    crashed = supervisors()
    user.kill()
    eventually(lambda: supervisors() not in ([], crashed))
    eventually(lambda: sh("systemctl", "show", "--value", "-p", "SubState", unit) == "running")
    check_in_unit(user, unit, dht=True)


@pytest.mark.slow(3)
@pytest.mark.parametrize("kind, dht, by", [
    ("user", False, "restart"), ("user", True, "restart"), ("system", True, "reload"),
    pytest.param("system", False, "restart", marks=pytest.mark.full),
    pytest.param("user", False, "reload", marks=pytest.mark.full)])
def an_upgrade(make, kind, dht, by):
    install(Released.build)
    user, unit = user_in_unit(make, kind)
    if dht:
        user.run("config", "set", "device.dht", "yes")
        eventually(lambda: len(supervisors()) == len(companions()) == 1)
    finish_write = user.hold(user.path("open"))
    install(BUILD)
    old = supervisors(), companions()
    if dht:
        user.run("daemon", "start")
        assert (supervisors(), companions()) == old

    if by == "restart":
        run_and_log_out(user, "daemon restart")
    elif kind == "user":
        user.shell("systemctl --user reload peerfs")
    else:
        sh("systemctl", "reload", unit)
    check_in_unit(user, unit, dht)
    assert finish_write("word") and user.shell("cat docs/open") == "word"
    run_and_log_out(user, "config set device.dht yes")
    check_in_unit(user, unit, dht=True)


@pytest.mark.slow(3)
def pokes_and_hooks_are_in_the_unit(make):
    """The unit replaces those of a session, and commands leave none in theirs."""
    user = make("user", Login)
    with bus_without_network_manager(user):
        user.shell("mkdir disk")
        user.run("create", "away", user.home + "/away", "--store", user.home + "/disk/store")
        user.run("daemon", "stop")
        user.shell("mv disk unplugged")
        user.run("config", "set", "device.keep_offers", user.home)
        user.create()
        jobs = {"docs", "disks", "metered", "offers"}
        check_jobs(user, read("/proc/self/cgroup").decode().strip().rpartition("/")[2], jobs)
        user.run("autostart", "on")
        check_jobs(user, "peerfs.service", jobs)

        install(BUILD)
        run_and_log_out(user, "daemon restart")
        check_jobs(user, "peerfs.service", jobs)
        eventually(lambda: not replaced_programs())
        run_and_log_out(user, f"create notes {user.home}/notes")
        check_jobs(user, "peerfs.service", jobs | {"notes"})


@pytest.mark.slow(3)
def an_upgrade_leaves_peerfs_poke_in_the_unit(make):
    install(Released.build)
    user, unit = user_in_unit(make, "system")
    install(BUILD)
    user.run("create", "notes", user.home + "/notes")
    eventually(lambda: user.status("notes")["inotify"])
    run_and_log_out(user, "daemon restart")
    check_jobs(user, unit, {"docs", "notes"})


@pytest.mark.slow(3)
def an_upgrade_replaces_the_hooks_of_only_its_device(make):
    def hooks():
        return processes(lambda words, _: words[1:4] == ["daemon", "hook", "offers"])

    install(Released.build)
    user = make("user", Login)
    with bus_without_network_manager(user):
        user.shell("mkdir disk")
        user.run("create", "away", user.home + "/away", "--store", user.home + "/disk/store")
        user.run("daemon", "stop")
        user.shell("mv disk unplugged")
        user.create()
        user.run("config", "set", "device.keep_offers", user.home)
        user.run("autostart", "on")
        jobs = {"docs", "disks", "metered", "offers"}
        check_jobs(user, "peerfs.service", jobs)
        install(BUILD)
        user.shell("systemctl --user reload peerfs")
        check_jobs(user, "peerfs.service", jobs)
        eventually(lambda: not replaced_programs())

        user.shell("mv unplugged disk")
        eventually(lambda: f"{user.home}/away " in read("/proc/mounts").decode())
        eventually(lambda: len(hooks()) == 1)
        [own] = hooks()
        user.shell("export PEERFS_HOME=$HOME/second; "
                   "for step in start restart stop; do peerfs daemon $step; done")
        assert own in hooks()


def a_mount_that_the_supervisor_cannot_see_has_events(make):
    user = with_folder(make)
    create = user.command(INSTALLED, "create", "notes", user.home + "/notes")
    subprocess.run(["unshare", "--mount", *create], env=user.environ, check=True)
    eventually(lambda: user.status("notes")["inotify"])
