# SPDX-License-Identifier: MIT
"""The local page lists, searches and shares the files that are only on this computer."""

import io
import json
import os
import subprocess
import zipfile

import pytest

from devices import eventually, helper, pair, read, write
from web_layout import DESKTOP, PHONE, close, look, shows
from webpage import Browser, Listener, Server, hexed

RULES = b"*.log\n/Private\nnode_modules/\n"
LOCAL = ["logs/today.log", "Private/diary.txt", "app/node_modules/left/index.js", "app/debug.log"]


@helper
def project(device):
    write(device.path(".peerfsignore"), RULES)
    for name in "app/main.js", *LOCAL:
        os.makedirs(os.path.dirname(device.path(name)), exist_ok=True)
        write(device.path(name), name.encode())


def local_entries(server, path, **parameters):
    answer = server.call("local_entries", path_hex=hexed(path), **parameters)
    return {entry["name"]: entry["sharing"] for entry in answer["entries"]}


@helper
def searches_find_hidden_and_removed_files(browser, a):
    browser.paste("[type=search]", ".peerfs")
    shows(browser, ".files .opener", [".peerfsignore"])
    for name in "Old plan", "other", ".plan", "edited":
        write(a.path("app", name), b"text\n")
    subprocess.run(["sed", "-i.bak", "s/t/T/", a.path("app/edited")], check=True)
    subprocess.run(["sed", "-i", "s/d/D/", a.path("app/debug.log")], check=True)
    for name in "Old plan", "other", ".plan", "edited.bak":
        os.unlink(a.path("app", name))
    os.makedirs(a.path(".Trash-0/files"))
    os.rename(a.path("app/edited"), a.path(".Trash-0/files/edited"))
    browser.paste("[type=search]", "old PLAN")
    browser.activate("Search removed files")
    shows(browser, ".removed .title button", ["app/Old plan"])
    look(browser, "removed-search")
    browser.paste("[type=search]", ".pl")
    shows(browser, ".removed .title button", ["app/.plan"])
    browser.paste("[type=search]", "app")  # None of the temporary names of sed is listed.
    eventually(lambda: sorted(browser.texts(".removed .title button")) == [
        "app/Old plan", "app/edited", "app/edited.bak", "app/other"])
    browser.activate("docs")


@pytest.mark.slow(8)
def local_files_are_listed_searched_and_shared(make):
    a, b = pair(make)
    project(a)
    with Server(a) as server, Browser() as browser:
        browser.resize(PHONE, 800)
        browser.open(server.url)
        browser.activate("Files")
        shows(browser, ".local .opener", ["Private"])
        browser.wait_for("files that stay", ".files")
        for width in DESKTOP, PHONE:
            browser.resize(width, 800)
            look(browser, "local-top")
        browser.activate("Details of app")
        browser.wait_for("the zip leave out 2 entries that are only on this computer: "
                         "debug.log, node_modules/.", "dialog")
        look(browser, "local-omitted")
        browser.activate("Delete")
        browser.wait_for("delete the directory in your file manager", "dialog")
        browser.wait_for("debug.log, node_modules/.", "dialog")
        look(browser, "local-delete")
        browser.activate("Open app")
        shows(browser, ".local .opener", ["node_modules", "debug.log"])
        searches_find_hidden_and_removed_files(browser, a)
        browser.activate("Private")
        shows(browser, ".local .opener", ["diary.txt"])
        shows(browser, ".crumbs a", ["docs", "Private"])
        assert not browser.texts("main .failure")
        browser.fill("[type=search]", "index")
        shows(browser, ".local .opener", ["index.js"])
        look(browser, "local-search")
        browser.run("location.hash = '#files?folder=docs'")
        browser.activate("logs")
        shows(browser, ".local .opener", ["today.log"])
        assert "empty" not in browser.texts("main")[0]
        browser.activate("today.log")
        browser.wait_for("ignored by *.log in .peerfsignore", "dialog")
        look(browser, "local-share")
        browser.activate("Share it")
        browser.answer("share it with all members?", "No")
        assert read(a.path(".peerfsignore")) == RULES
        browser.activate("today.log")
        browser.activate("Share it")
        browser.answer("share it with all members?", "Yes")
        shows(browser, ".local .opener", [])
        assert not browser.complaints()
    eventually(lambda: read(b.path("logs/today.log")) == b"logs/today.log")
    assert read(b.path(".peerfsignore")) == RULES + b"!/logs/today.log\n"
    assert os.listdir(b.path("app")) == ["main.js"]


def each_local_entry_says_how_to_share_it(make):
    a = make("alpha")
    a.create()
    project(a)
    write(a.path(".peerfsignore.local"), b"*.mine\n*.old\n")
    write(a.path("app/.peerfsignore"), b"*.tmp\n")
    for name in "a.mine", "b.old", "app/c.tmp", *(f"Private/{k}" for k in range(150)):
        write(a.path(name), b"text")
    write(a.path(".peerfsignore.local"), b"*.mine\n")
    with Server(a) as server:
        eventually(lambda: local_entries(server, a.dir) == {
            "Private": "shared_rules", ".peerfsignore.local": "never", "a.mine": "local_rules",
            "b.old": "apply"})
        assert local_entries(server, a.dir, words="app/") == {
            "app/c.tmp": "nested_rules", "app/debug.log": "shared_rules",
            "app/node_modules": "shared_rules", "app/node_modules/left": "parent",
            "app/node_modules/left/index.js": "parent"}
        pages = [local_entries(server, a.path("Private"), skip=skip) for skip in (0, 100)]
        assert [name for page in pages for name in page] == [*map(str, range(150)), "diary.txt"]


@pytest.mark.slow(4)
def a_personal_file_shows_its_sealed_copy(make):
    ann, bob = make("ann"), make("bob")
    ann.create()
    bob.join(ann.invite("--for", "bob"))
    eventually(lambda: ann.status()["has_colleagues"])
    write(ann.path(".env"), b"KEY=1")
    write(ann.path(".env.large"), b"x" * (57 << 10))
    with Server(ann) as server, Browser() as browser:
        browser.open(server.url)
        browser.activate("Files")
        browser.wait_for("Only those marked “sealed copy” have a second copy.", ".local")
        shows(browser, ".local .badge", ["local", "sealed copy", "local"])
        browser.activate(".env")
        browser.wait_for("The other computers store a sealed copy of each save", "dialog")
        assert "no second copy" not in browser.texts("dialog")[0]
        close(browser)
        browser.activate(".env.large")
        browser.wait_for("It has no second copy", "dialog")
        close(browser)
        browser.activate(".env")
        browser.activate("Share it")
        browser.answer("Share 1 entry with all members?", "Yes")
        eventually(lambda: read(bob.path(".env")) == b"KEY=1", what="the shared file")
    assert not [name for name in os.listdir(ann.dir) if name.startswith(".peerfsignore")]


@pytest.mark.slow(3)
def a_gateway_never_shows_local_files(make):
    a = make("alpha")
    a.create()
    project(a)
    with Listener(a, "--edit", "--links") as server:
        for operation in "local_entries", "ignored_paths":
            body = json.dumps({"path_hex": hexed("docs")})
            assert server.request("POST", f"/api/{operation}", body)[0] == 404
        answers = [server.call(operation, path_hex=hexed(path), words="a", marks_local=True)
                   for operation in ("list_sorted", "list_entry", "search")
                   for path in ("docs", "docs/app")]
        link = server.call("link_create", path_hex=hexed("docs/app"), seconds=600)["url"]
        archive = zipfile.ZipFile(io.BytesIO(server.get(link.removeprefix("."))[2]))
    assert archive.namelist() == ["app/", "app/main.js"] and "main.js" in str(answers)
    assert not [word for word in ("has_local", "debug", "Private", "node_") if word in str(answers)]
