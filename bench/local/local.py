#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""local - what a folder costs the programs of this machine, beside other ways to the same disk

	local.py FIGURE BUILD [options]        local.py FIGURE --help

It compares the test program onenode with the underlying file system (native) and with a minimal
FUSE passthrough (splicing: through a pipe).  They take short turns.  bench/compare measures the
real daemon.
Prints lines "name value unit" for bench/report.py, then lines "# " with the ratios of the medians.

Stores lie on tmpfs, and programs and daemons share one CPU, unless told otherwise.  On a machine
with neighbours the processor time (names that end in "-cpu"), which is the program's and the
daemon's together, says more than the time.  Needs /dev/fuse and root.
"""

import argparse
import contextlib
import ctypes
import io
import os
import pathlib
import subprocess
import sys

BENCH = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(BENCH / d) for d in (".", "lib")]
from localrows import AIMS, FIGURES
from report import gather, median

CLONE_NEWNS = 0x20000


class Tee(io.StringIO):
    """What is printed, kept too."""

    def write(self, text):
        sys.__stdout__.write(text)
        sys.__stdout__.flush()
        return super().write(text)


def judge(lines):
    """The ratios to the references: times as fast, by time and by processor time."""
    found = {name: median(values) for name, (_, values) in gather(lines).items()}
    for what, reference, aim in AIMS:
        ratios = [found[f"{reference}-{what}{kind}"] / found[f"peerfs-{what}{kind}"]
                  for kind in ("", "-cpu") if f"{reference}-{what}{kind}" in found]
        if ratios:
            word = "reached" if ratios[-1] >= aim else "missed"
            print(f"# {what}: {ratios[0]:.2f} times as fast as {reference}, "
                  f"{ratios[-1]:.2f} by processor time, aim {aim}: {word}")


def confine(options):
    """Mounts, and the memory of the stores, end with the run, however that ends."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNS):
        sys.exit("needs root for a mount namespace")
    subprocess.check_call(["mount", "--make-rprivate", "/"])
    if not options.dir:
        options.dir = "/dev/shm"
        subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=50%", "tmpfs", options.dir])


def main():
    words = __doc__.split("\n\n", 1)
    parser = argparse.ArgumentParser(description=words[0], epilog=words[1],
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    figures = parser.add_subparsers(dest="figure", required=True, metavar="FIGURE")
    for name, function in FIGURES.items():
        figure = figures.add_parser(name, description=function.__doc__, help=function.__doc__)
        figure.add_argument("build", type=pathlib.Path, help="where peerfs and this were built")
        figure.add_argument("--dir", help="where the stores lie (a tmpfs of half the memory)")
        figure.add_argument("--rounds", type=int, default=5)
        figure.add_argument("--count", type=int, help="how many files, or MiB")
        figure.add_argument("--threads", action="store_true",
                            help="daemons with their threads, on all CPUs: what a user sees")
    options = parser.parse_args()
    options.build = options.build.resolve()
    confine(options)
    if not options.threads:
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    text = Tee()
    with contextlib.redirect_stdout(text):
        for _ in range(options.rounds):
            FIGURES[options.figure](options)
    judge(text.getvalue().splitlines())


if __name__ == "__main__":
    sys.exit(main())
