# SPDX-License-Identifier: MIT
"""Zip archives and links for outsiders, at the level of HTTP."""

import http.client
import io
import os
import shutil
import zipfile

import pytest

from devices import eventually, helper, pair, write
from exchanges import Share, git, put
from webpage import PASSWORD, Listener, Server, hexed

WEBMAIL = {"Sec-Fetch-Site": "cross-site"}


@helper
def unzipped(server, link):
    status, _, body = server.get(link["url"][1:])
    assert status == 200, body
    archive = zipfile.ZipFile(io.BytesIO(body))
    return {name: archive.read(name) for name in archive.namelist()}


@helper
def share(server, path, seconds=3600):
    return server.call("link_create", path_hex=hexed(f"docs/{path}"), seconds=seconds)


def what_a_zip_holds(make):
    a = make("alpha")
    a.create()
    write(a.path(".peerfsignore"), b"*.key\n")
    public = {"d/": b"", "d/empty/": b"", "d/é": os.urandom(600001), "d/none": b"",
              **{f"d/{k}": b"x" * k for k in range(110)}}
    hidden = {"d/.git/": b"", "d/.git/config": b"c", "d/.env": b"e"}
    for name, data in {**public, **hidden, "d/id.key": b"secret"}.items():
        os.mkdir(a.path(name)) if name.endswith("/") else write(a.path(name), data)
    os.symlink("../.peerfsignore", a.path("d/link"))
    with Listener(a, "--links") as server:
        link = share(server, "d")
        write(a.path(os.fsdecode(b"d/a\\..\\\n\xff")), b"later")
        public["d/a%5C..%5C%0A%FF"] = b"later"
        files = unzipped(server, link)
        note = files.pop("About this zip.txt").decode()
        assert files == public
        assert "1 symbolic link or special file, such as: link\r\n" in note
        assert "1 name, such as: a%5C..%5C%0A%FF\r\n" in note
        assert unzipped(server, share(server, "d/empty")) == {"empty/": b""}
        assert unzipped(server, server.call("zip", path_hex=hexed("docs/d"))) == public | hidden
        for path in ("d/link", "d/id.key", "d/"):
            assert "error" in share(server, path), path
        shutil.rmtree(a.path("d"))
        os.mkdir(a.path("d"))
        assert server.get(link["url"][1:])[0] == 404


@pytest.mark.slow(2)
def a_zip_lacks_what_a_guest_would_not_get(make):
    def files(link):
        return {name for name in unzipped(server, link) if not name.endswith("/")}

    a = make("alpha")
    a.create()
    public = {"d/readme", "d/tracked.log", "d/sub/kept.yml"}
    private = {"d/secrets.yml", "d/secrets.yml.bak", "d/sub/other.yml", "d/n.log", "d/out/report",
               "d/excluded", "d/by-config", "d/old.git/config"}
    put(top := a.path("p"), dict.fromkeys(public | private, b"text"))
    git(top, "init", "-q")
    git(top, "config", "core.excludesFile", a.path("p/rules"))
    put(top, {".gitignore": b"*.yml\n*.log\nout/\n", "d/sub/.gitignore": b"!kept.yml\n",
              ".git/info/exclude": b"excluded\n", "rules": b"by-config\n"})
    git(top, "add", "-f", "d/tracked.log")
    os.symlink("/etc", a.path("p/d/secret-link.yml"))
    with Listener(a, "--links") as server:
        links = [share(server, "p/d"), a.json("link", "docs/p/d")]
        links[1]["url"] = "." + links[1]["url"][links[1]["url"].index("/link/"):]
        assert "warning" not in a.error
        assert [files(link) for link in links] == [public] * 2
        assert files(share(server, "p/d/out")) == {"out/report"}, "the user has named it"
        assert server.get(share(server, "p/d/secrets.yml")["url"][1:])[::2] == (200, b"text")
        assert files(server.call("zip", path_hex=hexed("docs/p/d"))) > public | private

        write(a.path("p/d/.gitignore"), b"readme\n")
        assert files(links[0]) == public - {"d/readme"}
        write(a.path("p/d/.gitignore"), b"#\n" * 40000 + b"readme\n")
        assert server.get(links[0]["url"][1:])[0] == 503
        a.run("link", "docs/p/d")
        assert "does not work yet" in a.error


@pytest.mark.slow(2)
def a_guest_adds_no_ignored_file_to_a_zip(make):
    a = make("alpha")
    a.create()
    put(a.path("d"), {".gitignore": b"*.key\n", "a.key": b"secret", "a": b"a"})
    guest = Share(a, make("fred"), "d")
    os.unlink(guest.theirs(".gitignore"))
    eventually(lambda: not os.path.exists(guest.ours(".gitignore")))
    with Listener(a, "--links") as server:
        assert unzipped(server, share(server, "d")) == {"d/": b"", "d/a": b"a"}


def a_selection_names_what_it_lacks(make):
    def select(*names):
        return server.call("zip", path_hex=hexed("docs"), names_hex=[hexed(n) for n in names])

    a = make("alpha")
    a.create()
    write(a.path("file"), b"text")
    os.symlink("file", a.path("link"))
    with Listener(a) as server:
        link = select("file", "link")
        server.call("outcome", url=link["url"])
        assert unzipped(server, link) == {"docs/": b"", "docs/file": b"text"}
        eventually(lambda: server.call("outcome", url=link["url"]).get("first_omitted") == "link")
        assert '"missing" is gone' in select("file", "missing")["error"]


def an_unreadable_file_breaks_the_zip(make):
    a, b = pair(make)
    write(a.path("away"), os.urandom(3 << 20))
    eventually(lambda: os.path.getsize(b.path("away")) == 3 << 20)
    a.stop()
    eventually(lambda: not b.connected())
    with Server(b) as server, pytest.raises((http.client.IncompleteRead, ConnectionResetError)):
        unzipped(server, server.call("zip", path_hex=hexed("docs")))


def links_last_and_end(make):
    def fetch(name):
        return server.get(links[name]["url"][1:], WEBMAIL)[::2]

    a = make("alpha")
    a.create()
    for name in (names := ("saved", "revoked", "deleted", "moved", "brief")):
        write(a.path(name), b"old")
    with Listener(a, "--links") as server:
        links = {name: share(server, name, 1 if name == "brief" else 3600) for name in names}
        assert all("error" in share(server, "saved", seconds) for seconds in (0, -1, 1 << 62))
        assert fetch("revoked") == (200, b"old")
        assert server.call("link_revoke", id=links["revoked"]["id"]) == {}
        os.rename(a.path("moved"), a.path("elsewhere"))
        assert fetch("moved")[0] == 404
        os.rename(a.path("elsewhere"), a.path("moved"))
        assert server.request("POST", "/api/link_list", "{}", {
            "Authorization": "Bearer " + links["saved"]["url"][1:]})[0] == 403
    os.unlink(a.path("deleted"))
    for _ in range(2):
        write(a.path("temporary"), b"new")
        os.rename(a.path("temporary"), a.path("saved"))
    with Listener(a) as server:
        assert fetch("saved")[0] == 404
    with Listener(a, "--links") as server:
        a.stop()
        assert fetch("saved")[0] == 503
        a.start()
        eventually(lambda: fetch("brief")[0] == 404)
        assert [fetch(name)[0] for name in names] == [200, 404, 404, 404, 404]
        assert fetch("saved")[1] == b"new"
        assert b"has expired" in fetch("brief")[1] and b"is suspended" in fetch("moved")[1]
        assert {link["path"]: link.get("suspended") for link in server.call("link_list")["links"]
                } == {"docs/saved": None, "docs/deleted": "absent", "docs/moved": "returned"}
        a.run("web", "password", typed=PASSWORD)
        assert fetch("saved")[0] == 404


def a_move_suspends_a_link_that_nobody_opens_meanwhile(make):
    a = make("alpha")
    a.create()
    os.makedirs(a.path("top/d"))
    for name in ("top/d/f", "top/g", "top/h"):
        write(a.path(name), b"text")
    with Listener(a, "--links") as server:
        links = [share(server, path) for path in ("top/d", "top/d/f", "top/g", "top/h", "top")]
        for name in ("top/d", "top/g"):
            os.rename(a.path(name), a.path("away"))
            os.rename(a.path("away"), a.path(name))
        links.append(share(server, "top/d/f"))
        assert [server.get(link["url"][1:])[0] for link in links] == [404] * 3 + [200] * 3


def renumbering_files_suspends_their_links(make):
    """Some of the names are vacated and taken again within one millisecond."""
    a = make("alpha")
    a.create()
    for k in (numbers := range(1, 21)):
        write(a.path(str(k)), b"photo %d" % k)
    with Listener(a, "--links") as server:
        links = [share(server, k)["url"][1:] for k in numbers]
        for k in numbers:
            os.rename(a.path(str(k)), a.path(str(k - 1)))
        assert {server.get(link)[0] for link in links} == {404}
