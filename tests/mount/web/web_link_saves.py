# SPDX-License-Identifier: MIT
"""A link follows its file through each way of saving.  Anything else suspends it."""

import glob
import os
import urllib.parse

import pytest

from devices import eventually, helper, pair, read, write
from findings import expect_problem
from freedesktop import meet
from released import Released
from reports import problems
from saving import WAYS, save_by_rename
from webpage import PASSWORD, Gateway, hexed

DOC = "offer.txt"


def keep_tilde(path, data):
    """As Emacs does."""
    os.rename(path, path + "~")
    write(path, data)


def two_renames(path, data):
    """As Word does."""
    new, old = (f"{os.path.dirname(path)}/~WR{letter}0001.tmp" for letter in "DL")
    write(new, data)
    os.rename(path, old)
    os.rename(new, path)
    os.unlink(old)


def move_aside(path, data):
    os.rename(path, path.replace(DOC, "offer-acme.txt"))
    write(path, data)


def move_aside_and_remove(path, data):
    move_aside(path, data)
    os.unlink(path.replace(DOC, "offer-acme.txt"))


def move_over_another_file(path, data):
    os.mkdir(archive := f"{os.path.dirname(path)}/archive")
    write(f"{archive}/{DOC}~", b"older")
    os.rename(path, f"{archive}/{DOC}~")
    write(path, data)


def replace_directory(path, data):
    os.rename(directory := os.path.dirname(path), directory + "~")
    os.mkdir(directory)
    write(path, data)


SAVES = [*WAYS, keep_tilde, two_renames]
MOVES = [move_aside, move_aside_and_remove, move_over_another_file, replace_directory]


@helper
def fetch(server, link):
    """Return the contents that a link gives, or the status of its refusal."""
    status, _, body = server.get(urllib.parse.urlsplit(link["url"]).path.removeprefix("."))
    return body if status == 200 else status


@helper
def link_documents(device, phone, directories):
    for directory in directories:
        os.mkdir(device.path(directory))
        write(device.path(directory, DOC), b"start")
    return {directory: phone.call("link_create", path_hex=hexed(f"docs/{directory}/{DOC}"),
                                  seconds=3600) for directory in directories}


@helper
def check_follows(phone, links):
    assert {name: fetch(phone, link) for name, link in links.items()} == {
        name: read(phone.device.path(name, DOC)) for name in links}


@helper
def check_conflicts(nas, lap, phone):
    """Both computers save while they are apart, and the user keeps each side in turn."""
    cells = {f"{way.__name__}-{side}": (way, SAVES[(k + shift) % len(SAVES)], side)
             for k, way in enumerate(SAVES) for shift, side in enumerate(("mine", "theirs"))}
    links = link_documents(nas, phone, cells)
    meet(nas, lap)
    lap.go_offline()
    for column, device in enumerate((nas, lap)):
        for name, cell in cells.items():
            cell[column](device.path(name, DOC), f"edit of {device.name}".encode())
    lap.run("resume")
    meet(nas, lap)
    check_follows(phone, links)
    before = {name: read(nas.path(name, DOC)) for name in cells}
    for name, (_, _, side) in cells.items():
        if glob.glob(nas.path(name, "offer (conflict *).txt")):
            nas.run("resolve", nas.path(name, DOC), "--keep", side)
    assert sum(read(nas.path(name, DOC)) != before[name] for name in cells) >= len(SAVES) // 2
    check_follows(phone, links)


@pytest.mark.slow(5)
def every_way_of_saving_on_each_computer(make):
    nas, lap = pair(make)
    cells = {f"{way.__name__}-{device.name}": (way, device)
             for way in SAVES + MOVES for device in (nas, lap)}
    with Gateway(nas, "--links") as gateway:
        phone = gateway.phone()
        links = link_documents(nas, phone, cells)
        saved = {name: links[name] for name, (way, _) in cells.items() if way in SAVES}
        meet(nas, lap)
        for turn, looks in enumerate((True, False, False, True)):
            for name, (way, device) in cells.items():
                if way in SAVES or turn == 0:
                    way(device.path(name, DOC), b"save %d" % turn)
                else:
                    save_by_rename(device.path(name, DOC), b"secret")
            if looks:
                meet(nas, lap)
                assert {name: fetch(phone, link) for name, link in links.items()} == {
                    name: b"save %d" % turn if name in saved else 404 for name in links}
        assert {link["path"].split("/")[1] for link in nas.json("links")["links"]
                if "suspended" in link} == links.keys() - saved.keys()

        path = lap.path(f"keep_tilde-{lap.name}", DOC)
        lap.run("restore", path)
        assert read(path) != b"save 3"
        meet(nas, lap)
        check_follows(phone, saved)
        check_conflicts(nas, lap, phone)


@helper
def count_notes(device):
    folder, = device.json("status")["folders"]
    return [problem["id"] for problem in folder["problems"]].count("link_suspended")


@pytest.mark.slow(2)
def only_a_command_resumes_a_link(make):
    a = make("alpha")
    a.create()
    write(path := a.path(DOC), b"first")
    a.run("web", "password", typed=PASSWORD)
    with Gateway(a, "--links") as gateway:
        assert gateway.log_in(PASSWORD) == 200
        link, phones = a.json("link", path), [gateway.phone(), gateway]
        for phone in phones:
            phone.call("link_create", path_hex=hexed(f"docs/{DOC}"), seconds=3600)
        assert "link_suspended" not in problems(a)
        os.rename(path, a.path("away"))
        assert count_notes(a) == 3
        for phone in phones:
            phone.call("logout")
        assert count_notes(a) == 1 and f"link to docs/{DOC} is suspended" in a.run("status")
        assert "suspended, because it was moved or removed" in a.run("links")
        a.run("links", "--resume", link["url"], code=9)
        os.mkdir(path)
        a.run("links", "--resume", link["url"], code=9)
        os.rmdir(path)
        os.rename(a.path("away"), path)
        assert "error" in gateway.phone().call("link_resume", id=link["id"]), "it is not hers"
        problem = expect_problem(a, "link_suspended", notifications=False)
        assert problem["severity"] == "note" and fetch(gateway, link) == 404
        a.run(*problem["fixes"][0]["command"].split()[1:])
        assert fetch(gateway, link) == b"first" and "link_suspended" not in problems(a)
        keep_tilde(path, b"second")
        assert fetch(gateway, link) == b"second"
        move_aside(path, b"another offer")
        assert fetch(gateway, link) == 404
        a.run("links", "--revoke", link["id"])
        a.run("links", "--resume", link["id"], code=10)
    assert not glob.glob(f"{a.home}/data/web/*/*/{link['id']}")


@helper
def erase_history(device):
    eventually(lambda: not device.status()["files_unsealed"])
    device.run("gc", "docs", "--older-than", "0", "--force")


@pytest.mark.slow(2)
def a_link_outlasts_the_history_and_an_upgrade(make):
    """Nobody opens the links.  The gateway looks at them when it starts."""
    a = make("alpha", Released)
    a.create()
    gateway = Gateway(a, "--links")
    links = link_documents(a, gateway.phone(), ["saved", "moved"])
    gateway.stop()
    save_by_rename(a.path("saved", DOC), b"by the old release")
    erase_history(a)
    a.upgrade()

    def followed():
        return {read(path) for path in glob.glob(f"{a.home}/data/web/*/followed/*")
                if "." not in os.path.basename(path)}

    with Gateway(a, "--links"):
        eventually(lambda: len(followed()) == 2)
    earlier = followed()
    keep_tilde(a.path("saved", DOC), b"by the new release")
    move_aside_and_remove(a.path("moved", DOC), b"secret")
    with Gateway(a, "--links") as gateway:
        eventually(lambda: followed() != earlier)
        erase_history(a)
        assert [fetch(gateway, link) for link in links.values()] == [b"by the new release", 404]


def web_on_names_what_it_stops_serving(make):
    a = make("alpha")
    a.create()
    a.run("create", "books", a.dir + "-books")
    write(a.dir + "-books/novel", b"text")
    with Gateway(a, "books", "--links") as gateway:
        a.run("link", "books/novel")
        link_documents(a, gateway.phone(), ["page"])
        write(a.path("own"), b"text")
        a.run("link", "docs/own")
        Gateway(a, "books", "--links", port=gateway.port)
        assert "no longer" not in a.error and "a link" not in a.error
        Gateway(a, port=gateway.port)
        assert 'no longer serves the folder "books"' in a.error and "docs/own" not in a.error
        assert "books/novel does not work" in a.error and f"page/{DOC} was made on" in a.error
        Gateway(a)
        assert "docs/own has a new address" in a.error
    a.run("umount", "books")
