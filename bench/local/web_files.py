#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure a search and a download through "peerfs web".  It needs root, curl and openssl."""

import argparse
import os
import subprocess
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, show, wait_for  # noqa: E402
import devices  # noqa: E402
import sandbox  # noqa: E402
from web import fill, wait_until_quiet  # noqa: E402
from webpage import Listener, Server, certificate, hexed  # noqa: E402

ROUNDS = 3
MIB = 1 << 20


def first_results(server: Server, words: str) -> float:
    began, after = time.monotonic(), ""
    while True:
        answer = server.call("search", path_hex=hexed("docs"), words=words, after_hex=after)
        if answer["entries"]:
            return time.monotonic() - began
        assert answer["more"], words
        after = answer["after_hex"]


def search(device: Device, count: int) -> None:
    fill(device, count)
    (device.mount / "zz Invoice.pdf").touch()
    device.stop()
    device.start()
    wait_until_quiet(device.pid())
    with Server(device) as server:
        for _ in range(ROUNDS):
            show("search-last-name", first_results(server, "invoice"), "s")
            show("search-common", first_results(server, "777"), "s")
            began = time.monotonic()
            assert server.call("list_sorted", path_hex=hexed("docs/large"))["entries"]
            show("sorted-page", time.monotonic() - began, "s")


def seconds_of(*command: str) -> float:
    began = time.monotonic()
    subprocess.run(command, stdout=subprocess.DEVNULL, check=True)
    return time.monotonic() - began


def download(device: Device, mib: int) -> None:
    path = device.mount / "film"
    with path.open("wb") as file:
        for _ in range(mib):
            file.write(os.urandom(MIB))
    wait_for("the version", lambda: not device.status()["files_unsealed"], 600, pause=0.5)
    wait_until_quiet(device.pid())
    curl = ["curl", "--silent", "--fail", "--noproxy", "*", "--cacert", certificate(device)[1]]
    with Server(device) as plain, Listener(device) as encrypted:
        servers = {"http": plain, "https": encrypted}
        for _ in range(ROUNDS):
            with path.open("rb") as cached:
                os.posix_fadvise(cached.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            show("cat", mib / seconds_of("cat", str(path)), "MiB/s")
            for scheme, server in servers.items():
                url = f"{scheme}://127.0.0.1:{server.port}{server.link('docs/film')}"
                show(scheme, mib / seconds_of(*curl, url), "MiB/s")
        for scheme, server in servers.items():
            status = Path(f"/proc/{server.process.pid}/status").read_text()
            show(f"{scheme}-memory", int(status.split("VmHWM:")[1].split()[0]) / 1024, "MiB")


def measure(arguments: argparse.Namespace, top: str) -> None:
    devices.loopback_up()
    device = Device(arguments.build.resolve(), top, "a")
    device.folder_name = "docs"
    device.create()
    if arguments.mib:
        download(device, arguments.mib)
    if arguments.files:
        search(device, arguments.files)
    device.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--files", type=int, default=1_000_000, help="0 skips the search")
    parser.add_argument("--mib", type=int, default=2048, help="0 skips the download")
    arguments = parser.parse_args()
    sandbox.enter(lambda top: measure(arguments, top), "web-files-")


if __name__ == "__main__":
    main()
