# SPDX-License-Identifier: MIT
"""Setting and unsetting a bucket, and the life of peerfs-s3."""

import os
import shutil
import signal
import subprocess

import pytest

import s3
from buckets import (MIB, Keeper, check_files, keeper_and_laptop, lone_keeper, processes, put,
                     start_server)
from devices import PEERFS, eventually, read

pytestmark = pytest.mark.devices
WRONG_KEY = {"AWS_ACCESS_KEY_ID": s3.ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": "0" * 64}


def files_with_the_secret(device):
    paths = (os.path.join(parent, name) for parent, _, names in os.walk(device.home)
             for name in names)
    return [path for path in paths
            if os.path.isfile(path) and s3.SECRET_KEY.encode() in read(path)]


def has_no_processes(device):
    return not device.programs() and not device.supervisors()


@pytest.mark.slow(6)
def a_failed_set_changes_nothing(make):
    server = start_server(make)
    keeper = make("keeper", Keeper)
    keeper.create()
    keeper.use(server, code=9)
    assert "peerfs keep docs all" in keeper.error
    keeper.run("keep", "docs", "all")
    keeper.use(server, credentials={}, code=2)
    assert "AWS_ACCESS_KEY_ID" in keeper.error
    keeper.use(server, credentials=WRONG_KEY, code=9)
    keeper.run("bucket", "set", "docs", "ftp://x", code=2)
    assert keeper.bucket() is None and not keeper.programs() and not server.list()
    assert not os.path.exists(keeper.store("s3"))

    keeper.use(server)
    files = put(keeper, film=2 * MIB)
    keeper.drop_cache()
    settings = keeper.store("s3", "settings")
    before = read(settings)
    keeper.use(server, credentials=WRONG_KEY, code=9)
    keeper.use(server, prefix="elsewhere", code=9)
    assert "peerfs bucket unset docs" in keeper.error
    assert read(settings) == before and not keeper.bucket_problems()
    check_files(keeper, files)

    assert files_with_the_secret(keeper) == [settings]
    assert os.stat(settings).st_mode & 0o777 == 0o600
    assert not processes(lambda words, environment: s3.SECRET_KEY in " ".join(words + environment))
    for words in ("status", "bucket status", "doctor"):
        assert s3.SECRET_KEY not in keeper.run(*words.split(), "--json", code=None)


@pytest.mark.slow(6)
def credentials_are_renewed(make):
    server = start_server(make)
    keeper = lone_keeper(make, server)
    new = {"AWS_ACCESS_KEY_ID": "GK" + "ab" * 12, "AWS_SECRET_ACCESS_KEY": "cd" * 32}
    server.admin("key", "import", "--yes", "-n", "new", *new.values())
    server.admin("bucket", "allow", "--read", "--write", server.bucket, "--key", "new")
    server.admin("key", "delete", "--yes", s3.ACCESS_KEY)
    files = put(keeper, film=2 * MIB)
    keeper.run("bucket", "wait", code=4)
    assert "does not know the access key" in keeper.error
    fix = keeper.problems()["bucket_refused"]["fixes"][0]["command"]
    subprocess.run([PEERFS, *fix.split()[1:]], env=keeper.environ | new, check=True)
    keeper.drop_cache()
    check_files(keeper, files)
    assert not keeper.bucket_problems() and not files_with_the_secret(keeper)


@pytest.mark.slow(8)
def another_server_never_gets_the_settings(make):
    """An upload could go there while the daemon checks its claim, so the command checks first."""
    server, other = start_server(make), start_server(make, name="other-server")
    other.put("docs/folder", b"of somebody else")
    keeper = lone_keeper(make, server)
    files = put(keeper, film=2 * MIB)
    keeper.upload()
    saved = os.stat(keeper.store("s3", "settings")).st_mtime_ns
    keeper.use(other, code=9)
    assert "are somewhere else" in keeper.error
    assert os.stat(keeper.store("s3", "settings")).st_mtime_ns == saved
    keeper.drop_cache()
    check_files(keeper, files)


@pytest.mark.slow(8)
def one_device_for_each_prefix(make):
    server = start_server(make)
    keeper, laptop = keeper_and_laptop(make, server)
    files = put(keeper, film=2 * MIB)
    keeper.upload()
    laptop.run("keep", "docs", "all")
    laptop.use(server, code=9)
    assert "another computer uses this prefix" in laptop.error
    assert laptop.bucket() is None and not files_with_the_secret(laptop)
    eventually(lambda: not laptop.programs(), what="the end of the programs")
    stranger = make("stranger", Keeper)
    stranger.create()
    stranger.run("keep", "docs", "all")
    stranger.use(server, "--take-over", code=9)
    assert "belongs to another folder" in stranger.error

    laptop.use(server, "--take-over")
    files |= put(keeper, later=2 * MIB)
    eventually(lambda: "bucket_taken" in keeper.problems(), what="the lost prefix")
    keeper.run("bucket", "wait", code=4)
    laptop.run("wait", "docs", "--pulled")
    laptop.drop_cache()
    keeper.run("leave", "docs", "--force")
    assert "were not deleted" in keeper.error and not files_with_the_secret(keeper)
    eventually(lambda: not keeper.programs(), what="the end of the programs")
    check_files(laptop, files)


@pytest.mark.slow(8)
def unset_brings_everything_back(make):
    server = start_server(make)
    keeper = lone_keeper(make, server)
    files = put(keeper, film=20 * MIB)
    keeper.drop_cache()
    assert keeper.json("bucket", "unset", "docs")["name"] == "docs"
    assert not server.list() and not keeper.programs() and not files_with_the_secret(keeper)
    assert keeper.about("film")["state"] == "local"
    keeper.run("bucket", "unset", "docs", code=4)

    keeper.use(server, prefix="again")
    keeper.drop_cache()
    server.kill()
    with subprocess.Popen([PEERFS, "bucket", "unset", "docs"], env=keeper.environ) as command:
        eventually(lambda: keeper.bucket()["state"] == "leaving", what="the request")
        command.send_signal(signal.SIGINT)
    keeper.stop()
    server.start()
    keeper.start()
    eventually(lambda: not os.path.exists(keeper.store("s3")), what="the removal of the settings")
    assert not keeper.programs()
    assert keeper.bucket() is None and not server.list() and not files_with_the_secret(keeper)
    server.kill()
    check_files(keeper, files)


@pytest.mark.slow(8)
def the_program_follows_the_daemon(make):
    server = start_server(make)
    keeper = lone_keeper(make, server)
    files = put(keeper, film=MIB)

    def check_works():
        eventually(lambda: len(keeper.programs()) == len(keeper.supervisors()) == 1,
                   what="one program and one supervisor")
        keeper.drop_cache()
        check_files(keeper, files)
        return keeper.programs()

    first = check_works()
    keeper.run("daemon", "restart")
    second = check_works()
    keeper.kill(second[0])
    assert first != second != check_works()

    keeper.stop()
    assert has_no_processes(keeper)
    keeper.start()
    check_works()
    keeper.kill()
    eventually(lambda: has_no_processes(keeper), what="the end of the programs")
    with subprocess.Popen([PEERFS, "daemon", "run"], env=keeper.environ) as daemon:
        eventually(lambda: keeper.run("daemon", "status", code=None) and not keeper.code)
        keeper.upload()
        assert len(keeper.programs()) == 1
        daemon.terminate()
    eventually(lambda: has_no_processes(keeper), what="the end of the programs")


def a_missing_program_is_named(make):
    server = start_server(make)
    keeper = lone_keeper(make, server)
    files = put(keeper, film=MIB)
    keeper.drop_cache()
    keeper.stop()
    directory = os.path.join(keeper.home, "programs")
    os.mkdir(directory)
    for name in ("peerfsd", "peerfs-poke", "peerfs"):
        keeper.program = shutil.copy(os.path.join(os.path.dirname(PEERFS), name), directory)
    keeper.environ["PATH"] = directory
    keeper.start()
    assert "cannot reach its bucket" in keeper.error
    assert "not installed" in keeper.problems()["bucket_program"]["text"]
    assert "not installed" in keeper.run("doctor", code=4)
    keeper.use(server, code=1)
    assert "peerfs-s3" in keeper.error

    shutil.copy(os.path.join(os.path.dirname(PEERFS), "peerfs-s3"), directory)
    keeper.run("daemon", "start")
    check_files(keeper, files)
    eventually(lambda: not keeper.bucket_problems(), what="the end of the problem")
    keeper.environ["PATH"] = os.environ["PATH"]
