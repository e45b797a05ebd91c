# SPDX-License-Identifier: MIT
"""Deleted files do not expire while the files that replace them have reached no keeper."""

import base64
import os
import shlex
import shutil
import subprocess

import pytest

from buckets import MIB, check_files, put
from devices import eventually, helper, pair, read, write
from papers import make_own
from terminal import Terminal

pytestmark = pytest.mark.devices
ERASE = "gc", "docs", "--older-than", "0"
WORKLOADS = {
    "gzip": "gzip -1 -r photos",
    # At the advised time, the log has a name but no version yet.
    "logged": "{ gzip -1 photos/large photos/small && echo done; } >photos/log",
    "tar": "tar -I 'gzip -1' -cf new.tgz photos && rm -r photos",
    "remove-files": "tar -I 'gzip -1' -cf new.tgz --remove-files photos",
    "overwrite": "tar c photos | gzip -1 >archive && rm -r photos",
}


@helper
def fill(laptop):
    os.makedirs(laptop.path("work/photos"))
    put(laptop, **{"work/archive": 5000, "older": 5000})
    files = put(laptop, **{"work/photos/small": 10})
    # Its compressed form shares no chunk with it, and takes over a minute at the lowest rate.
    files["work/photos/large"] = base64.b64encode(os.urandom(4 * MIB))
    write(laptop.path("work/photos/large"), files["work/photos/large"])
    laptop.await_keeper()
    laptop.run("wait", "docs", "--copies", "1")
    return files


@helper
def replace(laptop, desk, workload):
    os.unlink(laptop.path("older"))
    subprocess.run(WORKLOADS[workload], shell=True, check=True, cwd=laptop.path("work"))
    os.mkdir(laptop.path("done"))
    eventually(lambda: os.path.exists(desk.path("done")), what="the deletions")


@helper
def begin_upload(make, workload):
    desk, laptop = pair(make)
    make_own(desk, laptop)
    eventually(lambda: not laptop.status()["keeps_env_personal"], what="the returned yes")
    for device in desk, laptop:
        device.run("keep", "docs", "all")
    files = fill(laptop)
    laptop.run("limit", "docs", "--lan-up", "64K")
    replace(laptop, desk, workload)
    return desk, laptop, files


@helper
def lose(laptop, desk):
    laptop.run("pause")
    laptop.stop()
    eventually(lambda: not desk.connected(), what="the disconnection")


@helper
def advice(device):
    """Return the words of the restore that status offers, without its target; or None."""
    for problem in device.status()["problems"]:
        if problem["id"] == "undelivered":
            return shlex.split(problem["fixes"][0]["command"])[1:-1]
    return None


@helper
def follow_advice(device):
    """Return the restored contents of work/photos/large."""
    eventually(lambda: advice(device), what="the advice")
    target = os.path.join(device.home, "restored")
    os.mkdir(target)
    device.run(*advice(device), target)
    (found,) = [at for at, _, names in os.walk(target) if "large" in names]
    assert any(name.startswith("small") for name in os.listdir(found))
    return read(os.path.join(found, "large"))


@pytest.mark.parametrize("workload", WORKLOADS)
def the_last_whole_state_outlives_the_laptop(make, workload):
    desk, laptop, files = begin_upload(make, workload)
    assert not advice(desk) and not advice(laptop)
    lose(laptop, desk)
    eventually(lambda: "its new files have not arrived" in desk.run("status", code=None))
    assert advice(desk)[1].startswith(desk.path("work"))
    desk.run("retire", "beta")
    desk.run("restore", "--unreadable", "docs", code=0 if workload == "overwrite" else 3)
    os.rename(desk.path("work"), desk.path("broken"))
    desk.run(*ERASE, code=3)
    assert "peerfs status docs" in desk.error and "--force" not in desk.error
    desk.stop()
    desk.run("fsck", "docs", "--rebuild", code=None)
    desk.start()
    desk.run(*ERASE, code=3)
    assert follow_advice(desk) == files["work/photos/large"]
    desk.run("restore", desk.path("older"))  # It is one of the laptop's last deletions.
    assert os.path.getsize(desk.path("older")) == 5000
    assert desk.json(*ERASE, "--force")["folders"][0]["erased"] >= 4 * MIB
    desk.run(*ERASE)
    assert not advice(desk)


@pytest.mark.slow(4)
def the_note_ends_when_the_deleted_files_are_back(make):
    desk, laptop, _ = begin_upload(make, "overwrite")
    lose(laptop, desk)
    desk.run("retire", "beta")
    desk.run("restore", "--unreadable", "docs")
    eventually(lambda: "does not bring deleted files back" in desk.run("status"), what="the note")
    desk.run("restore", desk.path("work/photos"), desk.path("older"))
    eventually(lambda: not advice(desk), what="the end of the note")


@pytest.mark.slow(4)
def removing_the_unreadable_file_gives_up_nothing(make):
    desk, laptop, files = begin_upload(make, "gzip")
    lose(laptop, desk)
    desk.run("retire", "beta")
    os.unlink(desk.path("work/photos/large.gz"))
    for _ in range(2):
        desk.run(*ERASE, code=3)
    assert follow_advice(desk) == files["work/photos/large"]
    assert desk.json(*ERASE, "--force")["folders"][0]["erased"] >= 4 * MIB
    desk.run(*ERASE)
    assert not advice(desk)


@pytest.mark.slow(4)
@pytest.mark.parametrize("answer", ["", "y"])
def a_typed_gc_asks(make, answer):
    desk, laptop, _ = begin_upload(make, "tar")
    lose(laptop, desk)
    desk.run("retire", "beta")
    text = Terminal(desk, *ERASE).answer(answer).finish(0 if answer else 13)
    assert "3 deleted or replaced versions" in text
    assert desk.json(*ERASE, "--dry-run")["folders"][0]["held_versions"] == (0 if answer else 3)


@pytest.mark.slow(4)
def a_helper_keeps_what_it_has_no_replacement_for(make):
    laptop, nas = make("laptop"), make("nas")
    laptop.create()
    nas.run("join", laptop.invite("--role", "helper"))
    laptop.run("keep", "docs", "all", "--helper", "nas")
    files = fill(laptop)
    laptop.run("evict", laptop.path("work/photos"))
    laptop.run("limit", "docs", "--lan-up", "64K")
    put(laptop, replacement=16 * MIB)
    os.unlink(laptop.path("work/photos/large"))
    laptop.run("config", "set", "folder.docs.keep_versions", "0")
    for device in laptop, nas:
        device.run("gc", "docs")
    # The helper can promise the restored version only after it has the earlier replacement.
    laptop.run("restore", laptop.path("work/photos/large"), code=3)
    assert "not confirmed" in laptop.error
    check_files(laptop, files)


@pytest.mark.slow(4)
def a_full_keeper_can_give_the_held_versions_up(make):
    nas, laptop = pair(make)
    nas.run("keep", "docs", "all")
    fill(laptop)
    nas.run("config", "set", "folder.docs.keep_free", "1000T")
    eventually(lambda: nas.status()["streaming"], what="the lack of space")
    replace(laptop, nas, "gzip")
    said = nas.run(*ERASE, code=3) + nas.error
    assert "what they wait for: peerfs status docs" in said and "--force" not in said
    assert nas.json(*ERASE, "--force")["folders"][0]["erased"] >= 4 * MIB


@helper
def move_to_other_folder(make, is_sent):
    """Let a laptop move a photo from docs to pics.  The desk keeps both."""
    desk, laptop = pair(make)
    desk.run("keep", "docs", "all")
    desk.run("create", "pics", desk.dir + "-pics", "--keep")
    laptop.run("join", desk.run("invite", "pics", "--print").strip(), laptop.dir + "-pics")
    files = put(laptop, photo=4 * MIB)
    laptop.await_keeper()
    laptop.run("wait", "docs", "--copies", "1")
    if not is_sent:
        laptop.run("pause", "pics")
    shutil.move(laptop.path("photo"), laptop.dir + "-pics")
    if is_sent:
        laptop.run("wait", "pics", "--copies", "1")
    eventually(lambda: not os.listdir(desk.dir), what="the deletion")
    return desk, laptop, files


@pytest.mark.slow(4)
def a_file_that_was_moved_to_another_folder_outlives_the_laptop(make):
    desk, laptop, files = move_to_other_folder(make, is_sent=False)
    laptop.stop()
    eventually(lambda: not desk.connected(), what="the disconnection")
    desk.run("retire", "beta")
    assert "by an absent computer in its last days" in desk.run(*ERASE, code=3)
    desk.run("config", "set", "folder.docs.keep_versions", "0")
    assert "in its last days" not in desk.run("status", "docs", code=None)
    desk.run("config", "set", "folder.docs.keep_free", "1000T")
    eventually(lambda: "in its last days" in desk.run("status", "docs", code=None),
               what="the note about the space")
    desk.run("config", "unset", "folder.docs.keep_free")
    desk.run("restore", desk.path("photo"))
    check_files(desk, files)


@pytest.mark.slow(4)
@pytest.mark.parametrize("command", ["leave", "retire"])
@pytest.mark.parametrize("is_sent", [True, False])
def the_last_deletions_expire_if_the_device_has_sent_everything(make, command, is_sent):
    desk, laptop, _ = move_to_other_folder(make, is_sent)
    if command == "leave":
        laptop.run("leave", "docs")
    else:
        desk.run("retire", "beta", "docs")
    result = desk.json(*ERASE, "--dry-run")["folders"][0]
    assert result["held_versions"] == (0 if is_sent else 1)


@pytest.mark.slow(3)
def the_only_held_versions_do_not_leave(make):
    desk, laptop = pair(make)
    desk.run("config", "set", "folder.docs.working_set", "0")
    put(desk, photo=100_000)
    eventually(lambda: os.path.exists(laptop.path("photo"))
               and os.path.getsize(laptop.path("photo")), what="the file")
    put(laptop, archive=100_000)
    os.unlink(laptop.path("photo"))
    eventually(lambda: os.listdir(desk.dir) == ["archive"]
               and os.path.getsize(desk.path("archive")), what="the deletion")
    lose(laptop, desk)
    desk.run("retire", "beta")
    make("other").join(desk.invite())
    desk.run("role", "other", "admin")
    desk.run("leave", "docs", code=13)
    assert "replacements have not arrived" in desk.error
