# SPDX-License-Identifier: MIT
"""scripts/packages prints one command for each package manager, and agrees with the other lists."""

import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile

import pytest

from devices import PATIENCE, SOURCE

TOP = pathlib.Path(SOURCE)
pytestmark = pytest.mark.no_mount


def packages(*words, **options):
    return subprocess.run([TOP / "scripts/packages", *words], stdout=subprocess.PIPE, text=True,
                          timeout=PATIENCE, check=False, **options)


@pytest.fixture
def directory():
    with tempfile.TemporaryDirectory() as path:
        yield pathlib.Path(path)


def bare_system(directory, manager, missing_modules):
    """Return an environment with a package manager, and a pkg-config that lacks some modules."""
    for name in "awk", "grep", "id":
        os.symlink(shutil.which(name), directory / name)
    for name in manager, "autoreconf", "automake", "make", "gcc", "fusermount3":
        os.symlink(shutil.which("true"), directory / name)
    (directory / "pkg-config").write_text(
        f'#!/bin/sh\ncase " {missing_modules} " in *" $2 "*) exit 1 ;; esac\n')
    (directory / "pkg-config").chmod(0o755)
    return {"PATH": str(directory)}


@pytest.mark.parametrize("manager, names", [
    ("dnf", ["pkgconfig(lmdb)", "pkgconfig(libngtcp2)", "pkgconfig(libngtcp2_crypto_gnutls)"]),
    ("zypper", ["pkgconfig(lmdb)", "pkgconfig(libngtcp2)", "pkgconfig(libngtcp2_crypto_gnutls)"]),
    ("pacman", ["lmdb", "libngtcp2"])])
def test_one_command_names_all_missing_packages(directory, manager, names):
    env = bare_system(directory, manager, "lmdb libngtcp2 libngtcp2_crypto_gnutls")
    (command,) = packages(env=env).stdout.splitlines()
    assert "(" not in re.sub("'.*?'", "", command), "a shell would reject it"
    words = [word for word in shlex.split(command) if word not in ("sudo", "install")]
    assert [word for word in words if not word.startswith("-")] == [manager, *names]
    done = packages("--install", "build", "optional", env=env)
    assert done.returncode == 1 and command in done.stdout


def test_only_required_packages_stop_a_script(directory):
    env = bare_system(directory, "pacman", "libcurl")
    done = packages("--install", "build", "optional", "a-debian-package", env=env)
    assert done.returncode == 0 and done.stdout.endswith("pacman -S --needed curl\n")
    assert packages("build", env=env).stdout == ""


def test_the_lists_of_libraries_agree():
    names = packages("--debian", "build", "optional", "test").stdout.split()
    control = re.findall(r"(?m)^ (\S+-dev)\b", (TOP / "debian/control").read_text())
    assert {name for name in names if name.endswith("-dev")} == {*control, "libc6-dev"}

    table = (TOP / "scripts/packages").read_text()
    checks = re.findall(r"PEERFS_(?:NEED\(|OPTIONAL\(\[\w+\], )\[\w+\], \[(.*?)\]",
                        (TOP / "configure.ac").read_text())
    assert (set(re.findall(r"(?m)^(?:build|optional) +pc:(\S+)", table))
            == set(re.findall(r"[a-z]\w+", " ".join(checks))))
