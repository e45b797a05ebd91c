# SPDX-License-Identifier: MIT
"""The columns of the table: what happens after the set-up.

A life may yield while a trouble lasts.  Each computer is then lost once more, at that moment.
"""

import os
import random
from typing import Callable, NamedTuple, Optional

from buckets import check_files
from defaults.home import take_space
from devices import write
from released import Released
from small_disks import MIB, free_bytes
from terminal import Terminal

LIVES = {}


class Life(NamedTuple):
    run: Callable
    release: Optional[type]  # that sets the folder up


def life(function):
    LIVES[function.__name__] = Life(function, None)
    return function


def keep_free(device):
    disk = os.statvfs(device.home)
    return disk.f_blocks * disk.f_frsize // 20


@life
def quiet(_):
    yield from ()


@life
def reading(home):
    """Reading must leave room, even on a disk that is smaller than the folder."""
    for device in home.computers:
        check_files(device, home.files)
    home.settle()
    # Without a keeper nothing can be evicted, and only keep_free limits the cache.
    spare = 2 * MIB if any(device.status()["keeps"] for device in home.computers) else 0
    for device in home.computers:
        assert free_bytes(device.home) >= keep_free(device) + spare, device.name
    yield from ()


@life
def download(home):
    """Other programs take most of the free space for two days, but do not fill the disks."""
    for device in home.computers:
        take_space(device.home + "/film", free_bytes(device.home) - keep_free(device) - 4 * MIB)
    home.pass_days(2)
    for device in home.computers:
        os.unlink(device.home + "/film")
    yield from ()


@life
def laptop_off(home):
    home.laptop.power_off()
    home.write(home.desktop, "new")
    home.pass_days(8)
    yield
    home.laptop.power_on()


@life
def desktop_off(home):
    home.desktop.power_off()
    home.write(home.laptop, "new")
    home.pass_days(8)
    yield
    home.desktop.power_on()


@life
def laptop_full(home):
    laptop = home.laptop
    take_space(laptop.home + "/film", free_bytes(laptop.home) - keep_free(laptop) // 2)
    home.was_full.add(laptop)
    home.write(home.desktop, "new")
    home.pass_days(2)
    yield
    os.unlink(laptop.home + "/film")


@life
def grown_offer(home):
    """A folder that is offered while it is empty then outgrows the laptop, which accepts it."""
    desktop, laptop = home.computers
    films = desktop.home + "-films"
    desktop.run("create", "films", films, "--keep", "--store", films + "-store", "--to", "laptop")
    home.until(lambda: laptop.status()["offers"], "the offer")
    for number in range(free_bytes(laptop.home) // MIB + 1):
        write(f"{films}/{number}", os.urandom(MIB))
    home.until(lambda: not desktop.status("films")["files_unsealed"], "the films")
    Terminal(laptop, "join", "--offer", "films", laptop.home + "/Films").accept_defaults().finish()
    assert not laptop.status("films")["keeps"]
    home.excuse_empty_store()
    home.write(desktop, "new")
    yield from ()


def outgrow_laptop(home, is_slow):
    """Let a second folder outgrow the laptop, and then write a document on each computer."""
    desktop, laptop = home.computers
    home.add_films()
    size = max(MIB, free_bytes(laptop.home) // 12)

    def has_stopped():
        return laptop.status("films")["no_room"]

    for number in range(free_bytes(laptop.home) // size + 2):
        write(f"{desktop.films}/{number}", random.randbytes(size))
        if is_slow:
            home.until(lambda: has_stopped() or desktop.status("films")["safety"]["safe"],
                       "the copy of a film")
    home.until(has_stopped, "the stop of the films")
    laptop.power_off()
    laptop.power_on()
    home.settle()
    home.until(lambda: "keeper_full" in problem_ids(desktop, "films"), "the warning")
    assert free_bytes(laptop.home) > keep_free(laptop) + MIB
    for device in home.computers:
        home.write(device, f"thesis-{device.name}", size=150_000)
    home.settle()
    if home.fits_twice:  # The cell then expects the documents to become safe.
        for device in home.computers:
            blame = {"keeper_full", "not_copying", "low_space"} & problem_ids(device)
            assert not blame, (free_bytes(laptop.home), device.run("status"))


def problem_ids(device, folder=None):
    return {problem["id"] for problem in device.status(folder)["problems"]}


@life
def films_at_once(home):
    outgrow_laptop(home, is_slow=False)
    yield from ()


@life
def films_slowly(home):
    outgrow_laptop(home, is_slow=True)
    yield from ()


@life
def deleted_at_once(home):
    """All adopted documents are deleted in the first hour.  The alert brings them back."""
    adopted = [name for name, author in home.authors.items() if author is home.desktop]
    for name in adopted:
        os.unlink(home.laptop.path(name))
    home.until(lambda: [alert["files"] for alert in home.desktop.status()["alerts"]]
               == [len(adopted)], "the alert")
    home.desktop.run("reject", home.laptop.name)
    yield from ()


def upgrade(home):
    for device in home.computers:
        device.upgrade()
    yield from ()


LIVES["upgrade"] = Life(upgrade, Released)
