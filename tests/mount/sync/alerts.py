# SPDX-License-Identifier: MIT
"""With brake = warn, a mass change is applied whole and raises an alert until someone decides."""

import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import eventually, read, same, write
from mass_changes import FILES, count, share


def alerts(device):
    return [(alert["name"], alert["files"]) for alert in device.status()["alerts"]]


def held(device):
    return [x["name"] for x in device.status()["set_aside"] if x["why"] == "mass change"]


def is_intact(device):
    return all(read(device.path("d", f"f{k}")) == b"%d\n" % k for k in reversed(range(FILES)))


@pytest.mark.slow(5)
def removal_is_rejected(make):
    """The alert is on every device, survives a lost index, and a rejection leaves later work."""
    a, b, c = make("alpha"), make("beta"), make("gamma")
    share(a, b, c)
    assert all(d.run("config", "get", "folder.docs.brake").strip() == "warn" for d in (a, b))
    os.chmod(a.path("d", "f1"), 0o600)
    os.setxattr(a.path("d", "f1"), "user.k", b"v")
    os.link(a.path("d", "f2"), a.path("d", "link"))
    os.symlink("f3", a.path("d", "symlink"))
    os.mkdir(a.path("d", "empty"), 0o700)
    before = same(a, b)
    mtime = os.stat(a.path("d", "f1")).st_mtime_ns
    c.stop()
    c.unmount()
    shutil.rmtree(b.path("d"))
    write(b.path("report"), b"later work")
    b.run("wait", "--pushed")
    shutil.rmtree(os.path.join(c.home, "data", "folders", "docs", "index"))
    c.start()
    expected = [("beta", FILES + 3)]
    eventually(lambda: all(alerts(d) == expected for d in (a, b, c)), what="the alerts")
    assert list(same(a, b, c)) == ["report"]
    for d in (a, b, c):
        assert "peerfs reject beta docs" in d.run("status", code=None)
        assert "mass change by beta" in d.log_text()
    a.kill()
    a.unmount()

    def has_let_go():  # a killed daemon holds the store until its last thread has ended
        a.run("fsck", "docs", "--rebuild", code=None)
        return "the daemon is using it" not in a.error

    eventually(has_let_go, what="the store's lock")
    assert a.code == 0, a.error
    a.start()
    assert alerts(a) == expected
    os.mkdir(a.path("d"))
    write(a.path("d", "f7"), b"new")
    out = a.run("reject", "beta")
    assert "restored 1,102 entries" in out and "d/f7 (name taken)" in out, out
    eventually(lambda: not any(alerts(d) for d in (a, b, c)), what="the end of the alerts")
    now = same(a, b, c)
    assert now.pop("report")[1] == b"later work" and now.pop("d/f7")[1] == b"new"
    del before["d/f7"]
    assert now == before
    assert os.path.samefile(c.path("d", "f2"), c.path("d", "link"))
    assert os.getxattr(c.path("d", "f1"), "user.k") == b"v"
    assert os.stat(c.path("d", "f1")).st_mtime_ns == mtime
    a.run("reject", "beta", code=4)


@pytest.mark.full
def work_without_a_pause_stays(make):
    """Edits, a commit and a git gc right after a mass removal stay, and are listed briefly."""
    a, b = make("alpha"), make("beta")
    share(a, b)

    def shell(device, script):
        env = {"PATH": os.environ["PATH"], "HOME": device.home,
               "GIT_AUTHOR_NAME": "n", "GIT_COMMITTER_NAME": "n", "EMAIL": "n@example.org"}
        return subprocess.check_output(["sh", "-ec", script], cwd=device.path(), env=env, text=True)

    edit = "for i in $(seq 15); do echo %s >s$i; done"
    shell(a, f"git init -q r; cd r; {edit % 'v1'}; git add .; git commit -qm v1")
    same(a, b)
    shell(b, f"rm -r d; cd r; {edit % 'v2'}; git commit -qam v2; git gc -q")
    before = same(a, b)
    os.mkdir(a.path("d"))
    write(a.path("d", "f7"), b"new")
    out = a.run("reject", "beta")
    assert "restored 1,099 entries" in out and "reverted" not in out, out
    assert "entries:\n  d/f7 (name taken)\n" in out and len(out.splitlines()) <= 23, out
    now = same(a, b)
    assert {path: now[path] for path in now if path.startswith("r")} == before
    assert shell(a, "cd r; git log --format=%s; git status --short") == "v2\nv1\n"


@pytest.mark.full
def two_devices_reject_at_once(make):
    a, b, c = make("alpha"), make("beta"), make("gamma")
    share(a, b, c)
    for k in range(FILES):
        if k % 2:
            os.unlink(b.path("d", f"f{k}"))
        write(b.path("d", f"f{k}"), b"pay %d" % k)
    same(a, b, c)
    for d in (a, c):
        d.run("pause")
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda d: d.run("reject", "beta"), (a, c)))
    for d in (a, c):
        d.run("resume")
    eventually(lambda: all(d.connected() == 2 for d in (a, b, c)), what="connections")
    for d in (a, c):
        d.run("wait", "--pushed")
    assert len(same(a, b, c)) == FILES + 1 and is_intact(b)
    assert not any(alerts(d) or d.status()["conflicts"] for d in (a, b, c))


def held_changes_are_told(make):
    """With brake = yes the author learns of the hold, and a rejection lists what it sets aside."""
    a, b = make("alpha"), make("beta")
    a.run("config", "set", "folder.docs.brake", "yes")
    share(a, b)
    assert a.run("config", "get", "folder.docs.brake").strip() == "yes"
    shutil.rmtree(b.path("d"))
    os.mkdir(b.path("work"))
    write(b.path("work", "report"), b"later work")
    b.run("wait", "--pushed", code=4)
    assert '"alpha" holds' in b.error and "peerfs accept beta docs" in b.error, b.error
    assert "held back by alpha" in b.log_text()
    assert "alpha has quarantined" in b.run("status", code=None)
    assert "except on computers that hold" in b.run("accept", "beta")
    assert not alerts(a) and not alerts(b) and held(a) == ["beta"]
    eventually(lambda: not any(p["lacks_bundles"] for p in b.json("peers")["peers"]),
               what="all of beta's changes on alpha")
    out = a.run("reject", "beta")
    assert "set aside the creation of 2 entries:\n  work/report\n  work\n" in out, out
    assert "set aside the removal of" in out, out
    eventually(lambda: count(b) == count(a), what="the rejection on beta")
    b.run("wait", "--pushed")


@pytest.mark.slow(5)
def retire_waits_for_work_after_a_held_change(make):
    a, b, c = make("alpha"), make("beta"), make("gamma")
    a.run("config", "set", "folder.docs.brake", "yes")
    share(a, b, c)
    shutil.rmtree(b.path("d"))
    eventually(lambda: not os.path.exists(c.path("d")), what="the removal on gamma")
    write(c.path("report"), contents := os.urandom(100_000))
    eventually(lambda: "gamma" in str(a.status()["set_aside"]), what="the waiting change")
    a.run("retire", "gamma", code=13)
    a.run("accept", "beta")
    eventually(lambda: os.path.exists(a.path("report")) and not a.status()["set_aside"]
               and os.path.getsize(a.path("report")) == len(contents), what="the report")
    a.run("retire", "gamma")
    assert read(a.path("report")) == contents
