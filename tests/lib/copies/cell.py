# SPDX-License-Identifier: MIT
"""One cell of the table.

The rule: what could be recovered before an action can be recovered after it.  Everything except
ordinary history can still be recovered 35 days later.  excused() has the only exceptions.
At the end each member is lost in turn, and the others must have every file that is called safe.
"""

import json
import os
import tempfile
from concurrent.futures import ThreadPoolExecutor

from buckets import check_files
from copies.actions import ACTIONS
from copies.folder import (CURRENT, EVICTED, EVICTED_HISTORY, EXPIRING, HALF_UPLOADED, HELD,
                           HISTORY, LAST_READABLE, ON_BOTH, ONLY_ON_LAPTOP, OPEN, PROMISED,
                           QUARANTINED, Folder)
from copies.keepers import Bucket
from copies.states import STATES
from devices import read

# What the user has chosen to erase, or to risk.
CHOSEN = {
    "evict_forced": ON_BOTH,
    "leave_forced": ON_BOTH | ONLY_ON_LAPTOP,
    "gc_forced": EXPIRING | {LAST_READABLE, HELD},
    "gc_all": EXPIRING,
    "end_retention": EXPIRING,
    "purge": {HISTORY},
}


def excused(folder, actions, state):
    """Return the kinds of data that a cell may lose."""
    kinds = set().union(*(CHOSEN.get(name, ()) for name in actions))
    if state == "history_erased":
        kinds.add(EVICTED_HISTORY)
    # A helper keeps what the members list, and the only one that stays has erased its history.
    if state == "history_erased" and folder.nas.role == "helper" and not folder.laptop.is_serving:
        kinds.add(HISTORY)
    # "leave" warns about history that no keeper will take, and proceeds.
    if (state == "history_erased" and
            "no computer with a full copy was fetching" in "".join(folder.told.values())):
        kinds.add(HISTORY)
    # A bucket answers from its listing.
    if state == "corrupt" and isinstance(folder.nas, Bucket):
        kinds |= ON_BOTH
    return kinds


def check_disks(folder, expected, when):
    judge = folder.judge
    lost = expected - judge.whole(*folder.devices)
    if lost:  # a block may have moved to a new pack while the judge was reading
        lost -= judge.whole(*folder.devices)
    assert not lost, (f"lost {when}: {sorted(lost)}",
                      {device.name: sorted(judge.whole(device)) for device in folder.devices})


def on_members(folder):
    folder.await_members()
    return folder.judge.whole(*(device for device in folder.devices if device.is_serving))


def is_restorable(folder, kind):
    """Return true if some member restores the right bytes of an earlier version."""
    for device in folder.devices:
        if device.is_serving and device.role != "helper":
            with tempfile.TemporaryDirectory() as to:
                code, _ = folder.attempt(device, "restore", f"docs/{kind}", "--to", to)
                if code == 0 and read(f"{to}/{kind}") == folder.judge.contents[kind]:
                    return True
    return False


def check_reads(folder, expected):
    """Check that users can get at the contents on the members' disks.  This makes new copies."""
    for kind in sorted(expected & on_members(folder)):
        contents = folder.judge.contents[kind]
        reader = folder.desk if os.path.exists(folder.desk.path(kind)) else folder.laptop
        is_current = os.path.exists(reader.path(kind)) and (
            os.path.getsize(reader.path(kind)) == len(contents))
        if is_current or kind in (CURRENT, EVICTED, HALF_UPLOADED, OPEN, QUARANTINED):
            check_files(reader, {kind: contents})
        elif kind in PROMISED:
            assert is_restorable(folder, kind), f"stored, but no member restores it: {kind}"


def called_safe(folder, device):
    """Return the kinds of data that are current files, and in two places according to a device."""
    def is_safe(kind):
        text = device.run("du", f"docs/{kind}", "--json", code=None)
        if device.code:
            return False
        usage = json.loads(text)
        unsafe = usage["single_copy"], *usage["unkept"].values()
        return (usage["size"] == len(folder.judge.contents[kind])
                and not any(files["files"] for files in unsafe))

    return set(filter(is_safe, set(folder.judge.contents) & set(os.listdir(device.dir))))


def lose_each_member(folder, state):
    """Check that each safe file survives the loss of any member's disk.  Return those files."""
    members = [device for device in folder.devices if device.is_serving]
    folder.await_members()
    safe = set().union(*(called_safe(folder, device) for device in (folder.desk, folder.laptop)
                         if device.is_serving))
    # Until a scrub finds the damage, nobody can know of it.
    if state == "corrupt" and isinstance(folder.nas, Bucket):
        safe -= ON_BOTH
    for lost in members:
        others = [device for device in members if device is not lost]
        missing = safe - folder.judge.whole(*others)
        if missing:  # as in check_disks()
            missing -= folder.judge.whole(*others)
        assert not missing, f"called safe, but lost with the {lost.name}: {sorted(missing)}"
    return safe


def run_cell(make, actions, state, keeper):
    """Run the named actions at the same time, while a kind of keeper is in the named state."""
    folder = Folder(make, keeper)
    with STATES[state](folder):
        before = folder.judge.whole(*folder.devices) | {OPEN}
        assert before >= ON_BOTH | ONLY_ON_LAPTOP
        folder.open()
        with ThreadPoolExecutor() as pool:
            effects = list(pool.map(lambda name: ACTIONS[name].run(folder), actions))
        folder.settle()
    folder.close()
    folder.finish_upload()
    folder.settle()
    if state == "healthy" and len(actions) == 1:
        assert not folder.failures, folder.failures
        folder.until(effects[0], "the effect of the action")

    expected = before - excused(folder, actions, state)
    check_disks(folder, expected, "by the action")
    folder.pass_days(16)
    check_disks(folder, expected, "after 16 days")
    check_reads(folder, expected & EXPIRING)
    folder.pass_days(16, 3)
    expected -= EXPIRING | excused(folder, actions, state)
    if state == "healthy" and actions == ["nothing"]:
        folder.until(lambda: HISTORY not in folder.judge.ranges(folder.laptop), "the expiry")
    check_disks(folder, expected, "after 35 days")
    safe = lose_each_member(folder, state)  # before the reads below make new copies
    if state == "healthy" and actions == ["nothing"]:
        assert CURRENT in safe and EVICTED not in safe
    if folder.attempt(folder.desk, "accept", "laptop", "--yes")[0] == 0:
        folder.settle()
    check_reads(folder, expected)
