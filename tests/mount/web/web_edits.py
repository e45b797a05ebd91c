# SPDX-License-Identifier: MIT
"""Changing files through "peerfs web", with and without a mount, at the level of HTTP."""

import contextlib
import io
import os
import shutil
import sqlite3
import stat
import struct
import zipfile

import pytest

from devices import eventually, helper, pair, read, same, write
from webpage import Listener, Server, connect, hexed

BATCH = {"Peerfs-Keep-Both": "yes", "Peerfs-Parents": "yes", "Peerfs-Modified": "1719835200000"}
CONFLICT, REFUSED = 8, 9


@helper
def ask(server, operation, path, to="", **parameters):
    return server.call(operation, path_hex=hexed(f"docs/{path}"), to_hex=hexed(f"docs/{to}"),
                       **parameters)


@helper
def code(*arguments, **parameters):
    return ask(*arguments, **parameters).get("exit", 0)


@helper
def delete(server, path):
    return code(server, "delete", path, **ask(server, "delete", path, dry_run=True))


@helper
def fill(device, *paths):
    for path in paths:
        os.makedirs(os.path.dirname(device.path(path)), exist_ok=True)
        write(device.path(path), path.encode())
    eventually(lambda: not device.status()["files_unsealed"])


@helper
def alone(make, *paths):
    a = make("alpha")
    a.create()
    fill(a, *paths)
    return a


def a_batch_without_a_mount(make):
    a, b = pair(make)
    b.run("umount", "docs")
    one, long = os.urandom(1200000), "é" * 125 + ".jpg"
    two = one[:-1] + bytes([one[-1] ^ 1])
    expected = {"a.jpg": one, "a (2).jpg": two, "empty": b"", long: b"1",
                "é" * 123 + " (2).jpg": b"2"}
    with Listener(b, "--uploads") as server:
        assert server.put("docs/x/y/a.jpg", b"") == 403
        for status in (201, 200):
            for name, data in zip(("a.jpg", "a.jpg", "empty", long, long), expected.values()):
                assert server.put(f"docs/x/y/{name}", data, BATCH) == status, name
            stalled = connect(server.port, server.tls)
            stalled.request("PUT", f"/api/upload/{hexed('docs/x/y/half')}", None, {
                **server.authorization, "Content-Length": "1", "Expect": "100-continue"})
            assert stalled.sock.recv(100).startswith(b"HTTP/1.1 100")
            b.run("daemon", "restart")
            stalled.send(b"x")
            assert stalled.getresponse().status == 503
            stalled.close()
        assert [code(server, "mkdir", "new") for _ in range(2)] == [0, CONFLICT]
        for operation in ("rename", "delete", "put_back", "link_create"):
            assert code(server, operation, "new", "newer") == REFUSED
    eventually(lambda: expected == {name: read(a.path("x/y", name))
                                    for name in os.listdir(a.path("x/y"))})
    for name in expected:
        eventually(lambda: os.stat(a.path("x/y", name)).st_mtime == 1719835200, what=name)


def rename_delete_and_restore(make):
    a = alone(make, "d/e/f", "d/g", "h")
    with Server(a) as server:
        assert code(server, "rename", "h", "d/g") == CONFLICT
        assert code(server, "rename", "h", "absent/h") and code(server, "rename", "d", "d/e/d")
        assert not code(server, "rename", "h", "i") and sorted(os.listdir(a.dir)) == ["d", "i"]
        row, = ask(server, "list_entry", "d/e/f")["entries"]
        tree = ask(server, "delete", "d", dry_run=True)
        assert (tree["files"], tree["size"]) == (2, 8)
        before = os.stat(a.path("d/e/f"))
        write(a.path("d/e/f"), b"other")
        os.utime(a.path("d/e/f"), ns=(0, before.st_mtime_ns))
        for path, stamp in (("d/e/f", row["stamp"]), ("d", tree["stamp"]), ("d", "")):
            assert code(server, "delete", path, stamp=stamp) == CONFLICT
        assert not delete(server, "d") and os.listdir(a.dir) == ["i"]
        assert not code(server, "put_back", "d") and read(a.path("d/e/f")) == b"other"
        row, = ask(server, "list_entry", "i")["entries"]
        assert not code(server, "delete", "i", stamp=row["stamp"])
        fill(a, "i")
        assert code(server, "put_back", "i") == CONFLICT and read(a.path("i")) == b"i"
        first = ask(server, "versions", "i")["versions"][-1]
        assert not code(server, "put_back", "i", **first)
        assert read(a.path("i")) == b"h"


def the_chosen_version_is_restored_after_renames(make):
    """At the time of that version, another file had the path, or none."""
    a = alone(make, "d/f", "draft/f", "old")
    for path in ("draft/f", "old"):
        write(a.path(path), b"later")
    fill(a)
    for old, new in (("d", "archive"), ("draft", "d"), ("old", "new")):
        os.rename(a.path(old), a.path(new))
    os.chmod(a.path("d/f"), 0o444)
    with Server(a) as server:
        for path, text in (("d/f", b"draft/f"), ("new", b"old")):
            first = ask(server, "versions", path)["versions"][-1]
            assert not code(server, "put_back", path, **first) and read(a.path(path)) == text
        for version in ("1.1", "0.0", "x"):
            assert code(server, "put_back", "new", inode=first["inode"], version=version)
    fill(a, "new")
    time = a.run("versions", a.path("new")).splitlines()[-1].split("  ")[0]
    a.run("restore", a.path("new"), "--at", time)
    assert read(a.path("new")) == b"old"


def an_emptied_trash_is_listed_where_its_files_were(make):
    a = alone(make, "f", "d/f", "d/e/f", "rescued")
    os.makedirs(trash := a.path(".Trash-1000/files"))
    for path, remove in (("f", os.unlink), ("d/f", os.unlink), ("d/e", shutil.rmtree),
                         ("rescued", lambda entry: os.rename(entry, a.path("elsewhere")))):
        os.rename(a.path(path), f"{trash}/x")
        remove(f"{trash}/x")
    with Server(a) as server:
        answer = server.call("versions", path_hex=hexed("docs"), below=True, hide_dots=True)
        assert [entry["name"] for entry in answer["ended"] + answer["removed_below"]
                if entry["state"] == "removed"] == ["f", "d/e", "d/f"]
        assert not code(server, "put_back", "f")
        assert not any(code(server, "put_back", path) for path in ("d/e", "d/f"))
    assert all(read(a.path(path)) == path.encode() for path in ("f", "d/f", "d/e/f"))


def a_restored_directory_has_its_last_changes(make):
    """They came after an earlier removal in it, or after the unnamed file of an upload."""
    a = alone(make, *(f"{top}/{name}" for top in "dt" for name in ("early", "edited")))
    os.makedirs(a.path(".Trash-1000/files"))
    os.mkdir(outside := os.path.join(a.home, "outside"))
    with Server(a) as server:
        for top in "dt":
            os.unlink(a.path(top, "early"))
            write(a.path(top, "edited"), b"new")
            assert [server.put(f"docs/{top}/e/f", b"new", BATCH) for _ in range(2)] == [201, 200]
        fill(a)
        assert not delete(server, "d")
        os.rename(a.path("t"), a.path(".Trash-1000/files/t"))
        a.run("restore", a.path("d"), "--to", outside)
        assert not code(server, "put_back", "d") + code(server, "put_back", "t")
    for top in (a.path("d"), a.path("t"), f"{outside}/d"):
        assert read(f"{top}/edited") == read(f"{top}/e/f") == b"new"
        assert os.listdir(f"{top}/e") == ["f"]


def restoring_directories_that_two_devices_created(make):
    a, b = pair(make)
    tops = ("deleted", "parent", "trashed", "emptied")
    files = {a: ("a", "sub/a"), b: ("b", "sub/b")}
    os.mkdir(a.path("parent"))
    os.makedirs(trash := a.path(".Trash-1000/files"))
    os.mkdir(outside := os.path.join(a.home, "outside"))
    same(a, b)
    b.run("pause")
    for device, names in files.items():
        fill(device, *(f"{top}/{name}" for top in tops for name in names))
    b.run("resume")
    same(a, b)
    with Server(a) as server:
        assert not delete(server, "deleted")
        shutil.rmtree(a.path("parent"))
        for top in ("trashed", "emptied"):
            os.rename(a.path(top), f"{trash}/{top}")
        shutil.rmtree(f"{trash}/emptied")
        for top in tops:
            a.run("restore", a.path(top), "--to", outside)
            assert not code(server, "put_back", top)
            for path in (f"{top}/{name}" for name in files[a] + files[b]):
                assert read(a.path(path)) == read(f"{outside}/{path}") == path.encode()


def deleting_a_directory_with_conflicts(make):
    a, b = pair(make)
    fill(a, "d/f.txt", "d/g")
    same(a, b)
    b.run("pause")
    for device in (a, b):
        for name in ("f.txt", "g", "new.txt"):
            write(device.path("d", name), device.dir.encode())
        fill(device)
    b.run("resume")
    same(a, b)
    assert len(os.listdir(a.path("d"))) == 6
    with Server(a) as server:
        assert not delete(server, "d") and not os.listdir(a.dir)


@pytest.mark.slow(2)
def a_file_managers_leftovers_go_with_their_directory(make):
    a = make("alpha")
    a.create()
    write(a.path(".peerfsignore"), b".DS_Store\nThumbs.db\n*.key\nbuild/\n")
    kept = ["keys/.DS_Store", "keys/below/id.key", "project/build/.DS_Store", "odd/.DS_Store/f",
            "top/.DS_Store"]
    fill(a, "top/bare/.DS_Store", "album/photo", "album/.DS_Store", "album/2026/Thumbs.db", *kept)
    with Server(a) as server:
        assert ask(server, "delete", "album", dry_run=True)["files"] == 1
        assert read(a.path("album/.DS_Store"))
        assert [delete(server, path) for path in ("keys", "project", "odd")] == [REFUSED] * 3
        assert not delete(server, "top/bare") and not delete(server, "album")
        assert sorted(os.listdir(a.dir)) == [".peerfsignore", "keys", "odd", "project", "top"]
        assert os.listdir(a.path("top")) == [".DS_Store"]
        assert not code(server, "put_back", "album")
    assert read(a.path("album/photo")) and not os.path.exists(a.path("album/.DS_Store"))
    assert all(read(a.path(path)) == path.encode() for path in kept)


@pytest.mark.slow(3)
def every_write_is_guarded(make):
    a, b = pair(make)
    fill(a, "old.key")
    os.unlink(a.path("old.key"))
    write(a.path(".peerfsignore"), b"*.key\nbuild/\n")
    fill(a, "f", "keys/below/id.key", "repo/.git/config", "work/claimed", "closed/f", "fixed")
    os.chmod(a.path("closed"), 0o555)
    os.chmod(a.path("fixed"), 0o444)
    os.symlink("work", a.path("link"))
    eventually(lambda: os.path.islink(b.path("link")))
    b.run("claim", b.path("work/claimed"))
    eventually(lambda: not os.stat(a.path("work/claimed")).st_mode & 0o200)
    with Listener(a, "--edit") as server:
        for _ in ("mounted", "unmounted"):
            for path in ("keys/below/id.key", "old.key", "build/f", ".peerfsignore", "repo/.git",
                         "repo/.git/config", "repo//.git/x", "work/claimed", "closed/f", "link/f",
                         "closed/new", "fixed", ".Trash-0/files/f", "../f", ""):
                assert server.put(f"docs/{path}", b"",
                                  {"If-Match": "*", "Peerfs-Parents": "yes"}) == 403, path
                assert code(server, "mkdir", path, parents=True), path
                assert code(server, "rename", "f", path) and code(server, "rename", path, "g"), path
                assert delete(server, path) and code(server, "put_back", path), path
            for path in ("keys", "repo", "work"):
                assert delete(server, path) == REFUSED, path
            assert code(server, "rename", "repo", "build") == REFUSED
            if os.path.ismount(a.dir):
                assert not code(server, "rename", "keys", "moved")
                assert read(a.path("moved/below/id.key"))
                assert not code(server, "rename", "moved", "keys")
                a.run("umount", "docs")
        assert not code(server, "rename", "keys", "moved")
        assert delete(server, "moved") == REFUSED
    a.run("mount", "docs")
    assert read(a.path("moved/below/id.key")) == b"keys/below/id.key"
    a.run("role", "beta", "reader")
    with Server(b) as server:
        eventually(lambda: code(server, "upload_check", "new") == REFUSED)
        assert delete(server, "f") == code(server, "rename", "f", "g") == REFUSED


def new_entries_inherit_as_in_the_mount(make):
    def attributes(path):
        return os.stat(path).st_mode, {key: os.getxattr(path, key) for key in os.listxattr(path)}

    a = make("alpha")
    a.run("config", "set", "folder.docs.owner", "preserve")
    a.create()
    os.mkdir(a.path("team"))
    os.chmod(a.path("team"), stat.S_ISGID | 0o770)
    entries = [(1, 7, -1), (2, 7, os.getuid()), (4, 0, -1), (16, 7, -1), (32, 0, -1)]
    os.setxattr(a.path("team"), "system.posix_acl_default",
                struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries))
    with Listener(a, "--uploads") as server:
        for top in ("", "team/"):
            fill(a, f"{top}mount/f")
            assert server.put(f"docs/{top}web/f", b"x", BATCH) == 201
            for rest in ("", "/f"):
                assert attributes(a.path(f"{top}web{rest}")) == \
                    attributes(a.path(f"{top}mount{rest}"))


def trash_dot_names_and_paths(make):
    a = alone(make, "Italy/IMG_1350.jpg", "Italy/letter", "Italy/old/f", ".hidden/1350",
              ".hidden/gone", "Spain/IMG_1350.jpg")
    os.unlink(a.path(".hidden/gone"))
    os.makedirs(a.path(".Trash-1000/files"))
    for name in ("letter", "old"):
        os.rename(a.path("Italy", name), a.path(".Trash-1000/files", name))
    with Server(a) as server:
        def names(operation, key, **more):
            return [e["name"] for e in ask(server, operation, "", hide_dots=True, **more)[key]]

        assert names("search", "entries", words="italy 1350") == ["Italy/IMG_1350.jpg"]
        assert len(names("search", "entries", words="1350")) == 2
        assert ask(server, "list_sorted", "", hide_dots=True)["total"] == 2
        assert names("versions", "removed_below", below=True) == ["Italy/letter", "Italy/old"]
        assert not code(server, "put_back", "Italy/letter") + code(server, "put_back", "Italy/old")
        assert names("versions", "removed_below", below=True) == []
    for path in ("Italy/letter", "Italy/old/f"):
        assert read(a.path(path)) == path.encode()


def only_a_real_trash_makes_a_move_a_removal(make):
    tops = {"own": ".Trash-1000", "shared": ".Trash/1000", "a": ".Trash-old", "b": ".Trash/old"}
    a = alone(make, *(f"dir/{name}" for name in tops))
    for name, top in tops.items():
        os.makedirs(a.path(top, "files"))
        os.rename(a.path("dir", name), a.path(top, "files", name))
    with Server(a) as server:
        def removed():
            answer = ask(server, "versions", "", hide_dots=True, below=True)
            return [entry["name"] for entry in answer["removed_below"]]

        assert removed() == ["dir/own", "dir/shared"]
        for name, top in tops.items():
            os.unlink(a.path(top, "files", name))
        assert removed() == ["dir/own", "dir/shared"]


def an_upload_is_not_the_start_of_a_deletion(make):
    a = alone(make)
    with Server(a) as server:
        assert server.put("docs/d/f", b"x", BATCH) == 201
        assert not delete(server, "d") and not code(server, "put_back", "d")
    assert os.listdir(a.path("d")) == ["f"] and read(a.path("d/f")) == b"x"


def an_upload_does_not_follow_into_the_trash(make):
    a = alone(make, "new/f", "replaced/f")
    os.makedirs(trash := a.path(".Trash-1000/files"))
    with Server(a) as server:
        for top, name in (("new", "g"), ("replaced", "f")):
            with contextlib.closing(connect(server.port)) as upload:
                upload.request("PUT", "/api/upload/" + hexed(f"docs/{top}/{name}"), None, {
                    **server.authorization, "Content-Length": "1", "Expect": "100-continue",
                    "If-Match": "*"})
                assert upload.sock.recv(100).startswith(b"HTTP/1.1 100")
                os.rename(a.path(top), f"{trash}/{top}")
                upload.send(b"x")
                assert upload.getresponse().status == 409
            assert os.listdir(f"{trash}/{top}") == ["f"]
            assert read(f"{trash}/{top}/f") == f"{top}/f".encode()


def an_upload_may_repeat_slashes(make):
    a = alone(make, "d/f")
    with Server(a) as server:
        assert not code(server, "upload_check", "/d//g") and server.put("docs//d//g", b"x") == 201
        assert code(server, "upload_check", "huge", size=1 << 52) == 11  # no space
    assert read(a.path("d/g")) == b"x"


def replacing_keeps_a_save_from_during_the_upload(make):
    def replacing():
        stamp = ask(server, "list_entry", "f")["entries"][0]["stamp"]
        return {"If-Match": "*", "Peerfs-Stamp": stamp}

    a = alone(make, "f")
    with Server(a) as server:
        slow = connect(server.port)
        slow.request("PUT", f"/api/upload/{hexed('docs/f')}", None, {
            **server.authorization, **replacing(), "Content-Length": "1", "Expect": "100-continue"})
        assert slow.sock.recv(100).startswith(b"HTTP/1.1 100")
        write(a.path("f"), b"unseen")
        slow.send(b"x")
        assert slow.getresponse().status == 409
        slow.close()
        assert os.listdir(a.dir) == ["f"] and read(a.path("f")) == b"unseen"
        assert server.put("docs/f", b"x", replacing()) == 201
    eventually(lambda: read(a.path("f")) == b"x")


def replacing_keeps_the_writes_of_an_open_file(make):
    a = alone(make, "f")
    with Server(a) as server, open(a.path("f"), "wb", buffering=0) as f:
        f.write(b"unsaved")
        status = server.put("docs/f", b"x", {"If-Match": "*"})
    assert status in (201, 409)
    if status == 201:  # the writes have become a version meanwhile
        a.run("restore", a.path("f"))
    eventually(lambda: read(a.path("f")) == b"unsaved")


def open_database(device):
    db = sqlite3.connect(device.path("d/db"), isolation_level=None)
    db.executescript("pragma journal_mode=wal; create table t(x);"
                     "insert into t values (randomblob(100000))")
    eventually(lambda: [d["state"] for d in device.status()["databases"]] == ["published"])
    return contextlib.closing(db)


def an_open_database_is_not_separated_from_its_log(make):
    a = alone(make, "d/f")
    with Server(a) as server:
        with open_database(a):
            assert code(server, "delete", "d/db", dry_run=True) == REFUSED
            assert code(server, "delete", "d", dry_run=True) == REFUSED
            assert code(server, "rename", "d/db", "d/other") == REFUSED
            assert server.put("docs/d/db", b"x", {"If-Match": "*"}) == 403
        eventually(lambda: not a.status()["databases"], what="the end of its use")
        assert not code(server, "rename", "d/db", "d/other")


def an_open_database_is_downloaded_whole(make):
    a = alone(make, "d/f")
    with Server(a) as server, open_database(a):
        data = server.get(server.link("docs/d/db"))[2]
        archive = server.get(ask(server, "zip", "d")["url"][1:])[2]
    assert zipfile.ZipFile(io.BytesIO(archive)).read("d/db") == data
    write(a.home + "/copy", data)
    with contextlib.closing(sqlite3.connect(a.home + "/copy")) as db:
        assert db.execute("select length(x) from t").fetchall() == [(100000,)]
