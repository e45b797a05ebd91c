# SPDX-License-Identifier: MIT
"""Commands that go back in time wait for a save that is still being ingested, and only for that."""

import os
import shutil
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

from daemons import restart
from devices import eventually, read
from freedesktop import files, meet, put
from mass_changes import names
from shifts import HOUR, advance, pair_with_clock
from shims import SHIM, slow_save


@pytest.fixture
def devices(make):
    a, b, later = pair_with_clock(make)
    a.environ["LD_PRELOAD"] += " " + SHIM
    a.environ["SHIM_HOLD_READ"] = a.home + "/data/hold"
    restart(a)
    return a, b, later


def restore_does_not_wait_for_another_file(devices):
    a, b, _ = devices
    expected = put(a, "letters/one", "letters/two")
    meet(a, b)
    with slow_save(a, "video"):
        a.run("restore", a.path("letters"), "--at", "now", "--to", a.home)
    assert {f"letters/{name}": read(f"{a.home}/letters/{name}")
            for name in os.listdir(f"{a.home}/letters")} == expected


@pytest.mark.slow(3)
def reject_waits_for_a_long_ingestion(devices):
    a, b, later = devices
    expected = put(a, *names("d", 24), *names("rest", 40))
    later(2 * HOUR)
    with ThreadPoolExecutor(1) as pool:
        with slow_save(a, "d/0") as expected["d/0"]:
            shutil.rmtree(a.path("d"))
            eventually(lambda: a.status()["alerts"])
            rejecting = pool.submit(a.run, "reject", a.name)
            for _ in range(3):
                advance(a, 20)
                assert not wait([rejecting], timeout=0.5).done, rejecting.result()
        rejecting.result()
    meet(a, b)
    assert files(a) == files(b) == expected
