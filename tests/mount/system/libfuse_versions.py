# SPDX-License-Identifier: MIT
"""Mounts with a libfuse that refuses custom I/O, also when it replaces another under a daemon."""

import os

from busy_programs import go_on_over, works
from devices import eventually, helper, read, write
from released import Released
from shims import imitate
from storage import beside


@helper
def with_switch(device, name):
    """Return a function that turns an imitation on.  It does not need a new environment."""
    flag = os.path.join(device.home, name)
    imitate(device, **{name: flag})
    return lambda: write(flag, b"")


def devices_sync_without_custom_io(make):
    a, b = make("alpha"), make("beta")
    for device in a, b:
        with_switch(device, "no_custom_io")()
    a.create()
    b.join(a.invite())
    for writer, reader in (a, b), (b, a):
        write(writer.path(writer.name), b"text")
        eventually(lambda w=writer, r=reader: read(r.path(w.name)) == b"text")


def open_files_survive_an_upgrade_together_with_libfuse(make):
    a = make("alpha", Released)
    replace_library = with_switch(a, "no_custom_io")
    a.create()
    replace_library()
    go_on_over(a, works(a), a.upgrade, 1)


def a_restart_names_each_mount_that_it_loses(make):
    a = make("alpha")
    break_library = with_switch(a, "no_session")
    a.create()
    write(a.path("file"), b"text")
    other, unmounted = beside(a, "other"), beside(a, "unmounted")
    a.run("create", "other", other)
    a.run("create", "unmounted", unmounted)
    inside = os.open(unmounted, os.O_PATH)  # This keeps the daemon from noticing the unmount.
    a.run("umount", "--lazy", "unmounted")
    assert a.status("unmounted")["mount"]
    break_library()
    a.run("daemon", "restart", code=3)
    for name, path in ("docs", a.dir), ("other", other):
        assert f'lost the mount of "{name}" on {path}' in a.error
        assert f"peerfs mount {name}" in a.error
    assert "unmounted" not in a.error
    os.close(inside)
    os.unlink(a.environ["SHIM_NO_SESSION"])
    a.run("mount", "docs")
    assert read(a.path("file")) == b"text"
