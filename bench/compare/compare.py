#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compare peerfsd with a FUSE passthrough, gocryptfs, rclone mount, sshfs, Syncthing and rsync.

The parts are:

  files          create, write, rename and unlink small files, against four other file systems
  peer           the same with a connected device, against peerfs alone; the receiver's cost
  ignore         the same in a deep directory, with and without an ignored directory
  tenfold        ten times as many files, against the passthrough and gocryptfs
  local-read     a cold read of a large local file, against the passthrough
  ignored-file   a write and a cold read of a large ignored file, against the passthrough
  remote-read    a large file from another device, against sshfs, Syncthing and rsync over ssh
  workstation    everyday programs with a connected keeper, against a plain disk and gocryptfs
  copy-in        only the workstation's write of a large file
  unpack         only the workstation's unpacking of small files
  linux          unpack, commit and remove a tenth of the Linux sources on that workstation
  cores          large files and photos without a peer, against a plain disk and gocryptfs
  whole-job      from a laptop to a NAS and a third computer, against Syncthing, rclone and sshfs
  line           a copy of one large file to that NAS, and a cold read of it, against sshfs
  lab            three epochs and checkpoints on two nodes of that NAS, against sshfs
  pages          versions of databases and disk images, against Syncthing and sshfs

It prints lines "name value unit" for bench/figures.py, and then a summary.  bench/README.md
describes the method.  It needs root and /dev/fuse.  Everything runs in private mount, network and
PID namespaces, and is removed at the end.
"""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

BENCH = Path(__file__).resolve().parents[1]
sys.path += [str(path) for path in (BENCH, BENCH / "lib", BENCH / "sync",
                                    BENCH.parent / "tests/lib")]

import cores  # noqa: E402
import households  # noqa: E402
import lab  # noqa: E402
import large_files  # noqa: E402
import line  # noqa: E402
import linux  # noqa: E402
import pages  # noqa: E402
import sandbox  # noqa: E402
import small_files  # noqa: E402
import transfers  # noqa: E402
import whole_job  # noqa: E402
import workstation  # noqa: E402
from computers import Delay, start_loopback  # noqa: E402
from results import Results  # noqa: E402

SMALL_PARTS = {"files": ("peerfs", "passthrough", "gocryptfs", "rclone", "sshfs"),
               "peer": ("peerfs", "connected", "listed"),
               "ignore": ("deep", "ignoring")}
TENFOLD = ("peerfs", "passthrough", "gocryptfs")
LARGE_PARTS = {"local-read": large_files.local_read, "ignored-file": large_files.ignored_file,
               "remote-read": transfers.remote_read}
WORKSTATION_PARTS = ("workstation", "copy-in", "unpack", "linux", "cores")
HOUSEHOLD_PARTS = ("whole-job", "line", "lab", "pages")
PARTS = [*SMALL_PARTS, "tenfold", *LARGE_PARTS, *WORKSTATION_PARTS, *HOUSEHOLD_PARTS]
RELAY = "bench/network/delay"
# The programs that each part needs, and their Debian packages.
SSHFS = {"sshfs": "sshfs", "sshd": "openssh-server"}
PACKAGES = {"files": {"gocryptfs": "gocryptfs", "rclone": "rclone"} | SSHFS,
            "workstation": {name: name for name in ("gcc", "git", "gocryptfs", "make", "npm")},
            "copy-in": {"gocryptfs": "gocryptfs"},
            "cores": {"gocryptfs": "gocryptfs"},
            "unpack": {"gocryptfs": "gocryptfs", "npm": "npm"},
            "linux": {"git": "git", "gocryptfs": "gocryptfs", "xz": "xz-utils"},
            "whole-job": {name: name for name in ("npm", "rclone", "syncthing")} | SSHFS,
            "line": SSHFS,
            "lab": SSHFS,
            "pages": {"syncthing": "syncthing"} | SSHFS,
            "tenfold": {"gocryptfs": "gocryptfs"},
            "remote-read": {"syncthing": "syncthing", "rsync": "rsync"} | SSHFS}


def measure_small_files(options: argparse.Namespace, home: Path, results: Results) -> None:
    def series(names: list[str], count: int, rounds: int, suffix: str) -> small_files.Series:
        contenders = [small_files.make_contender(name, options.build, home / f"files{suffix}")
                      for name in dict.fromkeys(names)]
        return small_files.Series(contenders, count, options.rounds or rounds, suffix)

    all_series = []
    if names := [name for part in options.parts for name in SMALL_PARTS.get(part, ())]:
        all_series.append(series(names, options.files, 3, ""))
    if "tenfold" in options.parts:
        all_series.append(series(list(TENFOLD), 10 * options.files, 1, "-tenfold"))
    if all_series:
        small_files.measure(all_series, results)


def builds_of(options: argparse.Namespace) -> dict[str, Path]:
    return {"peerfs": options.build} | ({"old": options.against} if options.against else {})


def measure_whole_job(options: argparse.Namespace, home: Path) -> None:
    rounds = options.rounds or 3
    contenders = [whole_job.Contender(households.PeerfsHousehold, options.build, rounds)]
    if options.against:
        contenders.append(whole_job.Contender(households.OldHousehold, options.against, rounds))
    for name in () if options.alone else dict.fromkeys(options.references):
        contenders.append(whole_job.Contender(households.REFERENCES[name], options.build,
                                              1 if name in options.once else rounds,
                                              name in options.only_edits))
    delay = Delay(options.build / RELAY, options.round_trip) if options.round_trip else None
    home.mkdir()
    whole_job.measure(contenders, home, options.files, options.mib or 256,
                      whole_job.Line(options.mbit, delay))


def measure_workstation(options: argparse.Namespace, home: Path) -> None:
    references = [] if options.alone else [*workstation.REFERENCES]
    contenders = workstation.Contenders(builds_of(options), references)
    mib, rounds = options.mib or 256, options.rounds or 3
    for part in WORKSTATION_PARTS:
        (home / part).mkdir()
    if "workstation" in options.parts:
        workstation.measure(contenders, home / "workstation", options.files, mib, rounds)
    if "copy-in" in options.parts:
        workstation.measure_copy(contenders, home / "copy-in", mib, rounds)
    if "unpack" in options.parts:
        workstation.measure_unpack(contenders, home / "unpack", options.files, rounds)
    if "linux" in options.parts:
        linux.measure(contenders, home / "linux", options.every, rounds)
    if "cores" in options.parts:
        cores.measure(contenders, home / "cores", mib, rounds)


def measure(options: argparse.Namespace, scratch: Path) -> None:
    start_loopback(options.mbit)
    # This makes ext4 put the run into unused block groups, away from recently removed inodes.
    subprocess.run(["chattr", "+T", scratch], stderr=subprocess.DEVNULL, check=False)
    home, results, started = Path(tempfile.mkdtemp(dir=scratch)), Results(), time.monotonic()
    measure_small_files(options, home, results)
    for part, function in LARGE_PARTS.items():
        if part in options.parts:
            print(f"# {part} starts after {time.monotonic() - started:.0f} s")
            (home / part).mkdir()
            mib = options.mib or (1024 if part == "remote-read" else 256)
            function(options.build, home / part, mib, options.rounds or 3, results)
    measure_workstation(options, home)
    if "whole-job" in options.parts:
        measure_whole_job(options, home / "job")
    if "line" in options.parts:
        (home / "line").mkdir()
        line.measure(builds_of(options), home / "line", options.mib or 256, options.rounds or 3,
                     options.mbit)
    if "lab" in options.parts:
        (home / "lab").mkdir()
        lab.measure(options.build, home / "lab", options.files, options.mib or 32,
                    options.rounds or 3, options.mbit)
    if "pages" in options.parts:
        (home / "pages").mkdir()
        pages.measure(options.build, home / "pages", options.rounds or 3, options.mbit)
    if results.costs:
        results.summarize()
    print(f"# the run took {time.monotonic() - started:.0f} s")


def check_requirements(options: argparse.Namespace) -> None:
    if os.geteuid() != 0 or not os.path.exists("/dev/fuse"):
        sys.exit("compare: this benchmark needs root and /dev/fuse")
    needs_passthrough = set(options.parts) - {*WORKSTATION_PARTS, *HOUSEHOLD_PARTS}
    references = ["bench/local/passthrough"] if needs_passthrough else []
    if options.round_trip:
        references.append(RELAY)
    for program in "peerfs", "peerfsd", "peerfs-poke", *references:
        if not (options.build / program).exists():
            sys.exit(f"compare: {options.build} has no {program}. Run make there.")
    if options.against and not (options.against / "peerfs").exists():
        sys.exit(f"compare: {options.against} has no peerfs. Run make there.")
    missing = {package for part in options.parts
               for program, package in PACKAGES.get(part, {}).items() if not shutil.which(program)}
    if "linux" in options.parts and not linux.find_sources():
        missing.add("linux-source")
    if missing:
        sys.exit(f"compare: packages are missing. Run: apt-get install {' '.join(sorted(missing))}")


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def add_job_options(parser: argparse.ArgumentParser) -> None:
    names = [*households.REFERENCES]
    group = parser.add_argument_group(f"for the part whole-job; a NAME is {' or '.join(names)}")
    group.add_argument("--round-trip", type=positive, metavar="MS",
                       help="put the computers into different networks, with this round-trip time")
    group.add_argument("--references", nargs="+", choices=names, default=names, metavar="NAME",
                       help="compare with only these products")
    group.add_argument("--once", nargs="+", choices=names, default=[], metavar="NAME",
                       help="these products take part only in the first round")
    group.add_argument("--only-edits", nargs="+", choices=names, default=[], metavar="NAME",
                       help=f"these products do only the steps {', '.join(whole_job.EDITS)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=lambda text: Path(text).resolve(),
                        help="the directory in which peerfs was built")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS, metavar="PART",
                        help="run only these parts")
    parser.add_argument("--files", type=positive, default=1000,
                        help="the number of small files in a turn (default: 1000)")
    parser.add_argument("--mib", type=positive,
                        help="the size of a large file (default: 1024 for remote-read, 32 for lab, "
                        "else 256)")
    parser.add_argument("--rounds", type=positive, help="(default: 1 for tenfold, else 3)")
    parser.add_argument("--mbit", type=positive,
                        help="the rate of the network in Mbit/s (default: unlimited)")
    parser.add_argument("--dir", help="where all files are stored (default: $TMPDIR)")
    group = parser.add_argument_group(f"for the parts {', '.join(WORKSTATION_PARTS)}, whole-job")
    group.add_argument("--against", type=lambda text: Path(text).resolve(), metavar="OLD",
                       help='also measure this build of peerfs, as "old" (also for the part line)')
    group.add_argument("--alone", action="store_true", help="omit all contenders except peerfs")
    group.add_argument("--every", type=positive, default=10, metavar="N",
                       help="use every Nth directory of the Linux sources; 1 for all (default: 10)")
    add_job_options(parser)
    options = parser.parse_args()
    if options.round_trip and options.parts != ["whole-job"]:
        parser.error("--round-trip needs --parts whole-job")
    check_requirements(options)
    tempfile.tempdir = options.dir and os.path.abspath(options.dir)

    def inside(scratch: str) -> int:
        try:
            measure(options, Path(scratch))
        except SystemExit as error:
            print(f"compare: {error}", file=sys.stderr)
            return 1
        return 0

    sandbox.enter(inside, "compare.")  # type: ignore[no-untyped-call]


if __name__ == "__main__":
    main()
