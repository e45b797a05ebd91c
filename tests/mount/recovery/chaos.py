# SPDX-License-Identifier: MIT
"""chaos - scripts/chaos for a short while, and that nothing is left of a run that is ended

With PEERFS_FULL=1 longer, with more devices and new seeds.
"""

import glob
import os
import random
import select
import shutil
import signal
import subprocess
import sys
import tempfile
import time

import pytest

import sandbox
from devices import PATIENCE, SOURCE, eventually, skip

CHAOS = os.path.join(SOURCE, "scripts", "chaos")


@pytest.fixture(autouse=True)
def tools():
    why = sandbox.lacking(["unshare", "nsenter", "ip", "nft", "umount"])
    if why:
        skip(why)


def remains(top):
    """Processes and mounts that have to do with a directory, and what is in it."""
    found = os.listdir(top)
    for path in glob.glob("/proc/[0-9]*/environ") + ["/proc/self/mounts"]:
        try:
            with open(path, "rb") as f:
                if top.encode() in f.read():
                    found.append(path)
        except OSError:
            pass  # it ended just now
    return found


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT, signal.SIGKILL],
                         ids=lambda number: number.name)
def ended_by(number):
    """A run that gets this signal in the middle of its work leaves nothing behind."""
    top = tempfile.mkdtemp(prefix="peerfs-chaos-test.")
    # Deaf to SIGINT, as what a shell starts with "&".
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    run = subprocess.Popen([sys.executable, CHAOS, "--seconds", str(3 * PATIENCE)],
                           stdout=subprocess.PIPE, env=dict(os.environ, TMPDIR=top))
    said = b""
    end = time.monotonic() + PATIENCE
    while b"at work" not in said and time.monotonic() < end:
        if select.select([run.stdout], [], [], 1)[0]:
            more = os.read(run.stdout.fileno(), 4096)
            if not more:
                break
            said += more
    assert b"at work" in said and len(remains(top)) > 4, said
    run.send_signal(number)
    run.wait(PATIENCE)
    try:
        eventually(lambda: not remains(top), what="the end of the run")
    finally:
        print("left:", remains(top))
    run.stdout.close()
    shutil.rmtree(top)


@pytest.mark.parametrize("nodes, seconds, seed", [
    pytest.param(3, 8, 1, id="short"),
    *(pytest.param(n, 60, None, id=f"{n}-devices", marks=pytest.mark.full) for n in (3, 5, 8))])
@pytest.mark.slow(20)
def converges(nodes, seconds, seed):
    seed = seed or random.SystemRandom().randrange(1 << 32)
    subprocess.check_call([sys.executable, CHAOS, "--nodes", str(nodes), "--seconds", str(seconds),
                           "--seed", str(seed)])
