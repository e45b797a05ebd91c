#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Five computers in an office read the files of an author who has a slow uplink.

The author, the office and a server are 40 ms from each other.  The author sends 20 Mbit/s, and the
server 100 Mbit/s.  All addresses are private, as on a VPN.  The server is a helper for peerfs, and
an ordinary device for Syncthing.

  traffic  all five open a new file at once: copies of it on the uplink and on the downlink
  times    one computer reads absent files, also just after two others were unplugged
  sites    30 readers at three sites, simulated

The tool "released" is the previous release: $PEERFS_RELEASED, or BUILD/released-0.11.0.
"""

import argparse
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

sys.path[1:1] = [str(Path(__file__).resolve().parents[1] / name) for name in ("lib", "sync")]
import hosts as untyped_hosts  # noqa: E402
from pair import show  # noqa: E402

hosts: Any = untyped_hosts
wait_for = hosts.wait_for

READERS, ROUND_TRIP_MS, UPLINK_MBIT, SERVER_MBIT, QUEUE_MS = 5, 40, 20, 100, 100
TREE_FILES, TREE_FILE_BYTES = 300, 8192
FORGET_SECONDS = 5.5  # after which a device no longer avoids the peers that lacked a block
TIMEOUT_SECONDS = 600
PARTS, TOOLS = ["traffic", "times", "sites"], ["peerfs", "released", "syncthing"]


def set_link(host: untyped_hosts.Host, *words: str) -> None:
    subprocess.run(["ip", "link", "set", f"v{host.k}", *words], check=True)


class Network:
    def __init__(self, lab: Any) -> None:
        self.author, self.server, first = (lab.host(ROUND_TRIP_MS // 2) for _ in range(3))
        self.office = [first] + [lab.host() for _ in range(READERS - 1)]
        for host in self.office[1:]:
            set_link(host, "master", f"stub{first.k}")
        self.author.limit(UPLINK_MBIT, QUEUE_MS, 16 << 10)
        self.server.limit(SERVER_MBIT, QUEUE_MS)

    def traffic(self) -> tuple[int, int]:
        """Return the bytes so far on the author's uplink and on the office's downlink."""
        rows = (line.split(":") for line in Path("/proc/net/dev").read_text().splitlines()[2:])
        received = {name.strip(): int(numbers.split()[0]) for name, numbers in rows}
        return received[f"v{self.author.k}"], received[f"near{self.office[0].k}"]

    def idle_traffic(self) -> tuple[int, int]:
        """Wait until no contents cross either line, and return the traffic."""
        while True:
            before = sum(self.traffic())
            time.sleep(0.5)
            if sum(self.traffic()) - before < 32 << 10:
                return self.traffic()


def wait_for_file(path: Path, size: int) -> None:
    wait_for(path, lambda: path.exists() and path.stat().st_size == size, TIMEOUT_SECONDS, 0.05)


def check_file(contents: bytes, path: Path) -> None:
    wait_for_file(path, len(contents))
    if path.read_bytes() != contents:
        sys.exit(f"office: {path} has the wrong contents")


class Peerfs:
    def __init__(self, build: Path, top: Path, network: Network) -> None:
        self.folder = hosts.Folder(build, top, network.author)
        self.server = hosts.Device(build, top, network.server)
        self.server.run("join", self.folder.source.invite("--role", "helper"))
        readers = [self.folder.join(host) for host in network.office]
        self.mounts: list[Path] = [reader.mount for reader in readers]
        self.wait_for_sessions()

    def wait_for_sessions(self) -> None:
        wait_for("the sessions", lambda: all(device.folder()["connected"] == READERS + 1
                                             for device in self.folder.running), pause=1)

    def save(self, name: str, contents: bytes) -> None:
        path = self.folder.source.mount / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(contents)

    def stop(self) -> None:
        self.folder.only([])
        self.server.stop()


class Syncthing:
    def __init__(self, top: Path, network: Network) -> None:
        self.devices = [hosts.SyncthingOn(top, str(host.k), host)
                        for host in (network.author, network.server, *network.office)]
        paths = [top / f"syncthing-{device.name}" for device in self.devices]
        self.source, self.mounts = paths[0], paths[2:]
        for device, path in zip(self.devices, paths):
            path.mkdir()
            device.ask("PUT", "config/devices", [
                {"deviceID": other.id, "addresses": [f"tcp://{other.host.address}:22000"]}
                for other in self.devices])
            device.ask("PUT", "config/folders/team", {
                "id": "team", "path": str(path), "fsWatcherEnabled": False,
                "caseSensitiveFS": True, "minDiskFree": {"value": 0, "unit": "%"},
                "devices": [{"deviceID": other.id} for other in self.devices]})
        wait_for("Syncthing's connections", lambda: all(
            one.connected(other) for one in self.devices for other in self.devices
            if one.id < other.id), pause=1)

    def save(self, name: str, contents: bytes) -> None:
        (self.source / name).write_bytes(contents)
        self.devices[0].ask("POST", "db/scan?folder=team")

    def stop(self) -> None:
        for device in self.devices:
            device.stop()


def measure_traffic(tool: str, team: Peerfs | Syncthing, network: Network, mib: int) -> None:
    name, contents = f"film{next(hosts.SERIAL)}", os.urandom(mib << 20)
    before, began = network.idle_traffic(), time.monotonic()
    team.save(name, contents)
    with ThreadPoolExecutor(READERS) as pool:
        list(pool.map(partial(check_file, contents), [mount / name for mount in team.mounts]))
    show(f"{tool}-all-read", time.monotonic() - began, "s")
    for line, old, new in zip(("uplink", "downlink"), before, network.idle_traffic()):
        show(f"{tool}-{line}", (new - old) / len(contents), "copies")
        show(f"ideal-{line}", 1, "copies")


def read_first_byte(path: Path) -> None:
    with open(path, "rb", buffering=0) as file:
        file.read(1)


def measure_times(tool: str, team: Peerfs, network: Network, top: Path) -> None:
    def measure(job: str, files: int, size: int, read: Callable[[Path], object],
                unplugged: int = 0) -> None:
        # Each job's files are saved just before it, so that no earlier job prefetches them.
        directory = f"{job}{next(hosts.SERIAL)}"
        for number in range(files):
            team.save(f"{directory}/{number}", os.urandom(size))
        for number in range(files):
            wait_for_file(team.mounts[-1] / directory / str(number), size)
        time.sleep(FORGET_SECONDS)
        network.idle_traffic()
        for host in network.office[:unplugged]:
            set_link(host, "down")
        show(f"{tool}-{job}", hosts.timed(read, team.mounts[-1] / directory), "s")
        for host in network.office[:unplugged]:
            set_link(host, "up")

    team.wait_for_sessions()
    measure("cold", 1, 1 << 20, lambda path: read_first_byte(path / "0"))
    measure("cp", TREE_FILES, TREE_FILE_BYTES,
            lambda path: subprocess.run(["cp", "-r", path, top], check=True))
    measure("unplugged", 1, 1 << 20, lambda path: read_first_byte(path / "0"), unplugged=2)


def measure_all(options: argparse.Namespace, builds: dict[str, Path], top: Path) -> None:
    for seed in range(options.rounds if "sites" in options.parts else 0):
        subprocess.run([builds["peerfs"] / "bench/network/three_sites", str(seed)], check=True)
    if options.parts == ["sites"]:
        return
    network = Network(hosts.Lab(builds["peerfs"], top, ()))
    teams: dict[str, Peerfs | Syncthing] = {
        tool: Peerfs(builds[tool], top, network) if tool in builds else Syncthing(top, network)
        for tool in options.tools}
    turns = list(teams.items()) * options.rounds
    for tool, team in turns:
        if "traffic" in options.parts:
            measure_traffic(tool, team, network, options.mib)
    for tool, team in turns:
        if "times" in options.parts and isinstance(team, Peerfs):
            measure_times(tool, team, network, top)
    for team in teams.values():
        team.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--tools", nargs="+", choices=TOOLS, default=TOOLS)
    parser.add_argument("--mib", type=int, default=12, help="the file's size (default: 12)")
    parser.add_argument("--rounds", type=int, default=3, help="(default: 3)")
    parser.add_argument("--dir", help="where all files are stored (default: $TMPDIR)")
    options = parser.parse_args()
    released = Path(os.environ.get("PEERFS_RELEASED", options.build / "released-0.11.0"))
    if "released" in options.tools and not (released / "peerfs").exists():
        sys.exit(f"office: there is no build in {released}. Run: ../scripts/build-released 0.11.0")
    if "syncthing" in options.tools and not shutil.which("syncthing"):
        sys.exit("office: Syncthing 2 is not in the PATH")
    builds = {"peerfs": options.build.resolve(), "released": released.resolve()}
    hosts.enter(partial(measure_all, options, builds), options.dir)


if __name__ == "__main__":
    main()
