# SPDX-License-Identifier: MIT
"""A gateway that was restored from a backup lets nobody back in.  Other accidents end nothing."""

import os
import urllib.parse

import pytest

import restoring
from devices import eventually, helper, pair, read, write
from webpage import PASSWORD, Gateway


def notes(device):
    return {note["id"] for note in device.json("status")["device_problems"]} - {"dht_offer"}


def await_gateway(gateway):
    def answers():
        try:
            return gateway.request("GET", "/")[0] == 200
        except OSError:
            return False

    eventually(answers, what="the gateway")


@helper
class Credentials:
    """A phone's login, a link, and the shared password with a login."""

    def __init__(self, gateway):
        self.gateway, self.phone = gateway, gateway.phone()
        self.link = urllib.parse.urlsplit(gateway.device.json("link", "docs/f")["url"]).path
        gateway.device.run("web", "password", typed=PASSWORD)
        assert gateway.log_in(PASSWORD) == 200

    def work(self):
        await_gateway(self.gateway)
        return [self.phone.folders() is not None, self.gateway.get(self.link)[0] == 200,
                self.gateway.folders() is not None]


@pytest.mark.slow(3)
@pytest.mark.parametrize("restore", [restoring.restore_files, restoring.restore_in_place,
                                     restoring.restore_image])
def a_restore_ends_all_credentials(make, restore):
    nas, laptop = pair(make)
    write(nas.path("f"), b"text")
    old = Credentials(Gateway(nas))
    assert old.work() == [True] * 3
    nas.stop()
    backup = restoring.back_up(nas)
    nas.start()
    if restore is restoring.restore_image:  # Only a member that has a later change can tell.
        write(nas.path("later"), b"text")
        eventually(lambda: read(laptop.path("later")) == b"text", what="the later change")
    nas.stop()
    restore(nas, backup)
    nas.start()
    if restore is restoring.restore_image:
        eventually(lambda: notes(nas), what="the member's news")
    assert old.work() == [False] * 3
    assert old.gateway.log_in(PASSWORD) != 200 or old.gateway.folders() is None
    assert notes(nas) == {"restored"} and not notes(laptop)
    status = " ".join(nas.run("status", code=None).split())
    assert "was restored from a backup" in status and "peerfs own" in status
    assert "peerfs web password" in status

    new = Credentials(old.gateway)
    nas.stop()
    nas.start()
    assert new.work() == [True] * 3 and old.work()[:2] == [False] * 2


@pytest.mark.slow(3)
def a_restart_a_moved_store_and_a_crash_end_nothing(make):
    nas = make("nas")
    nas.create()
    write(nas.path("f"), b"text")
    credentials = Credentials(Gateway(nas))
    nas.run("daemon", "restart")
    nas.run("store", "move", "docs", nas.home + "-disk")
    assert credentials.work() == [True] * 3 and not notes(nas)
    nas.kill()
    nas.start()
    assert credentials.work() == [True] * 3 and notes(nas) == {"crashed"}
    nas.stop()
    nas.start()
    for command in "status", "doctor":
        assert "an earlier daemon crashed or was killed" in nas.run(command, code=None)


def a_restore_under_the_running_daemon_is_found_at_the_next_start(make):
    nas = make("nas")
    nas.create()
    record = nas.home + "/data/last-run"
    backup = read(record)
    nas.run("daemon", "restart")
    write(record, backup)
    nas.stop()
    nas.start()
    assert notes(nas) == {"restored"}


def a_backup_of_the_last_release_is_found_by_a_later_change(make):
    nas, laptop = pair(make)
    write(nas.path("earlier"), b"text")
    nas.stop()
    backup = restoring.back_up(nas)
    os.unlink(backup + "/data/last-run")  # That release has no such file.
    nas.start()
    write(nas.path("later"), b"text")
    eventually(lambda: read(laptop.path("later")) == b"text", what="the later change")
    nas.stop()
    restoring.restore_files(nas, backup)
    nas.start()
    eventually(lambda: os.path.exists(nas.path("later")), what="the member's news")
    assert notes(nas) == {"restored"}


@pytest.mark.slow(3)
def a_rollback_is_found_although_the_computer_has_written_since(make):
    nas, laptop = pair(make)
    stale = make("stale")
    stale.join(nas.invite())
    stale.stop()
    nas.stop()
    backup = restoring.back_up(nas)
    nas.start()
    write(nas.path("later"), b"text")
    eventually(lambda: read(laptop.path("later")) == b"text", what="the later change")
    laptop.stop()
    nas.stop()
    restoring.restore_image(nas, backup)
    nas.start()
    stale.start()
    for name in "abc":  # The log gets longer than the one that the laptop has.
        write(nas.path(name), b"text")
        eventually(lambda n=name: read(stale.path(n)) == b"text", what="the new change")
    assert not notes(nas)
    laptop.start()
    eventually(lambda: notes(nas) == {"restored"}, what="the fork")
