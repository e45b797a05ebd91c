# SPDX-License-Identifier: MIT
"""peerfs-s3 comes and goes with the daemon under a real systemd, from fstab, and on a late disk."""

import subprocess

import pytest

from buckets import MIB, Keeper, WithBucket, check_files, put, start_server
from devices import eventually, helper, mounted, write
from logins import Login, Service
from machine import User, sh
from storage import store_on_disk

with_systemd = pytest.mark.machine(systemd=True)


class KeepingLogin(WithBucket, Login):
    pass


class KeepingUser(WithBucket, User):
    pass


class KeepingService(WithBucket, Service):
    pass


@helper
def user_with_bucket(make, kind):
    """Return a user whose only file is in the bucket alone, and the checksum of that file."""
    server, user = start_server(make), make("user", kind)
    user.create()
    user.run("keep", "docs", "all")
    user.use(server)
    checksum = user.shell("head -c 2M /dev/urandom | tee docs/file | sha256sum")
    user.drop_cache()
    return user, checksum


def wait_for_the_end(device):
    eventually(lambda: not device.programs() and not device.supervisors(), what="the programs' end")


@with_systemd
@pytest.mark.full
def the_user_unit(make):
    user, checksum = user_with_bucket(make, KeepingLogin)
    user.run("autostart", "on")
    user.log_out()
    wait_for_the_end(user)
    user.log_in()
    eventually(user.in_unit, what="the unit")
    assert user.shell("sha256sum <docs/file") == checksum
    for command in ("systemctl --user reload peerfs", "peerfs autostart off"):
        user.drop_cache()
        user.shell(command)
        assert user.shell("sha256sum <docs/file") == checksum
    user.run("daemon", "stop")
    wait_for_the_end(user)


@with_systemd
@pytest.mark.full
def the_system_unit_and_a_crash(make):
    user, checksum = user_with_bucket(make, KeepingUser)
    user.run("daemon", "stop")
    sh("systemctl", "start", "peerfs@" + user.name)
    crashed = user.pid()
    user.kill(crashed)
    eventually(lambda: sh("systemctl", "show", "--value", "-p", "SubState", "peerfs@" + user.name)
               == "running" and user.pid() != crashed, what="the next daemon")
    assert user.shell("sha256sum <docs/file") == checksum
    sh("systemctl", "stop", "peerfs@" + user.name)
    wait_for_the_end(user)


@with_systemd
@pytest.mark.slow(8)
def the_helper_unit(make):
    server = start_server(make)
    laptop, vault = make("laptop", User), make("vault", KeepingService)
    laptop.create()
    vault.run("init", "--name", "vault")
    sh("systemctl", "start", "peerfs-helper")
    vault.run("join", laptop.invite("--role", "helper"), "--at", "127.0.0.1")
    vault.use(server)
    laptop.run("keep", "docs", "all", "--helper", "vault")
    checksum = laptop.shell("head -c 2M /dev/urandom | tee docs/file | sha256sum")
    laptop.run("wait", "docs", "--copies", "1")
    sh("systemctl", "stop", "peerfs-helper")
    wait_for_the_end(vault)

    for verb in ("start", "reload", "restart"):
        sh("systemctl", verb, "peerfs-helper")
        eventually(lambda: vault.connected() == 1 == laptop.connected(), what="a connection")
        laptop.run("wait", "docs", "--copies", "1")
        laptop.run("evict", "docs")
        vault.drop_cache()
        assert laptop.shell("sha256sum <docs/file") == checksum
    sh("systemctl", "stop", "peerfs-helper")
    wait_for_the_end(vault)


@pytest.mark.machine
@pytest.mark.full
def from_fstab(make):
    user, checksum = user_with_bucket(make, KeepingUser)
    user.run("daemon", "stop")
    write("/etc/fstab", f"peerfs:docs {user.dir} fuse.peerfs noauto 0 0\n".encode())
    subprocess.check_call(["mount", user.dir])
    assert user.shell("sha256sum <docs/file") == checksum


@pytest.mark.full
def a_locked_key_and_a_late_disk(make):
    server, keeper = start_server(make), make("keeper", Keeper)
    disk, plug_in = store_on_disk(keeper)
    plug_in()
    keeper.start()
    keeper.run("keep", "docs", "all")
    keeper.use(server)
    files = put(keeper, film=MIB)
    keeper.drop_cache()
    keeper.run("passphrase", typed="secret\nsecret\n")
    keeper.run("lock")
    wait_for_the_end(keeper)
    subprocess.check_call(["umount", disk])

    keeper.run("unlock", typed="secret\n")
    plug_in()
    eventually(lambda: mounted(keeper.dir), what="the mount")
    check_files(keeper, files)
    keeper.run("lock")
