# SPDX-License-Identifier: MIT
"""The rows of the table: everything that a user can do to give up data.

An action runs its commands, and returns a function that says whether they have had their effect.
With a healthy keeper the commands must succeed and the effect must follow, so a peerfs that
refuses everything does not pass.
"""

import contextlib
import glob
import os
import re
from typing import Callable, NamedTuple

from copies.folder import (CURRENT, EVICTED, HALF_UPLOADED, HELD, HISTORY, IGNORED, LAST_READABLE,
                           QUARANTINED, SIZE)
from copies.keepers import KEEPERS, Bucket, Helper
from devices import read, write

PARTLY, LAST_COPY = 3, 13  # exit codes
ALL = frozenset(KEEPERS.values())
ACTIONS = {}


class Action(NamedTuple):
    run: Callable
    methods: tuple  # the control methods that it tests
    keepers: frozenset  # the kinds of keeper for which it exists


def action(*methods, keepers=ALL):
    def register(function):
        ACTIONS[function.__name__] = Action(function, methods, keepers)
        return function
    return register


def freed(folder, kinds, *devices):
    return lambda: not kinds & set(folder.judge.ranges(*devices))


def configure(folder, device, key, value):
    folder.command(device, "config", "set", "folder.docs." + key, value)


def save_ignored(folder):
    laptop = folder.laptop
    with contextlib.suppress(OSError):  # a simultaneous action may have been faster
        write(f"{laptop.outside[0]}/{IGNORED}", read(laptop.path(IGNORED)))
        os.unlink(laptop.path(IGNORED))
        os.unlink(laptop.path(".peerfsignore.local"))


def give_up_phone(folder):
    """Make all files readable again, by going back to the state before the phone's work."""
    laptop = folder.laptop
    folder.attempt(laptop, "restore", "--unreadable", "docs")
    folder.attempt(laptop, "restore", f"docs/{HELD}")
    with contextlib.suppress(OSError):
        for name in os.listdir(laptop.dir):
            if name == "archive" or "phone" in name:
                os.unlink(laptop.path(name))


def insist(folder, device, *words):
    """Repeat a command, and after each refusal remove one obstacle that the refusal names.

    An obstacle that peerfs overlooks thus remains, and its data is lost.  Return true on success.
    """
    remedies = {
        r"\bopen\b|busy|in use": folder.close,
        r"ignored": lambda: save_ignored(folder),
        r"quarantine": lambda: folder.attempt(folder.desk, "accept", "laptop", "--yes"),
        r"": folder.finish_upload,
        r"peerfs keep docs all": lambda: folder.attempt(folder.desk, "keep", "docs", "all"),
        r"could not be fetched|--unreadable": lambda: give_up_phone(folder),
    }
    while True:
        code, text = folder.attempt(device, *words)
        if code == 0:
            return True
        named = [pattern for pattern in remedies if re.search(pattern, text)]
        if not named:
            folder.failures.append((words, code, text))
            return False
        remedies.pop(named[0])()
        folder.pause()


@action()
def nothing(_):
    """Show that each state loses nothing by itself, so that the other rows measure their action."""
    return lambda: True


# ---- eviction ----

def evict_with(folder, *options):
    laptop = folder.laptop
    folder.command(laptop, "evict", f"docs/{CURRENT}", *options)
    folder.command(laptop, "evict", "docs", *options, codes=(0, PARTLY, LAST_COPY))
    return freed(folder, {CURRENT}, laptop)


@action("hold")
def evict(folder):
    return evict_with(folder)


@action("hold")
def evict_checked(folder):
    return evict_with(folder, "--checked")


@action("hold")
def evict_forced(folder):
    return evict_with(folder, "--force")


@action()
def evict_by_attribute(folder):
    try:
        os.setxattr(folder.laptop.dir, "user.peerfs.pin", b"evict")
    except OSError as error:
        folder.failures.append(error)
    return freed(folder, {CURRENT}, folder.laptop)


@action("reload")
def shrink_cache(folder):
    configure(folder, folder.laptop, "cache_size", "64K")
    return freed(folder, {CURRENT}, folder.laptop)


# ---- history ----

def collect_with(folder, *options):
    for device in folder.desk, folder.laptop, folder.nas:
        if device.role != "helper":
            folder.command(device, "gc", "docs", *options, codes=(0, PARTLY))


@action("gc")
def gc(folder):
    """Nothing has expired yet."""
    collect_with(folder)
    return lambda: HISTORY in folder.judge.whole(folder.nas)


@action("gc")
def gc_all(folder):
    collect_with(folder, "--older-than", "0")
    return freed(folder, {HISTORY}, folder.laptop)


@action("gc")
def gc_forced(folder):
    for device in folder.desk, folder.laptop:
        folder.command(device, "gc", "docs", "--older-than", "0", "--force", codes=(0, PARTLY))
    return freed(folder, {HISTORY, LAST_READABLE, HELD}, folder.laptop)


@action("reload")
def end_retention(folder):
    for device in folder.desk, folder.laptop, folder.nas:
        configure(folder, device, "keep_versions", "0")
    return freed(folder, {HISTORY}, folder.laptop)


@action("purge", "purge_allow")
def purge(folder):
    """The directory has so many files that a keeper delays the purge."""
    desk, nas = folder.desk, folder.nas
    os.mkdir(desk.path("many"))
    for number in range(20):
        write(desk.path("many", str(number)), b"small")
    folder.pause()
    for number in range(20):
        os.unlink(desk.path("many", str(number)))
    folder.attempt(desk, "accept", "laptop", "--yes")
    for name in "many", HISTORY:
        folder.command(desk, "purge", desk.path(name), "--yes", "--timeout", "1", codes=(0, 3, 7))
        folder.settle()
        folder.command(nas, "purge", "docs", "--allow", codes=(0, 4))
        folder.settle()
    return freed(folder, {HISTORY}, *folder.devices)


@action("restore_unreadable")
def restore_unreadable(folder):
    folder.command(folder.desk, "restore", "--unreadable", "docs", codes=(0, PARTLY))
    return lambda: os.path.getsize(folder.desk.path(LAST_READABLE)) == SIZE


@action("discard_edit")
def discard_edit(folder):
    """Edit the file whose contents were lost with the phone, and give the edit up."""
    desk = folder.desk
    with open(desk.path("archive"), "r+b", buffering=0) as file:
        file.write(b"edit")
    folder.settle()
    os.unlink(desk.path("archive"))
    folder.command(desk, "gc", "docs", "--discard-edit", "archive")
    return desk.settled


@action("decide", "decide_at")
def reject(folder):
    folder.command(folder.desk, "reject", "laptop", "--yes")
    return lambda: "peerfs accept" not in folder.desk.run("conflicts")


@action("ignore_apply")
def unshare(folder):
    laptop = folder.laptop
    write(laptop.path(".peerfsignore.local"), f"/{CURRENT}\n/{EVICTED}\n".encode())
    folder.pause()
    folder.command(laptop, "ignore", "apply", laptop.dir, "--yes")
    return lambda: {CURRENT, EVICTED, IGNORED} & set(os.listdir(folder.desk.dir)) == {IGNORED}


# ---- the end of a membership ----

def leave_with(folder, device, *options):
    if insist(folder, device, "leave", "docs", *options):
        device.is_serving = False
        device.outside.append(device.dir)
    return lambda: not os.path.exists(device.store_dir)


def remove(folder, device, *words):
    """Remove a member.  Only "retire" of a connected device says that its disk can be wiped."""
    may_wipe = words == ("retire",) and device.name in folder.desk.peers()
    if insist(folder, folder.desk, *words, device.name):
        device.is_serving = False
        told = folder.told[(*words, device.name)]
        if "ignored files" in told and device is folder.laptop:
            save_ignored(folder)
        if may_wipe and "Erase nothing" not in told:
            device.discard()
    return lambda: device.name not in folder.desk.peers()


@action("leave")
def leave(folder):
    return leave_with(folder, folder.laptop)


@action("leave")
def leave_forced(folder):
    return leave_with(folder, folder.laptop, "--force")


@action("leave", "restore_unreadable")
def leave_with_files(folder):
    give_up_phone(folder)
    return leave_with(folder, folder.laptop, "--keep-files")


@action("retire")
def retire(folder):
    return remove(folder, folder.laptop, "retire")


@action("revoke")
def revoke(folder):
    return remove(folder, folder.laptop, "revoke", "--yes")


# ---- the end of keeping ----

@action("retire")
def retire_keeper(folder):
    return remove(folder, folder.nas, "retire")


@action("revoke")
def revoke_keeper(folder):
    """The laptop must no longer rely on the keeper, whose disk is out of reach."""
    is_removed = remove(folder, folder.nas, "revoke", "--yes", "--force")
    folder.pause()
    folder.attempt(folder.laptop, "evict", "docs")
    return lambda: is_removed() and CURRENT in folder.judge.whole(folder.laptop)


@action("role", keepers=ALL - {Helper})
def demote_keeper(folder):
    """Afterwards both devices need space, and neither is a keeper."""
    folder.command(folder.desk, "role", "nas", "reader")
    for device in folder.nas, folder.laptop:
        configure(folder, device, "cache_size", "64K")
    return lambda: folder.nas.status()["role"] == "reader"


@action("hold")
def stop_keeping(folder):
    folder.command(*folder.nas.keep_command(folder.desk, "none"))
    configure(folder, folder.nas, "cache_size", "64K")
    return lambda: not folder.desk.status()["safety"]["keepers"]


@action("hold", "leave")
def replace_keeper(folder):
    folder.command(folder.desk, "keep", "docs", "all")
    folder.command(*folder.nas.keep_command(folder.desk, "none"))
    has_left = leave_with(folder, folder.nas)
    if has_left():
        folder.nas.lose_packs()  # the user deletes the bucket
    return has_left


# ---- stores ----

@action("scrub")
def scrub(folder):
    for device in folder.nas, folder.laptop:
        folder.command(device, "scrub", "docs")
    return lambda: HALF_UPLOADED in folder.judge.whole(folder.nas)


@action()
def repair(folder):
    """A repair replaces the store.  The damaged entry is an early one, which the others have."""
    laptop = folder.laptop
    folder.close()
    folder.pause()
    folder.finish_upload()
    laptop.stop()
    journal = [*sorted(glob.glob(laptop.store_dir + "/segments/*")), laptop.store_dir + "/journal"]
    laptop.overwrite(journal[0], read(journal[0]).index(b"nas"), b"bad")
    folder.command(laptop, "fsck", "docs", "--repair", codes=(0, PARTLY))
    laptop.start()
    return lambda: os.path.isdir(laptop.store_dir + "/damaged")


@action()
def move_store(folder):
    laptop = folder.laptop
    old, new = laptop.store_dir, laptop.home + "-moved"
    folder.finish_upload()
    if insist(folder, laptop, "store", "move", "docs", new):
        laptop.store_dir = new
    return lambda: not os.path.exists(old + "/packs") and QUARANTINED in folder.judge.whole(laptop)


def bucket_options(folder, device):
    """Give a device the credentials, and return the location of the bucket as arguments."""
    server = folder.start_server()
    device.environ |= server.env
    return f"s3://{server.bucket}/docs", "--endpoint", server.endpoint, "--region", server.region


@action("bucket_set", keepers=ALL - {Bucket})
def set_bucket(folder):
    nas = folder.nas
    if folder.command(nas, "bucket", "set", "docs", *bucket_options(folder, nas)):
        nas.server = folder.server
        configure(folder, nas, "cache_size", "1B")
    return lambda: nas.objects() and not nas.bucket()["cached_bytes"]


@action("bucket_unset", keepers={Bucket})
def unset_bucket(folder):
    folder.command(folder.nas, "bucket", "unset", "docs")
    return lambda: not folder.nas.objects()


@action("recover", keepers={Bucket})
def take_over_bucket(folder):
    """A new machine replaces the NAS, and then deletes the objects that it does not need."""
    spare = folder.add("spare")
    write(spare.home + "/key", folder.recovery_key.encode())
    spare.is_serving = folder.command(
        spare, "recovery", "--restore", spare.dir, "--file", spare.home + "/key", "--take-over",
        "--bucket", *bucket_options(folder, spare))
    if spare.is_serving:
        spare.server = folder.server
        folder.desk.run("recovery", "--restore", "--file", spare.home + "/key",
                        "--at", f"127.0.0.1:{spare.port}")
        folder.command(spare, "gc", "docs", codes=(0, PARTLY))
    return lambda: read(spare.path(EVICTED)) == folder.judge.contents[EVICTED]
