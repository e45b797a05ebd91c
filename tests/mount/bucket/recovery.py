# SPDX-License-Identifier: MIT
"""With every device lost, a bucket and a recovery key restore the folder and its history."""

import json
import os
import random
import shutil
import signal
import subprocess

import pytest

from buckets import (MIB, Keeper, Spare, check_files, disk_usage, keeper_and_laptop, lone_keeper,
                     put, start_server)
from devices import PATIENCE, eventually, helper, read, same, tree, write
from moments import mark, past
from stepped import Stepped
from terminal import Terminal
from traces import Search, bucket_files, check_purged

pytestmark = pytest.mark.devices
SECRET = b"hush-81d4c60e3a"


@helper
def spare_for(make, server, key, name="spare"):
    return make(name, Spare).prepare(server, key)


def print_key(admin):
    return admin.run("recovery", "--print", "docs")


@helper
def admin_and_keeper(make, prefix=""):
    """Return the founder of a folder, a device that has yet to join, and the recovery key."""
    admin, keeper = make(prefix + "admin", Keeper), make(prefix + "keeper", Keeper)
    admin.create()
    return admin, keeper, print_key(admin)


def join_as_keeper(keeper, admin, role="writer"):
    if role == "helper":
        keeper.run("join", admin.invite("--role", "helper"))
        admin.run("keep", "docs", "all", "--helper", keeper.name)
    else:
        keeper.join(admin.invite())
        keeper.run("keep", "docs", "all")


def lose(*devices):
    for device in devices:
        device.kill()
        device.unmount()
        device.stop()  # its other programs
        os.rename(os.path.join(device.home, "data"), os.path.join(device.home, "lost"))


def promised(author):
    """Wait until a keeper has promised everything."""
    author.run("wait", author.dir, "--copies", "1", "--timeout", str(PATIENCE - 10))


def log_objects(server):
    return sorted(server.list("docs/log/0"))


@pytest.mark.slow(10)
def the_folder_and_its_history_come_back(make):
    """What the keeper had promised is there, and no contents are downloaded for that."""
    server = start_server(make)
    keeper, laptop = keeper_and_laptop(make, server)
    key = print_key(keeper)
    os.mkdir(laptop.path("dir"))
    os.symlink("dir/large", laptop.path("link"))
    old = put(laptop, edited=3 * MIB, removed=MIB, tiny=10, **{"dir/large": 30 * MIB})
    promised(laptop)
    then = mark(laptop)
    put(laptop, edited=2 * MIB)
    os.unlink(laptop.path("removed"))
    promised(laptop)
    expected = tree(laptop.dir)
    lose(keeper, laptop)

    spare = spare_for(make, server, key)
    answer = json.loads(spare.recover("--json"))
    assert answer["complete"] and answer["mount"] == spare.dir
    assert answer["last_change_ms"] >= (float(then[1:]) - 60) * 1000
    assert spare.status()["role"] == "admin" and spare.status()["keeps"]
    assert not spare.bucket()["cached_bytes"] and disk_usage(spare.store("packs")) < MIB
    assert not os.path.exists(spare.data("recovery"))
    assert "on this computer and in its bucket can be read" in " ".join(spare.run("status").split())
    spare.run("gc", "docs")
    assert tree(spare.dir) == expected
    assert read(past(spare, then, "edited")) == old["edited"]
    assert len(spare.json("versions", spare.path("edited"))["versions"]) == 2
    spare.run("restore", spare.path("removed"))
    spare.run("restore", spare.path("edited"))
    check_files(spare, old)


@pytest.mark.slow(10)
def a_recovered_folder_goes_on(make):
    """The lost devices are revoked, garbage goes, and the bucket survives a second disaster."""
    server = start_server(make)
    keeper, laptop = keeper_and_laptop(make, server)
    key = print_key(keeper)
    files = put(laptop, kept=20 * MIB)
    put(laptop, garbage=20 * MIB)
    promised(laptop)
    os.unlink(laptop.path("garbage"))
    promised(laptop)
    keeper.upload()
    lose(keeper, laptop)

    spare = spare_for(make, server, key)
    spare.recover()
    before = spare.bucket()["live_bytes"]
    spare.run("revoke", "keeper", "--yes")
    spare.run("revoke", "laptop", "--yes")
    spare.run("gc", "docs", "--older-than", "0", "--force")  # The lost device deleted it.
    eventually(lambda: spare.bucket()["live_bytes"] < before - 19 * MIB, what="the collection")
    later = make("later", Keeper)
    later.join(spare.invite())
    files |= put(later, later=MIB)
    promised(later)
    same(spare, later)
    assert not spare.bucket_problems()
    lose(spare, later)

    second = spare_for(make, server, key, "second")
    second.recover()
    assert sorted(os.listdir(second.dir)) == ["kept", "later"]
    check_files(second, files)


@pytest.mark.slow(10)
def from_the_bucket_of_a_helper(make):
    """The helper has no key, the keys have changed twice, and the bucket shows no name."""
    server = start_server(make)
    admin, rented, key = admin_and_keeper(make, "marked-")
    join_as_keeper(rented, admin, "helper")
    rented.use(server)
    files = {}
    for epoch in range(3):
        files |= put(admin, **{f"marked-{epoch}": 5 * MIB})
        admin.run("revoke", json.loads(admin.run("recovery", "--print", "docs", "--json"))["name"],
                  "--yes")
    files |= put(admin, **{"marked-last": 5 * MIB})
    promised(admin)
    secrets = [b"marked", b"docs", bytes.fromhex(admin.status()["id"]),
               bytes.fromhex(admin.json("status")["device"])]
    lose(admin, rented)
    for name in server.list("docs/"):
        contents = server.get(name)
        assert not any(secret in contents for secret in secrets if len(secret) > 4
                       or not name.startswith("docs/packs/")), name

    spare = spare_for(make, server, key)
    spare.recover()
    check_files(spare, files)


def write_secret(device):
    """Write a file of several chunks, which is too small to have a separate chunk list."""
    contents = b"".join(SECRET + random.randbytes(2000) for _ in range(300))
    write(device.path("secret"), contents)
    return contents


def await_secret(size, *devices):
    """Wait for a version of the secret without fetching its contents."""
    paths = [device.path("secret") for device in devices]
    eventually(lambda: all(os.path.exists(path) and os.path.getsize(path) == size
                           for path in paths), what="the version")


def log_bytes(server):
    return sum(len(server.get(name)) for name in log_objects(server))


@pytest.mark.slow(20)
@pytest.mark.parametrize("role", ["writer", "helper"])
def from_a_truncated_log(make, role):
    """The log shrinks.  A writer's bucket keeps the history from before the checkpoint."""
    server = start_server(make)
    admin, keeper, key = admin_and_keeper(make)
    join_as_keeper(keeper, admin, role)
    keeper.use(server)
    old = put(admin, edited=MIB, purged=MIB)
    promised(admin)
    then = mark(admin)
    for _ in range(8):
        os.setxattr(admin.path("edited"), "user.filler", os.urandom(60000))
    os.removexattr(admin.path("edited"), "user.filler")
    os.unlink(admin.path("purged"))
    files = put(admin, edited=2 * MIB)
    promised(admin)
    keeper.upload()
    assert log_bytes(server) > 8 * 60000

    admin.run("purge", admin.path("purged"), "--yes")  # truncates, and keeps the other history
    assert keeper.status()["checkpoints"]["truncated"]
    files |= put(admin, later=MIB)
    promised(admin)
    keeper.upload()
    assert log_bytes(server) < 60000
    lose(admin, keeper)

    spare = spare_for(make, server, key)
    answer = json.loads(spare.recover("--json"))
    assert answer["complete"] and ("history_start_ms" in answer) == (role == "helper")
    assert ("the history begins at" in spare.recover()) == (role == "helper")
    text = " ".join(spare.run("status").split())
    assert "cannot tell whether 2 absent computers have finished the last purge" in text, text
    assert "purge waits" not in text, text
    assert sorted(os.listdir(spare.dir)) == ["edited", "later"]
    check_files(spare, files)
    write(spare.path("new"), b"the folder is writable")
    if role == "writer":
        assert read(past(spare, then, "edited")) == old["edited"]
        assert "may be missing" not in spare.run("changes") + spare.error
        assert spare.status()["checkpoints"]["history"] == "complete"
        spare.run("restore", spare.path("edited"))
        check_files(spare, {"edited": old["edited"]})
    spare.upload()
    assert not spare.bucket_problems()
    spare.unmount()
    spare.stop()
    assert "no problems found" in spare.run("fsck", "docs")


@pytest.mark.slow(30)
@pytest.mark.parametrize("remedy", ["invite", "delete"])
def while_a_purge_waits_for_a_file(make, remedy):
    """The file reuses the purged chunks, and only its retired author has its chunk list."""
    server = start_server(make)
    keeper, laptop = keeper_and_laptop(make, server)
    key = print_key(keeper)
    search = Search(keeper, SECRET)
    laptop.configure(working_set="0")
    secret = write_secret(keeper)
    relay = make("relay", Keeper)
    relay.join(keeper.invite())
    await_secret(len(secret), laptop, relay)
    eventually(lambda: relay.connected() == 2, what="the connections")
    with open(laptop.path("secret"), "rb") as file:
        os.pread(file.fileno(), 1, len(secret) - 1)  # an append needs only the last chunk
    keeper.upload()
    keeper.stop()
    tail = random.randbytes(12 * MIB)
    with open(laptop.path("secret"), "ab") as file:
        file.write(tail)
    await_secret(len(secret + tail), relay)
    laptop.stop()
    keeper.start()
    await_secret(len(secret + tail), keeper)
    keeper.run("retire", "laptop", "docs")
    keeper.run("purge", keeper.path("secret"), "--yes", code=3)
    eventually(lambda: not keeper.bucket()["pending_bytes"] and not keeper.bucket()["log_pending"],
               what="the truncated log")
    lose(keeper, relay)

    spare = spare_for(make, server, key)
    spare.recover()
    spare.run("revoke", "keeper", "--yes")
    spare.run("revoke", "relay", "--yes")
    spare.run("gc", "docs", code=None)
    assert search.find(bucket_files(server))
    eventually(lambda: "a purge waits for secret" in spare.run("status", code=None),
               what="the name of the file")
    if remedy == "invite":
        laptop.start()
        laptop.run("join", spare.invite())
        eventually(lambda: spare.status()["purge"]["done"], what="the purge")
        assert read(spare.path("secret")) == secret + tail
    else:
        os.unlink(spare.path("secret"))
        check_purged(search, spare, spare, server)
    spare.upload()


@pytest.mark.slow(30)
def a_member_takes_over_a_bucket_that_has_purged_blocks(make):
    """The member has completed the purge, and the keeper was lost before it."""
    server = start_server(make)
    admin, keeper, _ = admin_and_keeper(make)
    join_as_keeper(keeper, admin)
    keeper.use(server)
    search = Search(admin, SECRET)
    write_secret(admin)
    files = put(admin, other=MIB)
    promised(admin)
    lose(keeper)
    os.unlink(admin.path("secret"))
    admin.run("revoke", "keeper", "--yes")
    admin.run("purge", admin.path("secret"), "--yes")
    assert search.find(bucket_files(server))
    admin.use(server, "--take-over")
    check_purged(search, admin, admin, server)
    check_files(admin, files)


@pytest.mark.slow(20)
def the_history_begins_where_the_keepers_did(make):
    """The keeper has fetched its history from an admin that had freed the oldest part."""
    server = start_server(make)
    admin, keeper, key = admin_and_keeper(make)
    put(admin, edited=10, purged=10)
    freed = mark(admin)
    old = put(admin, edited=20)
    mark(admin)
    admin.run("gc", "docs", "--older-than", "0")
    kept = mark(admin)
    put(admin, edited=30)
    os.unlink(admin.path("purged"))
    admin.run("purge", admin.path("purged"), "--yes")
    join_as_keeper(keeper, admin)
    eventually(lambda: keeper.status()["checkpoints"]["history"] == "partial", what="the history")
    keeper.use(server)
    keeper.upload()
    lose(admin, keeper)

    spare = spare_for(make, server, key)
    assert "the history begins at" in spare.recover()
    assert read(past(spare, kept, "edited")) == old["edited"]
    with pytest.raises(OSError, match="No data available"):
        read(past(spare, freed, "edited"))


def refusals_change_nothing(make):
    server = start_server(make)
    keeper, stranger = lone_keeper(make, server), make("stranger", Keeper)
    key, revoked = print_key(keeper), print_key(keeper)
    keeper.run("revoke", revoked.split()[3], "--yes")
    put(keeper, file=MIB)
    keeper.upload()
    lose(keeper)
    stranger.create()
    objects = server.list()
    spare = spare_for(make, server, key)

    spare.run(*spare.words, code=9)
    assert "add --take-over" in spare.error
    spare.recover("--at", "localhost", code=2)
    spare.words[spare.words.index("--bucket") + 1] += "-other"
    spare.recover(code=10)
    assert "holds no folder" in spare.error
    spare.prepare(server, print_key(stranger)).recover(code=9)
    assert "another folder" in spare.error
    spare.prepare(server, revoked).recover(code=9)
    assert "revoked" in spare.error
    spare.prepare(server, key).environ["AWS_SECRET_ACCESS_KEY"] = "0" * 64
    spare.recover(code=9)
    spare.check_untouched()
    assert server.list() == objects


def an_incomplete_log_needs_force(make):
    server = start_server(make)
    keeper = lone_keeper(make, server)
    key = print_key(keeper)
    early = put(keeper, **{f"early-{k}": 1000 for k in range(100)})
    keeper.upload()
    start = log_objects(server)
    put(keeper, late=1000)
    keeper.upload()
    lose(keeper)
    last = log_objects(server)[-1]
    assert last not in start and start[0] in log_objects(server)
    server.put(last, server.get(last)[:-1])
    objects = server.list()

    spare = spare_for(make, server, key)
    spare.recover(code=1)
    assert "--force" in spare.error and server.list() == objects
    spare.check_untouched()
    assert not json.loads(spare.recover("--force", "--json"))["complete"]
    assert "could not be recovered" in spare.error
    names = os.listdir(spare.dir)
    assert "late" not in names and len(names) > 10
    check_files(spare, {name: early[name] for name in names})


def a_surviving_keeper_stops(make):
    """The spare also gets the keeper's retention time."""
    server = start_server(make)
    keeper = lone_keeper(make, server, keep_versions="400")
    key = print_key(keeper)
    files = put(keeper, file=MIB)
    keeper.upload()
    keeper.stop()
    spare = spare_for(make, server, key)
    assert "400 days" in spare.recover()
    assert spare.json("config", "get", "folder.docs.keep_versions")["value"] == "400"
    spare.upload()
    spare.stop()
    objects = server.list()
    keeper.start()
    put(keeper, unwanted=MIB)
    keeper.run("bucket", "wait", "docs", "--timeout", str(PATIENCE - 10), code=None)
    assert keeper.code and "is no longer this computer" in keeper.error, keeper.error
    assert server.list() == objects
    keeper.stop()
    spare.start()
    check_files(spare, files)


@helper
def let_a_member_return(make, role):
    server = start_server(make)
    keeper, laptop = keeper_and_laptop(make, server)
    key = print_key(keeper)
    if role != "writer":
        keeper.run("role", "laptop", role)
    files = put(laptop, early=MIB)
    promised(laptop)
    eventually(lambda: laptop.status()["role"] == role, what="the role")
    keeper.upload()
    lose(keeper)
    files |= put(laptop, late=MIB)
    laptop.stop()
    spare = spare_for(make, server, key)
    spare.recover()
    files |= put(spare, new=MIB)
    laptop.start()
    laptop.run("recovery", "--restore", "--at", f"127.0.0.1:{spare.port}", typed=key)
    same(spare, laptop)
    check_files(laptop, files)
    check_files(spare, files)


def a_forgotten_writer_returns(make):
    """The recovery key introduces the spare to it.  It brings the changes that the bucket lacks."""
    let_a_member_return(make, "writer")


def a_forgotten_admin_returns(make):
    let_a_member_return(make, "admin")


def the_device_key_has_survived(make):
    """A writer whose store is lost becomes an admin."""
    server = start_server(make)
    keeper, spare = lone_keeper(make, server), make("spare", Spare)
    spare.prepare(server, print_key(keeper)).join(keeper.invite())
    files = put(spare, own=MIB)
    promised(spare)
    keeper.upload()
    spare.recover(code=1)
    assert "already has that folder" in spare.error
    lose(keeper)
    spare.stop()
    shutil.rmtree(spare.data("folders", "docs"))
    spare.run("daemon", "start", code=None)
    spare.run("leave", "docs", "--force", "--yes")
    spare.recover()
    assert spare.status()["role"] == "admin"
    files |= put(spare, more=1000)
    spare.upload()
    check_files(spare, files)


@pytest.mark.slow(20)
def an_interrupted_recovery_is_repeated(make):
    """The command, the daemon or both are killed in each phase."""
    server = start_server(make)
    keeper = lone_keeper(make, server)
    key = print_key(keeper)
    small = {f"small-{k}": random.randrange(5000) for k in range(300)}
    files = put(keeper, large=20 * MIB, **small)
    keeper.upload()
    lose(keeper)
    spare = spare_for(make, server, key)
    words = [*spare.words, "--take-over"]
    owners = server.list("docs/owner/")

    spare.run("daemon", "start")
    command = Stepped(spare, *words).until(spare.programs).send(signal.SIGINT)
    command.finish(-signal.SIGINT)
    assert not os.path.exists(spare.data("recovery", "settings"))
    eventually(lambda: not spare.programs(), what="the end of peerfs-s3")
    Stepped(spare, *words).until(spare.programs).kill()
    for has_begun in (lambda: os.path.exists(spare.data("folders", "docs", "journal")),
                      lambda: os.path.exists(spare.data("folders", "docs", "s3", "settings")),
                      lambda: server.list("docs/owner/") != owners):
        spare.run("daemon", "start")
        pid = spare.pid()
        with subprocess.Popen([spare.program, *words], env=spare.environ,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            eventually(has_begun, pause=0.001)
            process.kill()
            spare.kill(pid)
    spare.recover()
    spare.recover()
    check_files(spare, files)
    spare.upload()
    assert len(server.list("docs/owner/")) == 1
    assert all(b"/folders/docs/" in read(f"/proc/{pid}/cmdline") for pid in spare.programs())
    assert not os.path.exists(spare.data("recovery"))


@pytest.mark.slow(3)
def a_typed_recovery_numbers_a_name_and_a_place_that_are_taken(make):
    server = start_server(make)
    keeper = lone_keeper(make, server)
    key = print_key(keeper)
    keeper.upload()
    lose(keeper)
    spare = spare_for(make, server, key)
    spare.run("create", "docs", spare.dir + "-other")
    os.makedirs(spare.path("docs-2", "private"))
    words = [word for word in spare.words if word != spare.dir]
    spare.run(*words, "--take-over", code=1)  # A script must name them.
    Terminal(spare, *words, "--take-over", environ={"HOME": spare.dir},
             cwd=spare.dir).accept_defaults().finish()
    assert spare.status("docs-2")["mount"] == spare.path("docs-2-2")
