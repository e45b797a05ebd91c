# SPDX-License-Identifier: MIT
"""Record which pages of a file change from one version to the next, while real programs use it."""

import contextlib
import hashlib
import random
import shutil
import sqlite3
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from filesystems import MIB, run

PAGE = 4096
SOURCES = Path(__file__).resolve().parents[2] / "src"
Pages = dict[int, bytes]  # by their offsets


class Trace(NamedTuple):
    name: str
    first: bytes
    warm_up: list[Pages]
    measured: list[Pages]

    def written(self) -> int:
        return sum(len(page) for version in self.measured for page in version.values())


def changed_pages(before: bytes, after: bytes) -> Pages:
    return {at: page for at in range(0, len(after), PAGE)
            if (page := after[at:at + PAGE]) != before[at:at + PAGE]}


def record(name: str, states: Iterator[bytes], warm_up: int) -> Trace:
    first = before = next(states)
    versions = []
    for after in states:
        versions.append(changed_pages(before, after))
        before = after
    return Trace(name, first, versions[:warm_up], versions[warm_up:])


def mail_states(path: Path, versions: int) -> Iterator[bytes]:
    """Keep 5,000 mails with a full-text index.  In each version, three arrive and five are read."""
    generator = random.Random(1)
    words = [generator.randbytes(4).hex() for _ in range(3000)]
    with contextlib.closing(sqlite3.connect(path)) as database:
        database.executescript("""
            create table mails (id integer primary key, message_id unique, sender, seen, body);
            create index by_sender on mails (sender);
            create virtual table search using fts5(body, content='')""")
        for arrivals in [5000] + [3] * versions:
            for _ in range(arrivals):
                body = " ".join(generator.choices(words, k=generator.randrange(100, 700)))
                row = database.execute(
                    "insert into mails values (null, ?, ?, 0, ?)",
                    (generator.randbytes(16).hex(), f"user{generator.randrange(900)}", body))
                database.execute("insert into search (rowid, body) values (?, ?)",
                                 (row.lastrowid, body[:1500]))
            database.executemany("update mails set seen = 1 where id = ?",
                                 [(generator.randrange(5000),) for _ in range(5)])
            database.commit()
            yield path.read_bytes()


def use_lightly(top: Path, files: list[Path], generator: random.Random) -> None:
    """Save some files as an editor does, and append to some logs."""
    for number, path in enumerate(generator.sample(files, 10)):
        temporary = path.with_suffix(".new")
        temporary.write_bytes(b"/* %d */\n" % generator.randrange(1000) + path.read_bytes())
        temporary.replace(path)
        with open(top / f"log{number % 4}", "a", encoding="ascii") as log:
            print("saved", path.name, generator.randbytes(100).hex(), file=log)
        run("sync", path)


def ext4_states(image: Path, versions: int) -> Iterator[bytes]:
    """Work on a copy of the sources of peerfs, in an ext4 of 32 MiB on a loop device."""
    generator, top = random.Random(2), image.with_suffix(".mount")
    top.mkdir()
    run("truncate", "-s", "32M", image)
    run("mkfs.ext4", "-q", "-b", str(PAGE), "-E", "lazy_itable_init=0", image)
    run("mount", "-o", "loop", image, top)
    shutil.copytree(SOURCES, top / "src")
    files = sorted(top.rglob("*.c"))
    for _ in range(1 + versions):
        use_lightly(top, files, generator)
        run("fsfreeze", "--freeze", top)
        state = image.read_bytes()
        run("fsfreeze", "--unfreeze", top)
        yield state
    run("umount", top)


def encrypted(trace: Trace) -> Trace:
    """Scramble each page as disk encryption does, so that none compresses or repeats."""
    def scramble(pages: Pages) -> Pages:
        return {at: hashlib.shake_128(b"%d " % at + page).digest(len(page))
                for at, page in pages.items()}

    return Trace("encrypted", b"".join(scramble(changed_pages(b"", trace.first)).values()),
                 list(map(scramble, trace.warm_up)), list(map(scramble, trace.measured)))


def scattered(versions: int) -> Trace:
    """Rewrite the same 60 pages of 48 MiB of random bytes."""
    generator = random.Random(3)
    first = generator.randbytes(48 * MIB)
    offsets = generator.sample(range(0, len(first), PAGE), 60)
    pages = [{at: generator.randbytes(PAGE) for at in offsets} for _ in range(2 + versions)]
    return Trace("scattered", first, pages[:2], pages[2:])


def everywhere() -> Trace:
    """Overwrite each page of 32 MiB of random bytes once, in random order and 16 versions."""
    generator = random.Random(4)
    first = generator.randbytes(32 * MIB)
    offsets = generator.sample(range(0, len(first), PAGE), len(first) // PAGE)
    return Trace("everywhere", first, [{at: generator.randbytes(PAGE) for at in offsets[k::16]}
                                       for k in range(16)], [])


def make_all(home: Path) -> list[Trace]:
    image = record("ext4", ext4_states(home / "ext4.img", 10), 5)
    return [record("mail", mail_states(home / "mail.db", 40), 20), image, encrypted(image),
            scattered(3)]
