# SPDX-License-Identifier: MIT
"""Every output gives one answer to the question whether this computer's work has left it."""

import os
import subprocess

import pytest

from devices import eventually, helper, read, write
from readiness import WAIT_READY, add_helper, await_ready, join, laptop_and_nas
from webpage import Server

pytestmark = [pytest.mark.devices, pytest.mark.data_loss]
TIMED_OUT = 7
DATA = os.urandom(3 << 20)
TAGGED = b"TAG" + DATA[3:]


@helper
def with_colleague(make):
    """Return a laptop, its keeper, and a colleague's computer that stores files on demand."""
    laptop, nas = laptop_and_nas(make)
    desk = make("desk")
    join(nas, desk, desk.dir, "--on-demand")
    desk.await_keeper()
    eventually(lambda: laptop.connected() == desk.connected() == 2)
    return laptop, nas, desk


@helper
def stop_keeper(nas, *others):
    before = [other.connected() for other in others]
    nas.stop()
    eventually(lambda: [other.connected() + 1 for other in others] == before)


@helper
def save(laptop, desk):
    write(laptop.path("video"), DATA)
    eventually(lambda: os.path.getsize(desk.path("video")) == len(DATA))


@helper
def retag(desk, laptop):
    with open(desk.path("video"), "r+b") as file:
        file.write(b"TAG")
    eventually(lambda: "desk" in laptop.run("versions", laptop.path("video")))


@helper
def all_sent(laptop, nas, desk):
    save(laptop, desk)
    laptop.run(*WAIT_READY)


@helper
def keeper_away(laptop, nas, desk):
    stop_keeper(nas, laptop, desk)
    save(laptop, desk)


@helper
def retagged_while_unsent(laptop, nas, desk):
    keeper_away(laptop, nas, desk)
    retag(desk, laptop)


@helper
def retagged_after_sending(laptop, nas, desk):
    all_sent(laptop, nas, desk)
    stop_keeper(nas, laptop, desk)
    write(laptop.path("note"), b"small")
    retag(desk, laptop)


@helper
def only_read(laptop, nas, desk):
    stop_keeper(nas, laptop, desk)
    save(desk, laptop)
    assert read(laptop.path("video")) == DATA


@pytest.mark.slow(3)
@pytest.mark.parametrize("prepare, is_unsent", [
    (all_sent, False), (keeper_away, True), (retagged_while_unsent, True),
    (retagged_after_sending, False), (only_read, False)])
def all_outputs_agree(make, prepare, is_unsent):
    laptop, nas, desk = with_colleague(make)
    prepare(laptop, nas, desk)
    state, text = (("stalled", "1 file unsent: nas is not connected") if is_unsent
                   else ("ready", "Up to date"))
    await_ready(laptop, state, text)
    folder = laptop.status()
    assert (folder["ready"]["state"], folder["ready"]["text"]) == (state, text)
    assert folder["verdict"] != "syncing"
    assert (folder["unsent"]["any"], folder["unsent"]["files"]) == (is_unsent, is_unsent)
    assert (text in laptop.run("status")) or not is_unsent
    with Server(laptop) as server:
        eventually(lambda: server.call("overview")["ready"]["text"] == text)
        assert server.call("overview")["headline"]["tone"] != "good" or not is_unsent
    if is_unsent:
        laptop.run("wait", "--ready", "--timeout", "1", code=TIMED_OUT)
    else:
        laptop.run(*WAIT_READY)
    laptop.run("wait", code=TIMED_OUT if is_unsent else 0)
    assert ("only on this computer: video" in laptop.error) == is_unsent
    laptop.run("daemon", "stop")
    assert ("only on this computer: video" in laptop.error) == is_unsent


@pytest.mark.slow(3)
def a_helper_takes_the_base_of_a_colleagues_edit(make):
    laptop, nas, desk = with_colleague(make)
    server = make("server")
    join(nas, server, "--no-mount", role="helper")
    eventually(lambda: laptop.connected() == desk.connected() == 3)
    stop_keeper(server, laptop, desk)
    retagged_while_unsent(laptop, nas, desk)
    server.run("daemon", "start")
    laptop.run(*WAIT_READY)
    laptop.stop()
    eventually(lambda: read(desk.path("video")) == TAGGED)


def a_copy_does_not_rely_on_the_author(make):
    """The author may remove the original, and would then see nothing to send."""
    laptop, nas, desk = with_colleague(make)
    keeper_away(laptop, nas, desk)
    subprocess.check_call(["cp", desk.path("video"), desk.path("copy")])
    os.unlink(desk.path("video"))
    eventually(lambda: os.listdir(laptop.dir) == ["copy"])
    laptop.run(*WAIT_READY)
    laptop.stop()
    assert read(desk.path("copy")) == DATA


@pytest.mark.parametrize("has_helper", [False, True])
def a_very_long_path_is_not_overlooked(make, has_helper):
    laptop, nas, desk = with_colleague(make) if not has_helper else (*laptop_and_nas(make), None)
    if has_helper:
        add_helper(make, laptop, nas)
    else:
        stop_keeper(nas, laptop, desk)
    os.chdir(laptop.dir)
    for _ in range(25):
        os.mkdir("d" * 200)
        os.chdir("d" * 200)
    write("file", DATA)
    os.chdir("/")
    laptop.run("wait", "--pushed")
    laptop.run("wait", "--ready", "--timeout", "2", code=TIMED_OUT)
    nas.start()
    laptop.run(*WAIT_READY)
