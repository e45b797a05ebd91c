# SPDX-License-Identifier: MIT
"""What goes wrong.  An accident that lasts until the user attends to it sets computer.trouble."""

import dataclasses
import glob
import os
import shlex
import shutil
import typing

from disks import SECTOR

from . import user
from .clock import DAY, MINUTE
from .computer import FOLDERS
from .situations import add_files, save

ACCIDENTS = []  # pairs of a function and the kind of computer that it happens to
BROKEN = "disk|store|stopped"


@dataclasses.dataclass
class Trouble:
    text: str  # follows the computer's name
    cause: str  # a pattern for the cause in the output of "peerfs status"
    cure: typing.Callable = lambda: None  # the user's work on the hardware
    on_disk: typing.Optional[set] = None  # if set, other tokens may be only in the page cache


def accident(*kinds):
    def register(function):
        ACCIDENTS.extend((function, kind) for kind in kinds)
        return function
    return register


def work_near(house, computer):
    """Save files on a computer, or for a NAS on another one."""
    seats = house.seats() or house.seats(also_away=True)
    add_files(house, seats[0] if computer.kind == "nas" else computer)


def lose_store(house, computer, text):
    def cure():
        if computer.is_on:
            user.follow_advice(house, [computer])
        house.replace(computer)

    house.judge.before_destruction(computer)
    computer.is_lost = True
    computer.trouble = Trouble(text, BROKEN, cure)


@accident("nas", "nas")
def disk_dies(house, computer):
    """The daemon keeps running."""
    lose_store(house, computer, "has a dead disk")
    disk = computer.store_disk
    fault = house.plot.choice([disk.die, disk.shut_down, disk.unplug])
    house.say(f"the fault is {fault.__name__}")
    if house.plot.random() < 0.5:
        computer.reclaim_memory()
    fault()


@accident("nas")
def store_is_deleted(house, computer):
    lose_store(house, computer, "has lost its store")
    for folder in FOLDERS:
        shutil.rmtree(f"{computer.store_disk.dir}/{folder}", ignore_errors=True)


def stores_of(computer):
    disk = computer.store_disk
    top = disk.dir if computer.kind == "nas" else disk.dir + "/.local/share/peerfs/folders"
    return [f"{top}/{folder}" for folder in FOLDERS]


@accident("nas", "desktop", "laptop")
def backup_is_restored(house, computer):
    """The daemon keeps running.  The restore itself destroys what only this computer had."""
    backup = computer.home + "-run/stores"
    words = " ".join(stores_of(computer))
    house.judge.survey()
    in_backup = set(house.judge.stored[computer])
    computer.shell(f"rm -rf {backup}; mkdir {backup}; cp -a {words} {backup}")
    work_near(house, computer)
    house.clock.run(MINUTE // 2)
    house.judge.before_destruction(computer)
    computer.trouble = Trouble("was restored from a backup", BROKEN, on_disk=in_backup)
    computer.type(f"rsync -a {backup}/ {os.path.dirname(stores_of(computer)[0])}", check=True)
    work_near(house, computer)


@accident("nas", "desktop", "laptop")
def store_is_moved(house, computer):
    """The daemon keeps running, and the user later moves the store back."""
    def move(old, new):
        for store in stores_of(computer):
            os.rename(store + old, store + new)

    house.judge.survey()
    computer.trouble = Trouble("had its store moved", BROKEN, lambda: move(".moved", ""), set())
    move("", ".moved")
    work_near(house, computer)
    user.attend(house)


@accident("nas", "desktop", "laptop")
def flush_fails(house, computer):
    disk = computer.store_disk
    house.judge.survey()
    on_disk = house.judge.stored[computer] - house.judge.unflushed[computer]
    computer.trouble = Trouble("had a write error", BROKEN, on_disk=on_disk)
    disk.fail_writes(larger_than=house.plot.choice([0, 4, 4]) * SECTOR)
    work_near(house, computer)
    house.clock.run(MINUTE // 2)
    disk.accept_writes()
    if house.plot.random() < 0.5:
        user.attend(house)


@accident("nas", "desktop", "laptop")
def disk_fills(house, computer):
    computer.trouble = Trouble("is full", "full|space", computer.store_disk.make_room)
    computer.store_disk.fill(leave=house.plot.choice([0, 3 << 20]))
    house.clock.jump(15 * MINUTE)
    work_near(house, computer)


@accident("nas", "desktop")
def sector_goes_bad(house, computer):
    disk = computer.store_disk
    stores = os.path.dirname(stores_of(computer)[0])
    pattern = house.plot.choice(["packs/*", "packs/*", "journal", "index/data.mdb"])
    path = max(glob.glob(f"{stores}/*/{pattern}"), key=os.path.getsize)
    house.judge.before_bad_sector(computer)
    with open(path, "rb") as file:
        used = [at for at in range(0, os.path.getsize(path), SECTOR) if any(file.read(SECTOR))]
    offset = house.plot.choice(used)
    house.say(f"the sector is at {offset} in {path}")
    computer.trouble = Trouble("has a bad sector", BROKEN + "|damage")
    disk.break_sector(path, offset)
    computer.reclaim_memory()


@accident("nas")
def disk_is_replugged(house, computer):
    house.judge.survey()
    computer.trouble = Trouble("lost its disk for a moment", BROKEN,
                               on_disk=set(house.judge.stored[computer]))
    work_near(house, computer)
    computer.store_disk.shut_down()
    computer.store_disk.replug()


@accident("nas", "desktop", "laptop")
def power_fails(house, computer):
    work_near(house, computer)
    house.judge.before_power_cut(computer)
    computer.cut_power()
    computer.boot()


@accident("nas", "desktop", "laptop")
def computer_is_lost(house, computer):
    lose_store(house, computer, "is gone")
    house.judge.accident(fresh_for=7 * DAY + 15 * MINUTE)
    computer.cut_power()


@accident("nas")
def system_is_reinstalled(house, computer):
    """Only the data disk is left."""
    user.attend(house)
    computer.shut_down()
    computer.store_disk.plug()
    house.replace(computer, data_disk=computer.store_disk)


@accident("laptop")
def directory_is_deleted_by_mistake(house, computer):
    user.attend(house)
    directory = house.plot.choice(list(FOLDERS.values())) + "/photos"
    save(house, computer, f"{directory}/file{next(house.numbers)}")
    house.clock.run(MINUTE // 2)
    before = house.clock.date()
    house.clock.run(MINUTE // 2)
    computer.type(f"rm -r {directory}", check=True)
    house.clock.run(MINUTE)
    computer.type(f"peerfs restore {directory} --at {shlex.quote(before)}")
