#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure the worst uncached lookup during each request and command that only reads.

One folder has files with many versions, and another has many files.  Prints lines
"name value unit" for bench/report.py.  Run it through bench/isolated.

The methods are compared with the daemon's tables, so a new one must be added to requests() or to
NOT_READING.  A release that lacks a method or a command is measured without it.
"""

import argparse
import contextlib
import itertools
import json
import os
import random
import re
import select
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, scratch, show, wait_for  # noqa: E402

Json = dict[str, Any]

PAGE, DATABASE_PAGES = 4096, 4096
FILE_BYTES = 1200  # too large to be part of a change, so it needs a keeper's confirmation
DEPTH = 200
PAUSE_SECONDS = 0.002
UNKNOWN_METHOD, UNKNOWN_COMMAND = 12, 2
NAMES = itertools.count()

NOT_READING = set("""
    approve bucket_retry bucket_set bucket_unset claim claim_end create
    decide decide_at decline discard_edit end_mount hold ignore_announced ignore_apply invite
    invite_for invite_until join label look mkdir mount note_doubled offer offer_obstacle
    offer_until own owner_key poke purge_allow put_back recover recover_read_only release reload
    rename renew resolve resolve_whole restart restore_unreadable retire revoke role scrub seed
    set_paper sheet stop sync_blocks trust_owner_key trust_paper uninvite uninvite_one until upload
    yield""".split())
# These take a descriptor.  The commands "restore --to" and "join" use them.
WITH_DESCRIPTOR = {"past_read", "compare_version"}


# ---- the requests ----

def requests(folder: str, path: Path, moment_ms: int) -> Iterator[tuple[str, str, Json]]:
    """Yield a label, the method and the parameters of each request about a path."""
    at, here = moment_ms << 16 | 0xFFFF, {"path": str(path)}
    for method in ("status", "why", "survey", "list", "list_sorted", "list_entry", "ignore_list",
                   "file_info", "uploads", "versions", "merge", "purge"):
        yield method, method, here
    if not path.is_file():
        yield "versions-below", "versions", here | {"below": True}
    yield "changes", "changes", here | {"since_ms": 1}
    yield "changes-recent", "changes", here | {"since_ms": moment_ms}
    yield "uploads-recent", "uploads", here | {"since_ms": moment_ms, "until_ms": 2 * moment_ms}
    yield "search", "search", here | {"words": "no such name"}
    yield "past", "past", here | {"at": at}
    yield "restore", "restore", here | {"at": at, "to": "/"}  # only the choice of a version
    yield "former_entries", "former_entries", here | {"size": FILE_BYTES}
    yield "former_entries-empty", "former_entries", here | {"size": 0}
    yield "upload_check", "upload_check", here | {"size": 1, "keep_both": True}
    yield "delete-dry-run", "delete", here | {"dry_run": True}
    yield "resolve_plan", "resolve_plan", {"paths": [here], "keep": folder}
    for what in "pushed", "copies", "fetched":
        yield f"wait-{what}", "wait", here | {"what": what, "copies": 1}
        yield f"progress-{what}", "progress", here | {"what": what, "copies": 1, "count": True}


def folder_requests(folder: str, member: str) -> Iterator[tuple[str, str, Json]]:
    """Yield the same for each request about a whole folder or device."""
    for method in "status", "metrics", "activity", "offers", "paper", "dht":
        yield method, method, {}
    for method in ("folder", "peers", "conflicts", "claims", "invitations", "bucket_status",
                   "bucket_wait", "purge_wait"):
        yield method, method, {"name": folder}
    yield "status-polls", "status", {"polls": True}
    yield "gc-dry-run", "gc", {"name": folder, "dry_run": True, "older_than_ms": 0}
    yield "leave-check", "leave", {"name": folder, "check": True, "losses": True}
    yield "computer", "computer", {"device": member}
    yield "stranded", "stranded", {"device": member}


COMMANDS = (("status",), ("doctor",), ("metrics",), ("conflicts",), ("claims",), ("log",),
            ("peers",), ("devices",), ("gc", "--dry-run"),
            ("gc", "--dry-run", "--older-than", "1s"))
PATH_COMMANDS = (("ls",), ("du",), ("holders",))


def check_coverage() -> None:
    """Exit if the daemon's tables have a method that is neither measured nor excluded."""
    sources = Path(__file__).resolve().parents[2] / "src/daemon/rpc"
    row = re.compile(r'\{"(\w+)",[^{}]*(?:KEEPS_DATA|MAY_DESTROY)\}')
    methods = {name for file in sources.rglob("*.c") for name in row.findall(file.read_text())}
    measured = {method for _, method, _ in (*requests("", Path(), 0), *folder_requests("", ""))}
    if forgotten := methods - measured - NOT_READING - WITH_DESCRIPTOR:
        sys.exit(f"add these methods to {__file__}: {', '.join(sorted(forgotten))}")


def send(device: Device, method: str, parameters: Json) -> socket.socket:
    client = socket.socket(socket.AF_UNIX)
    client.connect(str(device.home / "run/ctl.sock"))
    client.sendall(json.dumps({"method": method, "parameters": parameters}).encode() + b"\0")
    return client


def receive(client: socket.socket) -> Json:
    """Return the parameters of a reply or of an error."""
    reply = bytearray()
    with client:
        while not reply.endswith(b"\0"):
            part = client.recv(1 << 20)
            if not part:
                sys.exit("the daemon has closed the connection")
            reply += part
    parameters: Json = json.loads(reply[:-1])["parameters"]
    return parameters


# ---- measuring ----

def worst_lookup(device: Device, is_done: Callable[[], bool]) -> float:
    """Look up new names until is_done() returns true, and return the longest time in ms."""
    worst = 0.0
    while True:
        began = time.monotonic()
        os.path.exists(f"{device.dir}/absent-{next(NAMES)}")
        worst = max(worst, time.monotonic() - began)
        if is_done():
            return worst * 1000


def during_request(device: Device, method: str, parameters: Json) -> float | None:
    client = send(device, method, parameters)
    worst = worst_lookup(device, lambda: bool(select.select([client], [], [], PAUSE_SECONDS)[0]))
    return None if receive(client).get("exit") == UNKNOWN_METHOD else worst


def during_command(device: Device, *words: str) -> float | None:
    with subprocess.Popen([device.program, *words], env=device.env, stdin=subprocess.DEVNULL,
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as command:
        with open(os.pidfd_open(command.pid), "rb") as end:
            worst = worst_lookup(device,
                                 lambda: bool(select.select([end], [], [], PAUSE_SECONDS)[0]))
    return None if command.returncode == UNKNOWN_COMMAND else worst


def measure(name: str, device: Device, member: str, paths: list[str], moment_ms: int) -> float:
    """Print the worst lookup of each request over all paths, and return the worst of all."""
    worst: dict[str, float] = {}

    def note(label: str, value: float | None) -> None:
        if value is not None:
            worst[label] = max(worst.get(label, 0), value)

    end = time.monotonic() + 1
    note("idle", worst_lookup(device, lambda: time.monotonic() > end))
    for label, method, parameters in folder_requests(device.folder_name, member):
        note(label, during_request(device, method, parameters))
    for words in COMMANDS:
        note("command-" + words[0], during_command(device, *words))
    for path in paths:
        target = device.mount / path
        for label, method, parameters in requests(device.folder_name, target, moment_ms):
            note(label, during_request(device, method, parameters))
        for words in PATH_COMMANDS:
            note("command-" + words[0], during_command(device, *words, str(target)))
    for label, value in worst.items():
        show(f"{name}-{label}", value, "ms")
    return max(worst.values())


# ---- the folders ----

def await_version(device: Device, path: Path) -> None:
    def is_stored() -> bool:
        return bool(receive(send(device, "file_info", {"path": str(path)}))["version"] != "0.0")

    wait_for("a new version", is_stored, pause=0.001)


def fill_with_versions(device: Device, versions: int) -> None:
    """Overwrite pages of a database, and save a letter by renames."""
    rng = random.Random(1)
    database, letter, draft = (device.mount / name for name in ("mail.db", "letter", "draft"))
    database.write_bytes(b"".join(rng.randbytes(256) * 16 for _ in range(DATABASE_PAGES)))
    for pages in [300] * 4 + [1] * versions:
        await_version(device, database)
        with database.open("r+b", buffering=0) as file:
            for _ in range(pages):
                offset = rng.randrange(DATABASE_PAGES) * PAGE
                os.pwrite(file.fileno(), rng.randbytes(256) * 16, offset)
    for _ in range(versions):
        draft.write_bytes(rng.randbytes(FILE_BYTES))
        await_version(device, draft)
        draft.rename(letter)


def fill_with_files(device: Device, files: int) -> None:
    """Put half of the files into one directory, and the others into small and into deep ones."""
    wide, deep = device.mount / "wide", device.mount / "deep"
    places = [wide] * (files // 2)
    places += [device.mount / f"many/{k // 400}/{k // 4}" for k in range(files * 4 // 10)]
    places += [deep.joinpath(*"d" * (k % DEPTH)) for k in range(files // 50)]
    places += [device.mount / "gone"] * (files - len(places))
    for directory in dict.fromkeys(places):
        directory.mkdir(parents=True, exist_ok=True)
    for number, directory in enumerate(places):
        (directory / f"{number:07}").write_bytes(os.urandom(FILE_BYTES))
    for number in range(files // 5):  # adjacent names, which a listing must skip
        (wide / f"{number:07}").unlink()
    shutil.rmtree(device.mount / "gone")


@contextlib.contextmanager
def shared_folder(build: Path, top: Path) -> Iterator[tuple[Device, Device]]:
    """Yield the author, and an admin that is stopped and stores no contents."""
    with contextlib.ExitStack() as stack:
        top.mkdir()
        author, other = Device(build, top, "author"), Device(build, top, "other")
        stack.callback(author.stop)
        stack.callback(other.stop)
        author.create()
        other.join(author.invite())
        author.cli("role", other.name, "admin")
        other.stop()
        yield author, other


def measure_folder(name: str, devices: tuple[Device, Device], paths: list[str]) -> float:
    """Measure on the author, and then on a device that has lost the contents with the author."""
    author, other = devices
    wait_for("the last version", lambda: not author.status()["files_unsealed"], 600, pause=0.2)
    moment_ms = int(time.time() * 1000)
    worst = measure(name, author, other.name, paths, moment_ms)
    other.start()
    author.cli("wait", author.mount, "--pushed")
    author.stop()
    other.cli("revoke", author.name, "--force", "--yes")
    return max(worst, measure(f"{name}-lost", other, author.name, paths[:2], moment_ms))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory that has the programs")
    parser.add_argument("--versions", type=int, default=3000, help="0 skips that folder")
    parser.add_argument("--files", type=int, default=100_000, help="0 skips that folder")
    parser.add_argument("--dir", type=Path, help="where to put the stores")
    options = parser.parse_args()
    check_coverage()
    worst = 0.0
    with scratch("peerfs-bench-", options.dir) as top:
        if options.versions:
            with shared_folder(options.build.resolve(), top / "versions") as devices:
                fill_with_versions(devices[0], options.versions)
                worst = measure_folder("versions", devices, ["", "mail.db", "letter", "draft"])
        if options.files:
            with shared_folder(options.build.resolve(), top / "files") as devices:
                fill_with_files(devices[0], options.files)
                worst = max(worst, measure_folder("files", devices, ["", "wide", "gone"]))
    show("worst", worst, "ms")


if __name__ == "__main__":
    main()
