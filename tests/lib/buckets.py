# SPDX-License-Identifier: MIT
"""Devices that keep their contents in the bucket of a real S3 server (s3.py)."""

import contextlib
import fnmatch
import json
import os
import random

import s3
from devices import PATIENCE, PEERFS, Device, eventually, read, skip, write

MIB = 1 << 20


def start_server(make, kind=None, name="s3-server"):
    """Start a server that the fixture "make" stops, and whose log it shows after a failure."""
    if not os.access(os.path.join(os.path.dirname(PEERFS), "peerfs-s3"), os.X_OK):
        skip("peerfs-s3 was not built")

    class Managed(kind or getattr(s3, os.environ.get("PEERFS_S3_SERVER", "Garage"))):
        def __init__(self, top, name):
            super().__init__(os.path.join(top, name))
            self.name = name
            self.__enter__()

        def close(self):
            self.__exit__()

        def crash_report(self):
            return None

    return make(name, Managed)


def processes(matches):
    """Return the IDs of the processes for which matches(arguments, environment) is true."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            words, environment = (os.fsdecode(read(f"/proc/{pid}/{name}")).split("\0")
                                  for name in ("cmdline", "environ"))
            if matches(words, environment):
                found.append(int(pid))
    return found


def parent_of(pid):
    try:
        return int(read(f"/proc/{pid}/stat").rsplit(b")", 1)[1].split()[1])
    except OSError:
        return None


class WithBucket:
    """The bucket commands, for a subclass of Device."""

    def use(self, server, *options, prefix="docs", credentials=None, code=0):
        """Run "bucket set".  No other command gets the credentials."""
        words = ["bucket", "set", self.folder_name, f"s3://{server.bucket}/{prefix}",
                 "--endpoint", server.endpoint, "--region", server.region]
        if server.ca_file:
            words += ["--ca-file", server.ca_file]
        usual = self.environ
        self.environ = usual | (server.env if credentials is None else credentials)
        try:
            return self.run(*words, *options, code=code)
        finally:
            self.environ = usual

    def configure(self, **settings):
        for key, value in settings.items():
            self.run("config", "set", f"folder.{self.folder_name}.{key}", value)

    def bucket(self):
        """Return the facts about the bucket, or None if there is none."""
        return self.json("bucket", "status", self.folder_name)["folders"][0].get("bucket")

    def upload(self):
        self.run("bucket", "wait", self.folder_name, "--timeout", str(PATIENCE - 10))

    def problems(self):
        return {problem["id"]: problem for problem in self.status()["problems"]}

    def bucket_problems(self):
        return [name for name in self.problems() if name.startswith("bucket_")]

    def store(self, *names):
        answer = self.json("bucket", "status", self.folder_name)
        return os.path.join(answer["folders"][0]["store"], *names)

    def drop_cache(self):
        """Upload everything, and leave no copy on the disk or in the kernel."""
        self.upload()
        self.configure(cache_size="1B")
        eventually(lambda: not self.bucket()["cached_bytes"], what="an empty cache")
        self.configure(cache_size="1G")
        if self.status()["mount"]:
            self.run("umount", self.folder_name)
            self.run("mount", self.folder_name)

    def programs(self):
        """Return the IDs of this device's peerfs-s3 processes, without their workers."""
        found = self.programs_and_workers()
        return [pid for pid in found if parent_of(pid) not in (None, *found)]

    def programs_and_workers(self):
        return processes(lambda words, _: os.path.basename(words[0]) == "peerfs-s3"
                         and any(word.startswith(f"{self.home}/") for word in words[1:]))

    def supervisors(self):
        mine = {f"PEERFS_HOME={self.home}", f"HOME={self.home}"}
        return processes(lambda words, environment: words[1:4] == ["daemon", "hook", "companions"]
                         and mine & set(environment))

    def answer(self, *words, code=None):
        return json.loads(self.run(*words, "--json", code=code))


class Keeper(WithBucket, Device):
    """A device that sees no AWS settings or proxies of whoever runs the tests."""

    def init(self, listen):
        self.environ = {name: value for name, value in self.environ.items()
                        if not name.startswith("AWS_") and not name.lower().endswith("_proxy")}
        self.environ["HOME"] = self.home
        super().init(listen)


class Spare(Keeper):
    """A new machine, which has the credentials and a file with the recovery key."""

    def prepare(self, server, key):
        self.environ |= server.env
        write(self.home + "/key", key.encode())
        self.words = ["recovery", "--restore", self.dir, "--file", self.home + "/key",
                      "--bucket", f"s3://{server.bucket}/docs", "--endpoint", server.endpoint,
                      "--region", server.region]
        return self

    def recover(self, *options, code=0):
        return self.run(*self.words, "--take-over", *options, code=code)

    def data(self, *names):
        return os.path.join(self.home, "data", *names)

    def check_untouched(self):
        assert not self.json("status")["folders"] and not os.path.exists(self.dir)
        assert not os.path.exists(self.data("recovery")) and not self.programs()
        assert not os.path.exists(self.data("folders", "docs"))


def lone_keeper(make, server, **settings):
    """Return the only member of a folder, with a bucket."""
    keeper = make("keeper", Keeper)
    keeper.configure(**settings)
    keeper.create()
    keeper.run("keep", "docs", "all")
    keeper.use(server)
    return keeper


def keeper_and_laptop(make, server, **settings):
    keeper, laptop = lone_keeper(make, server, **settings), make("laptop", Keeper)
    laptop.join(keeper.invite())
    eventually(lambda: laptop.connected() == 1, what="a connection")
    return keeper, laptop


def put(device, **sizes):
    """Write files of random bytes, and return their contents by name."""
    files = {name: random.randbytes(size) for name, size in sizes.items()}
    for name, contents in files.items():
        write(device.path(name), contents)
    return files


def check_files(device, files):
    """Read files from the daemon, not from the kernel's cache, and compare them."""
    for name, contents in files.items():
        with open(device.path(name), "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            assert file.read() == contents, f"{name} differs on {device.name}"


def disk_usage(directory, pattern="*"):
    total = 0
    for parent, _, names in os.walk(directory):
        for name in fnmatch.filter(names, pattern):
            with contextlib.suppress(FileNotFoundError):
                total += os.lstat(os.path.join(parent, name)).st_blocks * 512
    return total
