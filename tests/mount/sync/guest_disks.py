# SPDX-License-Identifier: MIT
"""The exchange flushes a guest's new files together.  If his folder loses some, that must not look
like a removal, which would take the originals with it."""

import os
import signal

import pytest

from devices import eventually, freeze
from disks import Disk
from exchanges import Share, files_in, put


@pytest.mark.parametrize("is_killed", [False, True], ids=["alive", "killed"])
@pytest.mark.slow(6)
def a_failed_flush_removes_no_original(make, is_killed):
    ann, fred = make("ann"), make("fred")
    ann.create()
    files = {"old": b"old"}
    put(ann.path("shop"), files)
    s = Share(ann, fred, "shop")
    ann.stop()
    disk = Disk(os.path.join(ann.home, "data", "folders", s.folder))
    ann.start()
    eventually(s.pid, what="the exchange")
    s.catch_up()

    exchange = s.pid()
    freeze(exchange)
    files |= {f"new{k}": os.urandom(500) for k in range(5)}
    put(s.ours(), {path: files[path] for path in files if path != "old"})
    disk.fail_writes()
    os.kill(exchange, signal.SIGCONT)
    eventually(lambda: s.state().get("pause") or s.state()["stuck"], what="the failure")
    if is_killed:
        s.kill()
        eventually(lambda: s.pid() not in (None, exchange), what="the next exchange")
        assert s.catch_up()["pause"]

    ann.kill()
    ann.unmount()
    disk.unplug()
    disk.accept_writes()
    disk.plug()
    ann.start()
    eventually(lambda: not s.state().get("pause"), what="the guest's folder")
    s.catch_up()
    s.await_equal()
    assert files_in(s.ours()) == files
