# SPDX-License-Identifier: MIT
"""The figures of bench/local/local.py: each a function that works in all places and prints lines"""

import os
import pathlib
import shutil
import signal
import sqlite3
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor, wait

from pair import show, wait_for
from places import places, work

SOURCE = pathlib.Path(__file__).resolve().parents[2]


def files(options):
    """operations on 10,000 files in one directory, then the same files after a new mount"""
    count = options.count or 10000
    with places(options) as made:
        work(options, made, "mkdir", count)
        work(options, made, "rmdir", count)
        work(options, made, "write", count, "setup")
        for what, number in ("stat", count), ("readdir", 1), ("list", 1), ("read", count):
            for place in made:
                place.again()
            work(options, made, what, number, f"{what}-first")
            work(options, made, what, number, f"{what}-again")


def run(*words, **more):
    subprocess.run([str(word) for word in words], check=True, stdout=subprocess.DEVNULL,
                   stderr=subprocess.DEVNULL, **more)


def programs(options):
    """tar, git and rm with this project's own source and history"""
    with places(options) as made:
        top = made[0].dir
        run("git", "clone", "--bare", SOURCE, top / "bare")
        run("git", "-C", top / "bare", "archive", "-o", top / "source.tar", "HEAD")
        for what, job in (
                ("untar", lambda d: run("tar", "-xf", top / "source.tar", "-C", d / "dir")),
                ("clone", lambda d: run("git", "clone", "--no-local", top / "bare", d / "clone")),
                ("status-first", lambda d: run("git", "-C", d / "clone", "status")),
                ("status", lambda d: run("git", "-C", d / "clone", "status")),
                ("rm", lambda d: run("rm", "-rf", d / "dir"))):
            # git reads again every file that is of the same second as its index: of the last to
            # clone, unless the first status writes that in another.
            if what == "status-first":
                time.sleep(1.1)
            for place in made:
                place.measure(what, lambda job=job, place=place: job(place.dir))


def counted(place, name, field):
    """A number that /proc has about its daemon."""
    text = pathlib.Path(f"/proc/{place.process.pid}/{name}").read_text()
    return int(text.split(f"{field}:")[1].split()[0])


def until_sealed(peerfs):
    """Seconds from now until the large file is sealed."""
    begun = time.monotonic()
    wait_for("the sealing", lambda: os.getxattr(peerfs.dir / "dir/large", "user.peerfs.state")
             == b"local", 3600, 0.01)
    return time.monotonic() - begun


def large(options):
    """a large file: written and synced, read, overwritten here and there; MiB by MiB"""
    count = options.count or 2048
    with places(options, ("passthrough", "splicing", "peerfs")) as made:
        work(options, made, "fill", count)
        peerfs = made[-1]
        show("peerfs-fill-sealed", until_sealed(peerfs), "s")
        for place in made:
            place.again()
        work(options, made, "scan", count, "setup")
        work(options, made, "scan", count, "scan-warm")
        for what, number in ("overwrite", 10000), ("overwrite-sync", 1000):
            before = counted(peerfs, "io", "wchar")
            work(options, made, what, number)
            show(f"peerfs-{what}-sealed", until_sealed(peerfs), "s")
            show(f"peerfs-{what}-amplified",
                 (counted(peerfs, "io", "wchar") - before) / (number * 4096), "times")


def copy(options):
    """1 GiB that is sealed is copied as by cp; meant for --dir on ext4"""
    with places(options, ("native", "peerfs")) as made:
        work(options, made, "fill", options.count or 1024)
        until_sealed(made[-1])
        work(options, made, "copy", 1)


def stream(options):
    """16 GiB are written in one go, beside the sealing alone of a sixteenth; takes --dir with
    room for twice that"""
    count = options.count or 16384
    with places(options, ("peerfs",)) as made:
        work(options, made, "fill", count // 16)
        show("sealer-stream", until_sealed(made[0]) * 1e6 / (count // 16), "us")
    with places(options, ("peerfs",)) as made, ThreadPoolExecutor() as pool:
        begun, most, segments = time.monotonic(), 0, 0
        writer = pool.submit(work, options, made, "fill", count, "turn")
        while wait([writer], 0.1).not_done:
            most = max(most, anonymous(made[0]))
            segments = max(segments, len(os.listdir(made[0].dir.parent / "store/data")))
        writer.result()
        show("peerfs-stream", (time.monotonic() - begun) * 1e6 / count, "us")
        show("peerfs-stream-sealed", until_sealed(made[0]), "s")
        show("peerfs-stream-memory", most, "MiB")
        show("peerfs-stream-log", segments * 64, "MiB")


def transactions(path, mode, number):
    base = sqlite3.connect(path, isolation_level=None)
    base.execute(f"pragma journal_mode = {mode}")
    base.execute("create table t (k integer primary key, v text)")
    for k in range(number):
        base.execute("insert into t (v) values (?)", (f"{k} " * 20,))
    base.close()


def sqlite(options):
    """2,000 transactions with a write-ahead log, 200 with a rollback journal"""
    with places(options) as made:
        for mode, number in ("wal", 2000), ("delete", 200):
            for place in made:
                place.measure(f"sqlite-{mode}", lambda place=place, mode=mode, number=number:
                              transactions(place.dir / mode, mode, number))


def million(options):
    """from the start of the daemon to the first listing, clean and after kill -9"""
    count = options.count or 1000000
    with places(options, ("peerfs",)) as (peerfs,):
        for k in range(0, count, 1000):
            below = peerfs.dir / f"{k:07}"
            below.mkdir()
            for n in range(min(1000, count - k)):
                os.mknod(below / str(n), 0o644)
        for what, how in ("clean", signal.SIGTERM), ("killed", signal.SIGKILL):
            (peerfs.dir / what).mkdir()
            peerfs.stop(how)
            begun = time.monotonic()
            peerfs.start()
            os.listdir(peerfs.dir)
            show(f"peerfs-million-{what}", time.monotonic() - begun, "s")
    shutil.rmtree(peerfs.dir, ignore_errors=True)


def anonymous(place):
    """Memory of its daemon that no file stands behind, in MiB."""
    return counted(place, "status", "RssAnon") / 1024


def memory(options):
    """memory of the daemon and size of the index: busy, idle and listed, from 10,000 files on"""
    with places(options, ("peerfs",)) as (peerfs,):
        made = 0
        for size, count in ("few", 10000), ("many", options.count or 1000000):
            busy = 0
            for k in range(made, count, 1000):
                below = peerfs.dir / f"{k:07}"
                below.mkdir()
                for n in range(1000):
                    with open(below / str(n), "w", encoding="utf-8") as file:
                        file.write(f"{k} {n}")
                busy = max(busy, anonymous(peerfs))
            made = count
            index = peerfs.dir.parent / "store" / "index"
            peerfs.rest()
            show(f"peerfs-memory-{size}-busy", busy, "MiB")
            show(f"peerfs-memory-{size}-idle", anonymous(peerfs), "MiB")
            run("du", "-s", peerfs.dir)
            peerfs.rest()
            show(f"peerfs-memory-{size}-listed", anonymous(peerfs), "MiB")
            peerfs.again()
            peerfs.rest()
            show(f"peerfs-memory-{size}-started", anonymous(peerfs), "MiB")
            show(f"peerfs-index-{size}",
                 sum(f.stat().st_blocks * 512 for f in index.rglob("*")) / count, "B/file")


FIGURES = {"files": files, "programs": programs, "large": large, "copy": copy, "stream": stream,
           "sqlite": sqlite, "million": million, "memory": memory}

# figure, reference, at least so many times as fast
AIMS = (
    ("stat-first", "passthrough", 1), ("readdir-first", "passthrough", 1),
    ("list-first", "passthrough", 1),
    ("stat-again", "native", 0.9), ("readdir-again", "native", 0.9), ("list-again", "native", 0.9),
    ("read-first", "passthrough", 1), ("read-again", "passthrough", 1.8),
    ("status", "native", 0.6),
    ("fill", "passthrough", 1), ("fill", "splicing", 1),
    ("scan-warm", "passthrough", 0.95), ("scan-warm", "splicing", 0.95),
    ("overwrite", "passthrough", 1), ("overwrite-sync", "passthrough", 1),
    ("sqlite-wal", "passthrough", 1), ("sqlite-delete", "passthrough", 1),
    ("copy", "native", 2), ("stream", "sealer", 0.8))
