# SPDX-License-Identifier: MIT
"""A device notices at its start that an older pack was lost while it was off."""

import os

import pytest

from devices import eventually, read, write
from findings import await_problem


@pytest.mark.parametrize("lost", [["packs/00000001"], ["packs/00000001", "packs.size"]],
                         ids=["pack", "record_too"])
def a_start_finds_the_loss(make, lost):
    laptop, nas = make("laptop"), make("nas")
    store, files = nas.home + "/data/folders/docs/", {n: os.urandom(5000) for n in (1, 2)}
    laptop.create()
    nas.join(laptop.invite())
    nas.run("keep", "docs", "all")
    laptop.await_keeper()
    for number, contents in files.items():
        if number == 2:
            write(store + "packs/00000002", b"")
            nas.start()
        write(laptop.path(str(number)), contents)
        laptop.run("wait", "docs", "--copies", "1")
        nas.stop()
    for name in lost:
        os.unlink(store + name)
    nas.run("daemon", "start")
    assert "lost files" in await_problem(laptop, "keeper_stopped", "error")["text"]
    assert not laptop.status()["safety"]["safe"]
    nas.run("daemon", "restart")
    eventually(lambda: nas.json("du", "docs")["local"] == 10000, what="the new copy")
    laptop.stop()
    assert read(nas.path("1")) == files[1]


def a_pinned_file_is_fetched_again(make):
    nas, laptop = make("nas"), make("laptop")
    store, files = laptop.home + "/data/folders/docs/", {n: os.urandom(5000) for n in (1, 2)}
    nas.create()
    laptop.join(nas.invite())
    laptop.run("pin", "docs")
    for number, contents in files.items():
        if number == 2:
            write(store + "packs/00000002", b"")
            laptop.start()
        write(nas.path(str(number)), contents)
        eventually(lambda: laptop.json("du", "docs")["local"] == number * 5000)
        laptop.stop()
    nas.stop()
    os.unlink(store + "packs/00000001")
    laptop.start()
    eventually(lambda: laptop.json("du", "docs")["local"] == 5000, what="the loss to be noticed")
    nas.start()
    eventually(lambda: laptop.json("du", "docs")["local"] == 10000, what="the new copy")
    nas.stop()
    assert read(laptop.path("1")) == files[1]
