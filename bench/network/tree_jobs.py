# SPDX-License-Identifier: MIT
"""The trees and the programs that trees.py measures."""

import os
import shutil
import struct
import subprocess
from pathlib import Path
from typing import NamedTuple

TOP = Path(__file__).resolve().parents[2]
MIB = 1 << 20
PYTHON = "/usr/bin/python3"
SEEK_MIB = 20
MODULES = "argparse, asyncio, email.mime.text, http.server, json, logging, sqlite3, unittest"


class Job(NamedTuple):
    """A shell command that runs in a tree.  $OUT is a free path on the local disk."""

    tree: str
    command: str
    sshfs_part: str = ""  # sshfs reads only this directory, as the tree would take minutes


JOBS = {
    "cp": Job("npm", 'cp -r . "$OUT"', "0/lib"),
    "tar": Job("npm", 'tar -cf "$OUT" .', "0/lib"),
    "grep": Job("repo", "grep -rc SPDX .", "0/src/base"),
    "parallel": Job("repo", "find . -type f -print0 | xargs -0 -P4 -n64 cat", "0/src/base"),
    "node": Job("npm", "node -e 'require(\"./0/node_modules/@npmcli/arborist\")'"),
    "python": Job("python", f"PYTHONHOME=$PWD/0 {PYTHON} -SB -c 'import {MODULES}'"),
    "exiftool": Job("photos", "exiftool -r ."),
    "seek": Job("film", ""),
    "offline": Job("scans", "gio list -a standard::content-type 0"),
}


def photo() -> bytes:
    """Return a JPEG file with 40 KB of metadata, and noise in place of the picture."""
    def segment(marker: int, data: bytes) -> bytes:
        return struct.pack(">BBH", 0xFF, marker, len(data) + 2) + data

    exif = b"Exif\0\0MM\0*" + struct.pack(">IHHHIHHI", 8, 1, 0x112, 3, 1, 1, 0, 0)
    return (b"\xff\xd8" + segment(0xE1, exif + os.urandom(40_000))
            + segment(0xC0, struct.pack(">BHHBBBB", 8, 3000, 4000, 1, 1, 0x11, 0))
            + segment(0xDA, b"\1\1\0\0\x3f\0") + os.urandom(2_500_000).replace(b"\xff", b"\0")
            + b"\xff\xd9")


def make_tree(name: str, path: Path, photos: int) -> None:
    path.mkdir(parents=True)
    if name == "npm":
        npm = Path(shutil.which("npm") or "npm").resolve().parents[1]
        shutil.copytree(npm, path, dirs_exist_ok=True, ignore_dangling_symlinks=True)
    elif name == "repo":
        subprocess.run(["git", "-c", "advice.detachedHead=false", "clone", "-q", "--depth=1",
                        TOP.as_uri(), path], check=True)
    elif name == "python":
        library = f"lib/{Path(PYTHON).resolve().name}"
        shutil.copytree(f"/usr/{library}", path / library, symlinks=True)
    elif name == "photos":
        for number in range(photos):
            (path / f"IMG_{number:04}.jpg").write_bytes(photo())
    elif name == "film":
        (path / "film").write_bytes(os.urandom(8 * SEEK_MIB * MIB))
    else:
        for number in range(40):
            (path / f"IM{number}").write_bytes(os.urandom(20_000))


def make_copies(name: str, top: Path, copies: int, photos: int) -> None:
    """Make the tree in top/0.  Source trees get further copies, which cannot be deduplicated."""
    make_tree(name, top / "0", photos)
    for number in range(1, copies if name in ("npm", "repo") else 1):
        for path in shutil.copytree(top / "0", top / str(number), symlinks=True).rglob("*"):
            if path.is_file() and not path.is_symlink():
                data = path.read_bytes()
                path.write_bytes(b"".join(b"%d" % number + data[at:at + 8192]
                                          for at in range(0, len(data), 8192)))
