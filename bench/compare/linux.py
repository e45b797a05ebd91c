# SPDX-License-Identifier: MIT
"""Unpack Debian's Linux sources, commit them to git and remove them, in a workstation's rounds."""

import subprocess
import sys
import tarfile
from functools import partial
from pathlib import Path, PurePosixPath

from filesystems import INODES, MIB
from workstation import GIT, Contenders, Round, shell


def find_sources() -> Path | None:
    """Return the archive that Debian's package linux-source installs."""
    return max(Path("/usr/src").glob("linux-source-*.tar.xz"), default=None)


def repack(sources: Path, archive: Path, step: int) -> int:
    """Copy the files of every step-th directory to an uncompressed archive, and return their count.

    Whole directories keep their usual number of files, which every step-th file would not.
    """
    numbers: dict[PurePosixPath, int] = {}
    files = 0
    with (subprocess.Popen(["xz", "-dc", "-T0", sources], stdout=subprocess.PIPE) as xz,
          tarfile.open(fileobj=xz.stdout, mode="r|") as whole,
          tarfile.open(archive, "w", format=tarfile.GNU_FORMAT) as part):
        for member in whole:
            path = PurePosixPath(member.name)
            directory = path if member.isdir() else path.parent
            if numbers.setdefault(directory, len(numbers)) % step == 0:
                part.addfile(member, whole.extractfile(member) if member.isfile() else None)
                files += not member.isdir()
    if xz.returncode:
        sys.exit(f"cannot decompress {sources}. Run: apt-get install --reinstall linux-source")
    return files


def measure(contenders: Contenders, home: Path, step: int, rounds: int) -> None:
    sources, archive = find_sources(), home / "linux.tar"
    assert sources
    files = repack(sources, archive, step)
    mib = archive.stat().st_size // MIB
    print(f"# {files} files and {mib} MiB of {sources}", flush=True)
    commands = {
        "unpack": f"mkdir linux; tar --no-same-owner --strip-components=1 -C linux -xf '{archive}'",
        "add": f"cd linux; {GIT} init -qb main; {GIT} add -f .",
        "commit": f"cd linux; {GIT} commit -qm Import",
        "remove": "rm -rf linux"}
    for number in range(rounds):
        current = Round(contenders, home, number, inodes=INODES + 3 * files)
        current.settle()
        for work, command in commands.items():
            costs = current.measure(f"linux-{work}", partial(shell, command), 4 * mib)
            for name in contenders.builds:
                for who, cpu in ("daemon", costs[name].daemons), ("keeper", costs[name].receiver):
                    print(f"{name}-linux-{work}-{who} {cpu / files * 1e6:.4g} us/file", flush=True)
        current.stop()
