# SPDX-License-Identifier: MIT
"""Many folders on a kernel that gives a process 39 address bits, as that of a Raspberry Pi does."""

import re
import resource

import pytest

from devices import PEERFS, read, skip, write

ADDRESS_BYTES = 1 << 39


@pytest.mark.slow(10)
@pytest.mark.full
def fifty_folders_with_ignored_files(make):
    if re.search(rb"__[at]san_init", read(PEERFS)):
        skip("a sanitizer needs more addresses")
    resource.setrlimit(resource.RLIMIT_AS, (ADDRESS_BYTES, ADDRESS_BYTES))
    a = make("alpha")
    directories = [f"{a.dir}-{number}" for number in range(50)]
    for number, directory in enumerate(directories):
        a.run("create", f"f{number}", directory)
        write(directory + "/.peerfsignore", b"*.o\n")
        write(directory + "/shared", b"shared")
    for directory in directories:
        write(directory + "/ignored.o", b"ignored")
        assert "ignored by line 1" in a.run("why", directory + "/ignored.o")
    a.run("daemon", "restart")
    for directory in directories:
        assert read(directory + "/shared") + read(directory + "/ignored.o") == b"sharedignored"
    used = int(re.search(rb"VmPeak:\s*(\d+)", read(f"/proc/{a.pid()}/status"))[1]) << 10
    print(f"{used >> 30} GiB of addresses")
    assert used < ADDRESS_BYTES // 4  # the rest is for indexes to grow
