# SPDX-License-Identifier: MIT
"""scripts/compiler chooses GCC 16, or else clang 22, and scripts/packages names one if needed."""

import os
import shutil
import subprocess

import pytest

from devices import PATIENCE, SOURCE

pytestmark = pytest.mark.no_mount


def run(script, *words, directory=None):
    return subprocess.run([f"{SOURCE}/scripts/{script}", *words], text=True, capture_output=True,
                          env=directory and {"PATH": str(directory)}, timeout=PATIENCE, check=False)


def add_program(directory, name, script):
    (directory / name).write_text(f"#!/bin/sh\n{script}\n")
    (directory / name).chmod(0o755)


def add_compilers(directory, versions):
    """Imitate compilers by the real one, with other values for its predefined macros."""
    real = shutil.which(run("compiler").stdout.strip())
    for name, version in versions.items():
        macro = "__clang_major__" if "clang" in name else "__GNUC__"
        add_program(directory, name,
                    f"exec {real} -E -w -U__GNUC__ -U__clang_major__ -D{macro}={version} -")


@pytest.mark.parametrize("versions, words, expected", [
    ({"gcc": 16, "clang": 22}, [], "gcc"),
    ({"gcc": 17}, [], "gcc"),
    ({"gcc": 15, "gcc-16": 16, "clang-22": 22}, [], "gcc-16"),
    ({"gcc": 15, "clang": 19, "clang-22": 22}, [], "clang-22"),
    ({"gcc": 12, "clang": 23}, [], "clang"),
    ({"gcc": 15, "clang": 21}, [], None),
    ({}, [], None),
    ({"gcc": 16, "arm-gcc": 14, "clang-22": 22}, ["--target", "arm"], "clang-22 --target=arm"),
    ({"arm-gcc": 16, "clang-22": 22}, ["--target", "arm"], "arm-gcc"),
    ({"gcc": 16}, ["--target", "arm"], None)])
def test_the_choice(tmp_path, versions, words, expected):
    add_compilers(tmp_path, versions)
    done = run("compiler", *words, directory=tmp_path)
    assert (done.returncode, done.stdout) == ((0, expected + "\n") if expected else (1, ""))
    assert ("GCC 16 or clang 22" in done.stderr) == (not expected)


@pytest.mark.parametrize("has_gcc_16, expected", [(False, "clang-22"), (True, "gcc-16")])
def test_an_old_gcc_gets_the_compiler_that_apt_has(tmp_path, has_gcc_16, expected):
    for name in "awk", "grep", "id":
        os.symlink(shutil.which(name), tmp_path / name)
    add_compilers(tmp_path, {"gcc": 14})
    add_program(tmp_path, "dpkg-query", "exit 1")
    add_program(tmp_path, "apt-get", f"exit {int(not has_gcc_16)}")
    names = run("packages", "build", directory=tmp_path).stdout.split()
    assert [name for name in names if name.startswith(("gcc", "clang"))] == [expected]
