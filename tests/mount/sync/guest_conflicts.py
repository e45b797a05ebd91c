# SPDX-License-Identifier: MIT
"""Whose side is whose in a conflict with a guest, although one computer has stored both."""

import os

import pytest

from devices import eventually, helper, read, write
from exchanges import Share, files_in, put
from webpage import Listener

BASE, HERS, HIS = b"1\n2\n3\n4\n5\n", b"A\n2\n3\n4\n5\n", b"1\n2\n3\n4\nD\n"


@helper
def authors(device):
    """Return the author of each side of all conflicts, by its file and its contents."""
    return {(os.path.basename(side["path"]).split()[0], read(device.dir + side["path"])):
            side.get("stored_for", side["device"])
            for conflict in device.json("conflicts", device.folder_name)["conflicts"]
            for side in (conflict, conflict["with"])}


@helper
def await_sides(device, names, her_name="ann"):
    wanted = {(name, text): author for name in names
              for text, author in ((HERS, her_name), (HIS, "dan"))}
    eventually(lambda: authors(device) == wanted)


@pytest.mark.slow(6)
def each_side_belongs_to_its_author(make):
    ann, dan = make("ann"), make("dan")
    ann.create()
    choices = {"mine": HERS, "theirs": HIS, "dan": HIS, "ann": HERS}
    # He saves before her, after her, or by a rename, so that either side gets the name.
    names = [f"{order}-{keep}" for order in ("early", "late", "renamed")
             for keep in (*choices, "merge", "his")]
    put(ann.path("g"), dict.fromkeys(names, BASE))
    s = Share(ann, dan, "g")
    s.await_equal()
    dan.go_offline()
    put(s.theirs(), {name: HIS for name in names if name.startswith("early")})
    put(s.ours(), dict.fromkeys(names, HERS))
    ann.run("versions", s.ours())
    eventually(lambda: all(len(ann.json("versions", f"{s.folder}/{name}")["versions"]) == 2
                           for name in names))
    for name in names:
        if name.startswith("late"):
            write(s.theirs(name), HIS)
        elif name.startswith("renamed"):
            write(s.theirs("saving"), HIS)
            os.rename(s.theirs("saving"), s.theirs(name))
    dan.run("resume")
    for device in ann, dan:
        await_sides(device, names)
    said = ann.run("conflicts")
    assert said.count("    mine ") == said.count("    theirs ") == len(names)
    assert said.count("dan through ann") == len(names) and "--whole" not in said

    wanted = {}
    for name in names:
        keep = name.split("-")[1]
        if keep == "merge":
            assert f"{name} --merge" in said
            ann.run("resolve", s.ours(name), "--merge")
            wanted[name] = b"A\n2\n3\n4\nD\n"
            assert read(s.ours(name)) == wanted[name]
        elif keep == "his":
            dan.run("resolve", s.theirs(name), "--keep", "mine")
            wanted[name] = HIS
        else:
            ann.run("resolve", s.ours(name), "--keep", keep)
            wanted[name] = choices[keep]
    eventually(lambda: files_in(s.ours()) == files_in(s.theirs()) == wanted)


@pytest.mark.slow(6)
def the_sides_are_right_on_her_other_computer(make):
    ann, desk, dan = make("ann"), make("desk"), make("dan")
    ann.create()
    desk.join(ann.invite())
    put(ann.path("g"), {"there": BASE, "here": BASE})
    s = Share(ann, dan, "g")
    eventually(lambda: files_in(desk.path("g")) == files_in(s.theirs()) == files_in(s.ours()))

    # This conflict arises in his folder.
    dan.go_offline()
    write(desk.path("g", "there"), HERS)
    eventually(lambda: len(ann.json("versions", f"{s.folder}/there")["versions"]) == 2)
    write(s.theirs("saving"), HIS)
    os.rename(s.theirs("saving"), s.theirs("there"))
    dan.run("resume")
    await_sides(desk, ["there"], "desk")
    desk.run("resolve", desk.path("g", "there"), "--keep", "mine")
    eventually(lambda: files_in(s.theirs()) == {"there": HERS, "here": BASE})

    # This one arises in hers.
    desk.go_offline()
    write(s.theirs("here"), HIS)
    eventually(lambda: read(s.ours("here")) == HIS)
    write(desk.path("g", "saving"), HERS)
    os.rename(desk.path("g", "saving"), desk.path("g", "here"))
    desk.run("resume")
    await_sides(ann, ["here"], "desk")
    await_sides(dan, ["here"])
    dan.run("resolve", s.theirs("here"), "--keep", "mine")
    eventually(lambda: files_in(desk.path("g")) == {"there": HERS, "here": HIS})


@pytest.mark.slow(3)
def a_copy_is_listed_however_it_crosses(make):
    """A large copy gets its version only some time after the upload.  A small one is a rename."""
    ann, desk, dan = make("ann"), make("desk"), make("dan")
    ann.create()
    desk.join(ann.invite())
    files = {"first": BASE, "second": HERS}
    put(ann.path("g"), files)
    s = Share(ann, dan, "g")
    eventually(lambda: files_in(desk.path("g")) == files)
    desk.go_offline()
    # The older file keeps the name, so both copies are new to the guest.
    os.rename(s.ours("first"), s.ours("small"))
    write(s.ours("large"), BASE)
    eventually(lambda: sorted(files_in(s.theirs())) == ["large", "second", "small"])
    os.rename(desk.path("g", "second"), desk.path("g", "small"))
    write(desk.path("g", "large"), os.urandom(8 << 20))
    desk.run("resume")
    eventually(lambda: sorted(name for name, _ in authors(dan)) == ["large"] * 2 + ["small"] * 2)


def an_upload_is_not_the_gateways_own_version(make):
    ann, desk = make("ann"), make("desk")
    ann.create()
    desk.join(ann.invite())
    desk.go_offline()
    with Listener(ann, "--uploads") as gateway:
        assert gateway.put(f"{ann.folder_name}/f", HIS) == 201
    write(desk.path("f"), HERS)
    desk.run("resume")
    eventually(lambda: authors(ann) == {("f", HIS): "", ("f", HERS): "desk"})
    assert "an upload through ann" in ann.run("conflicts")
    ann.run("resolve", ann.path("f"), "--keep", "mine", code=8)
    ann.run("resolve", ann.path("f"), "--keep", "ann")
    assert files_in(ann.dir) == {"f": HIS}
