# SPDX-License-Identifier: MIT
"""Journals are compacted in the background, and a compacted store still does everything."""

import os
import shutil

from devices import eventually, helper, pair, read, same, tree, write


@helper
def journal_bytes(store):
    names = ["journal"]
    if os.path.isdir(store + "/segments"):
        names += ["segments/" + name for name in os.listdir(store + "/segments") if name != "new"]
    return sum(os.path.getsize(os.path.join(store, name)) for name in names)


@helper
def work(device, rounds):
    """Create, rewrite, replace and remove files, both shared and ignored ones."""
    for n in range(rounds):
        for suffix in ".txt", ".o":
            write(device.path(f"{n % 20}{suffix}"), os.urandom(3000))
            write(device.path("new" + suffix), b"%d" % n)
            os.rename(device.path("new" + suffix), device.path("replaced" + suffix))


def logs_are_truncated_when_the_retention_time_has_passed(make):
    """The checkpoint comes from gc, but the truncation and the compaction come by themselves."""
    a, b = pair(make)
    stores = [d.status()["store"] for d in (a, b)]
    work(a, 20)
    for _ in range(8):
        os.setxattr(a.path("0.txt"), "user.filler", os.urandom(60000))
    os.removexattr(a.path("0.txt"), "user.filler")
    same(a, b)
    a.run("gc")
    assert a.status()["checkpoints"]["latest"] and not a.status()["checkpoints"]["truncated"]
    assert all(journal_bytes(store) > 8 * 60000 for store in stores)
    for d in a, b:
        d.run("config", "set", "folder.docs.keep_versions", "0")
    eventually(lambda: all(d.status()["journal_bytes"] < 60000 for d in (a, b)),
               what="the journals to shrink")

    shown = tree(a.dir)
    for d, store in zip((a, b), stores):
        d.unmount()
        d.stop()
        assert "index: matches the journal" in d.run("fsck", "docs")
        shutil.rmtree(store + "/index")
        d.start()
        assert tree(d.dir) == shown
    write(b.path("later"), b"after the floor")
    same(a, b)


def journals_shrink_at_rest(make):
    a, b = pair(make)
    store = a.status()["store"]
    write(a.path(".peerfsignore"), b"*.o\n")
    work(a, 150)
    shared = {name: read(a.path(name)) for name in os.listdir(a.dir) if name.endswith(".txt")}
    a.run("wait", "--pushed")
    eventually(lambda: a.status()["journal_bytes"] <= 1.2 * b.status()["journal_bytes"],
               seconds=120, what="the author's journal to shrink")
    eventually(lambda: os.path.getsize(store + "/private/journal") < 2000, seconds=120,
               what="the journal of ignored files to be compacted")
    assert journal_bytes(store + "/private") < 21 * 700 + 3000
    assert a.status()["journal_bytes"] == journal_bytes(store)

    # Bundles are served from the segments, and a live restart reads them.
    b.unmount()
    b.stop()
    a.run("daemon", "restart")
    c = make("gamma")
    c.join(a.invite())
    c.run("wait", "--pulled")
    assert {name: read(c.path(name)) for name in shared} == shared

    shown, versions = tree(a.dir), a.json("versions", a.path("0.txt"))["versions"]
    a.unmount()
    a.stop()
    assert "index: matches the journal" in a.run("fsck", "docs")
    assert "no problems found" in a.run("fsck", store + "/private")
    shutil.rmtree(store + "/index")
    shutil.rmtree(store + "/private/index")
    a.start()
    assert tree(a.dir) == shown
    assert len(a.json("versions", a.path("0.txt"))["versions"]) == len(versions) > 1
