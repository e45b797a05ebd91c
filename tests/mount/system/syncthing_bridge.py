# SPDX-License-Identifier: MIT
"""The recipes for Syncthing in the manual work with the real Syncthing.

A laptop and a NAS share a folder.  A second Syncthing with a plain directory is the phone.
After each step, all three must have exactly the expected files.
"""

import contextlib
import os
import pathlib
import random
import re
import shutil
import subprocess
import time

import pytest

from adopting import begin_adoption, contents, put
from devices import SOURCE, eventually, read
from syncthing import Syncthing, find_program
from terminal import Terminal

pytestmark = [pytest.mark.data_loss, pytest.mark.slow(30)]
each_version = pytest.mark.parametrize(
    "source", ["system", pytest.param("conda-forge", marks=pytest.mark.full)])


def from_manual(page, pattern):
    text = " ".join(pathlib.Path(SOURCE, "docs", page).read_text("utf-8").split())
    return re.search(pattern, text)[1]


def recipe_settings():
    interval = from_manual("gateways.md",
                           r"Set Full Rescan Interval to (\d+) seconds, and tick Ignore Perm")
    return {"rescanIntervalS": interval, "ignorePerms": "true"}


def photos(directory, count):
    return {f"{directory}/IMG_{n:04}.jpg": random.randbytes(5000) for n in range(count)}


def files_in(top):
    """Leave out only what Syncthing needs for itself while it works."""
    return {name: data for name, data in contents(top).items()
            if not re.match(r"\.stfolder/|(.*/)?\.syncthing\..*\.tmp$", name)}


class Household:
    def __init__(self, make, source, stack):
        self.nas, self.laptop = make("nas"), make("laptop")
        self.program, self.stack = find_program(source), stack
        self.top = os.path.dirname(self.nas.home)
        self.phone = self.syncthing("phone", self.top + "/phone")
        self.bridge = None
        self.files = {}

    def syncthing(self, name, directory):
        os.makedirs(directory, exist_ok=True)
        home = f"{self.top}/syncthing-{name}"
        return self.stack.enter_context(Syncthing(self.program, home, directory))

    def set_up_bridge(self, directory="phone", on_phone=(), on_nas=()):
        self.laptop.create()
        self.nas.run("join", self.laptop.invite(), self.nas.dir, "--keep")
        self.bridge = self.syncthing("nas", self.nas.path(directory))
        self.bridge.share([self.phone], **recipe_settings(), **dict(on_nas))
        self.phone.share([self.bridge], **dict(on_phone))
        self.phone.start()
        self.bridge.start()

    def on_laptop(self, name=""):
        return os.path.join(self.laptop.dir, os.path.relpath(self.bridge.dir, self.nas.dir), name)

    def save(self, top, files):
        put(top, files)
        self.files.update(files)

    def await_files(self, wanted, *places):
        """Wait until each directory has its wanted files.  Scans stand in for the passing time."""
        def agree():
            self.phone.scan()
            self.bridge.scan()
            return all(files_in(place) == wanted(place) for place in places)

        eventually(agree, what="the files", pause=0.5)

    def check(self):
        self.await_files(lambda _: self.files, self.phone.dir, self.bridge.dir, self.on_laptop())

    def move(self, old, new):
        """Rename a directory on the phone."""
        os.rename(f"{self.phone.dir}/{old}", f"{self.phone.dir}/{new}")
        self.files = {re.sub(f"^{old}/", f"{new}/", name): data
                      for name, data in self.files.items()}


@contextlib.contextmanager
def household(make, source):
    with contextlib.ExitStack() as stack:
        yield Household(make, source, stack)


def edit_apart(home):
    """Both edit one file, and the phone deletes another that the laptop edits."""
    home.laptop.go_offline()
    put(home.on_laptop(), {"list.txt": b"laptop's list", "plan.txt": b"laptop's plan"})
    home.save(home.phone.dir, {"list.txt": b"the phone's list"})
    os.unlink(home.phone.dir + "/plan.txt")
    del home.files["plan.txt"]
    home.await_files(lambda _: home.files, home.phone.dir, home.bridge.dir)
    home.laptop.run("resume")

    def lists():
        return {name: data for name, data in files_in(home.on_laptop()).items()
                if name.startswith("list")}

    eventually(lambda: sorted(lists().values()) == [b"laptop's list", b"the phone's list"])
    home.files.update({**lists(), "plan.txt": b"laptop's plan"})


def rename_a_directory(home):
    inode = os.stat(home.on_laptop("camera/IMG_0000.jpg")).st_ino
    home.move("camera", "photos")
    home.check()
    assert os.stat(home.on_laptop("photos/IMG_0000.jpg")).st_ino == inode, "it lost its history"


def delete_and_restore(home):
    before = dict(home.files)
    moment = time.time()
    shutil.rmtree(home.phone.dir + "/photos")
    home.files = {name: data for name, data in before.items() if not name.startswith("photos/")}
    home.check()
    home.laptop.run("restore", home.on_laptop("photos"), "--at", f"@{moment:.3f}")
    home.files = before


def lose_the_daemon(home, end):
    """Syncthing scans while the folder is not there, and must delete nothing."""
    deleted = home.bridge.status()["localDeleted"]
    end()
    home.bridge.scan()
    assert home.bridge.status()["localDeleted"] == deleted
    home.save(home.phone.dir, {f"after-{end.__name__}": b"saved while the NAS was down"})
    home.nas.start()


@each_version
def a_phone_works_through_the_nas(make, source):
    with household(make, source) as home:
        home.set_up_bridge()
        home.save(home.phone.dir, {**photos("camera", 40), "list.txt": b"l", "plan.txt": b"p"})
        home.check()
        home.save(home.on_laptop(), {"letter.txt": b"from the laptop"})
        home.check()
        edit_apart(home)
        home.check()
        rename_a_directory(home)
        delete_and_restore(home)
        home.check()
        home.nas.run("daemon", "restart")
        home.save(home.on_laptop(), {"after-restart": b"from the laptop"})
        home.check()
        for end in home.nas.stop, home.nas.kill:
            lose_the_daemon(home, end)
            home.check()


@each_version
def freeing_a_phones_space_keeps_its_photos(make, source):
    with household(make, source) as home:
        phone = home.phone
        home.set_up_bridge(
            from_manual("gateways.md", r"add `~/Documents/(\w+)` as a second folder"),
            on_phone={"type": from_manual("gateways.md", r"folder type to (Send Only)")
                      .replace(" ", "").lower()},
            on_nas={from_manual("gateways.md", r"tick `(\w+)`"): True})
        home.save(phone.dir, photos("may", 30))
        home.check()
        shutil.rmtree(phone.dir + "/may")
        on_phone = photos("june", 3)
        home.save(phone.dir, on_phone)
        home.await_files(lambda _: home.files, home.bridge.dir, home.on_laptop())
        eventually(lambda: home.bridge.status()["globalDeleted"] >= 30)

        # Sorting and deleting on a computer leaves the phone alone, and brings nothing back.
        os.rename(home.on_laptop("june/IMG_0000.jpg"), home.on_laptop("best.jpg"))
        os.unlink(home.on_laptop("june/IMG_0001.jpg"))
        home.files["best.jpg"] = home.files.pop("june/IMG_0000.jpg")
        del home.files["june/IMG_0001.jpg"]
        eventually(lambda: home.bridge.scan() and phone.status()["needDeletes"] == 2)
        on_phone.update(later := photos("july", 1))
        home.save(phone.dir, later)
        home.await_files(lambda place: on_phone if place == phone.dir else home.files,
                         phone.dir, home.bridge.dir, home.on_laptop())


@each_version
@pytest.mark.parametrize("is_restored_too", [True, False])
def a_restored_nas_deletes_no_photo(make, source, is_restored_too):
    """The phone has the last copies of the photos that it took after the backup."""
    with household(make, source) as home:
        nas, backup = home.nas, home.top + "/backup"
        home.set_up_bridge()
        if is_restored_too:
            place = from_manual("gateways.md", r"to `~/.local/share/peerfs/(\w+)`, and leave")
            home.bridge.stop()
            os.symlink(shutil.move(home.bridge.home, f"{nas.home}/data/{place}"), home.bridge.home)
            home.bridge.start()
        home.save(home.phone.dir, photos("may", 3))
        home.check()
        for program in home.bridge, home.laptop, nas:
            program.stop()
        subprocess.check_call(["cp", "-a", nas.home, backup])
        nas.start()
        home.bridge.start()
        home.save(home.phone.dir, photos("june", 5))
        home.await_files(lambda _: home.files, home.phone.dir, home.bridge.dir)

        home.bridge.stop()
        nas.stop()
        shutil.rmtree(nas.home)
        os.rename(backup, nas.home)
        nas.start()
        pattern = r"version 1: `syncthing (.*?)`" if home.bridge.major == 1 else (
            r"run `syncthing (debug .*?)`")
        if not is_restored_too:
            home.bridge.run(*from_manual("accidents.md", pattern).split())
        home.bridge.start()
        eventually(home.bridge.scan)
        home.laptop.start()
        home.check()
        home.save(home.on_laptop(), {"later.txt": b"after the restore"})
        home.check()


@each_version
def a_household_moves_in_while_the_phone_syncs(make, source):
    """Each computer has its own .stignore, and a file that this keeps private."""
    with household(make, source) as home:
        nas, laptop, phone = home.nas, home.laptop, home.phone
        bridge = home.bridge = home.syncthing("nas", nas.dir)
        leaver = home.syncthing("laptop", laptop.dir)
        private = {nas.dir: {".stignore": b"*.log\n", "nas.log": b"of the NAS"},
                   laptop.dir: {".stignore": b"private\n", "private/diary": b"of the laptop"},
                   phone.dir: {}}

        def check():
            home.await_files(lambda place: {**home.files, **private[place]}, *private)

        def adopt(device, *words):
            Terminal(device, *words).accept_defaults().finish()
            private[device.dir].update({name: read(device.path(name))
                                        for name in (".peerfsignore.local", ".stignore")})

        for place, files in private.items():
            put(place, files)
        bridge.share([phone, leaver])
        for other in phone, leaver:
            other.share([bridge])
        for each in bridge, phone, leaver:
            each.start()
        home.save(phone.dir, photos("camera", 10))
        home.save(laptop.dir, {"thesis.txt": b"chapter 1"})
        check()

        bridge.stop()
        adopt(nas, "create", "docs", nas.dir, "--keep")
        line = from_manual("start.md", r"Add the line `(.*?)` to `\.stignore`")
        private[nas.dir][".stignore"] += line.encode() + b"\n"
        put(nas.dir, {".stignore": private[nas.dir][".stignore"]})
        bridge.share([phone, leaver], **recipe_settings())
        bridge.start()
        home.save(phone.dir, {"between.txt": b"before the laptop has moved"})
        check()

        leaver.stop()
        shutil.rmtree(laptop.path(".stfolder"))
        Terminal(laptop, "join", nas.invite(), laptop.dir).answer("y").accept_defaults().finish()
        private[laptop.dir][".peerfsignore.local"] = read(laptop.path(".peerfsignore.local"))
        home.save(laptop.dir, {"thesis.txt": b"chapter 1 and 2"})
        home.save(phone.dir, photos("later", 2))
        check()
        assert laptop.json("conflicts")["conflicts"] == []


@each_version
def a_running_syncthing_waits_for_an_adoption(make, source):
    with household(make, source) as home:
        nas, phone = home.nas, home.phone
        bridge = home.bridge = home.syncthing("nas", nas.dir)
        bridge.share([phone], **recipe_settings())
        phone.share([bridge])
        home.save(nas.dir, {**photos("photos", 10), "films/a": b"a"})
        for each in bridge, phone:
            each.start()
        home.await_files(lambda _: home.files, phone.dir, nas.dir)

        begin_adoption(nas).until(lambda: os.path.exists(nas.path("films"))).kill()
        assert not bridge.scan()
        assert bridge.status()["globalDeleted"] == 0
        nas.run("mount", "docs", "--adopt")
        home.save(phone.dir, {"later.txt": b"after the adoption"})
        home.await_files(lambda _: home.files, phone.dir, nas.dir)


@each_version
def a_directory_inside_a_syncthing_folder_is_not_adopted(make, source):
    """It has no marker of its own, so Syncthing would delete its files on the phone."""
    with household(make, source) as home:
        nas, phone = home.nas, home.phone
        bridge = home.bridge = home.syncthing("nas", nas.dir)
        bridge.share([phone])
        phone.share([bridge])
        home.save(nas.dir, photos("photos", 3))
        for each in bridge, phone:
            each.start()
        home.await_files(lambda _: home.files, phone.dir, nas.dir)
        nas.run("create", "docs", nas.path("photos"), "--adopt", code=1)
        assert "Syncthing (process" in nas.error
        home.await_files(lambda _: home.files, phone.dir, nas.dir)
