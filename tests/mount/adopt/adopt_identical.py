# SPDX-License-Identifier: MIT
"""join --adopt, when both computers have the same files already"""

import os
import pathlib
import random
import re

from adopting import aside, mounted, put
from devices import eventually, read

MIB = 1 << 20


def share(a, b, files):
    """Put the files into a's new folder, and into the directory that b will adopt."""
    a.create()
    put(a.dir, files)
    put(b.dir, files)
    eventually(lambda: not a.status()["files_unsealed"])


def assert_has_offline(device, other, files):
    other.stop()
    device.kill()
    device.start()
    assert [name for name in files if read(device.path(name)) != files[name]] == []


def packs(device):
    return [path for path in pathlib.Path(device.status()["store"], "packs").rglob("*")
            if path.is_file()]


def nothing_is_downloaded(make):
    """Under 2 % cross the network, also for a keeper and after the folder's key has changed."""
    a, b, c = make("alpha"), make("beta"), make("gamma")
    files = {f"photos/{n}": random.randbytes(50_000 + n) for n in range(20)}
    files |= {"video": random.randbytes(18 * MIB), "text": random.randbytes(MIB).hex().encode(),
              "repeats": b"x" * (2 * MIB), "odd \udcff": random.randbytes(MIB), "tiny": b"1",
              "holes": bytes(MIB) + random.randbytes(MIB) + bytes(MIB)}
    share(a, b, files)
    c.join(a.invite())
    a.run("revoke", "gamma")
    c.stop()
    result = b.json("join", a.invite(), b.dir, "--adopt", "--move", "--keep")["adopted"][0]
    assert result["already_present"] == result["removed"] == len(files), result
    b.run("wait", "--pulled")
    traffic = int(re.search(rb"lo: *(\d+)", read("/proc/net/dev"))[1])
    assert traffic < 0.02 * sum(map(len, files.values())), traffic
    assert_has_offline(b, a, files)


def small_files(make):
    a, b = make("alpha"), make("beta")
    files = {f"{n}": random.randbytes(random.randrange(2000, 50_000)) for n in range(300)}
    share(a, b, files)
    b.run("join", a.invite(), b.dir, "--adopt")
    assert b.status()["fetched_bytes"] == 0
    assert b.json("peers")["peers"][0]["received_bytes"] < 0.02 * sum(map(len, files.values()))
    assert_has_offline(b, a, files)


def the_inviter_publishes_first(make):
    """Otherwise a distant joiner would adopt into a folder that still looks empty."""
    a = make("alpha")
    a.create()
    put(a.dir, {"file": b"1"})
    assert not a.settled()
    a.invite()
    eventually(a.settled)


def differing_files_are_listed(make):
    a, b = make("alpha"), make("beta")
    share(a, b, {"dir/new.txt": random.randbytes(MIB), "old.txt": b"folder"})
    changed = read(b.path("dir/new.txt"))[:-4] + b"edit"
    put(b.dir, {"dir/new.txt": changed, "old.txt": b"mine"})
    os.utime(b.path("old.txt"), (1, 1))
    text = b.run("join", a.invite(), b.dir, "--adopt")
    assert "  dir/new.txt and dir/new (from beta).txt [newer]\n" in text, text
    assert "  old.txt [newer] and old (from beta).txt\n" in text, text
    assert text.count("backups may skip") == 1
    assert read(b.path("dir/new (from beta).txt")) == changed


def a_wrong_header_stores_nothing(make):
    """No ciphertext is kept under a nonce that does not give the expected block."""
    a, b = make("alpha"), make("beta")
    files = {"file": random.randbytes(10_000)}
    share(a, b, files)
    (pack,), nonce = packs(a), random.randbytes(24)
    with open(pack, "r+b") as f:
        f.seek(f.read().index(b"PFSC") + 16)
        f.write(nonce)
    b.run("config", "set", "folder.docs.read_timeout", "1s")
    b.run("join", a.invite(), b.dir, "--adopt", "--move")
    assert packs(b) and not any(nonce in read(path) for path in packs(b))
    assert_has_offline(b, a, {"file (from beta)": files["file"]})


def moving_below_keep_free(make):
    """Moved files are stored although downloads are not."""
    a, b = make("alpha"), make("beta")
    files = {"large": random.randbytes(6 * MIB), "small": random.randbytes(5000)}
    share(a, b, files)
    with mounted(b.home + "-disk", "-t", "tmpfs", "-o", "size=64m", "tmpfs"):
        b.run("config", "set", "folder.docs.store", b.home + "-disk/store")
        b.run("config", "set", "folder.docs.keep_free", "64M")
        b.run("join", a.invite(), b.dir, "--adopt", "--move")
        assert not os.path.exists(aside(b))
        assert_has_offline(b, a, files)
