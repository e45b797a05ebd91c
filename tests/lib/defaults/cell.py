# SPDX-License-Identifier: MIT
"""One cell of the table.

1. No file that peerfs has called safe is lost with either computer.
2. A folder that fits twice becomes safe.  If an older release has set it up, following the advice
   of "status" is enough.
3. Before a file is lost with one computer, a set-up has said that it makes no full copy, or a
   trouble has begun.  Each running computer also reports a problem, and none says "safe".
4. A computer still has the files that it wrote, unless its disk was full.
"""

import os

from defaults.home import Home
from defaults.lives import LIVES
from findings import apply_fix
from keeping import uncached

# The problems that say that some files have too few copies.
WARNINGS = {"this_device_only", "no_keeper", "few_keepers", "only_keeper", "single_copy",
            "evicted_second_copy", "silent_keeper", "keeper_full", "low_space"}


def is_safe(device):
    return device.status()["safety"]["safe"]


def readable(home, device):
    """Return the names of the files that a computer can read by itself."""
    def has_all_bytes(name):  # Reading any other file would wait for the lost computer.
        path, size = device.path(name), len(home.files[name])
        return os.path.exists(path) and int(os.getxattr(path, "user.peerfs.local_bytes")) == size

    names = set(filter(has_all_bytes, home.files))
    for name in names:
        assert uncached(device.path(name)) == home.files[name], f"{name} differs on {device.name}"
    return names


def lose_each(home):
    """Return the files that each computer has without the other.  They never meet meanwhile."""
    running, left = home.running(), {}
    for device in running:
        device.power_off()
    for device in home.computers:
        device.power_on()
        left[device] = readable(home, device)
        device.power_off()
    for device in running:
        device.power_on()
    return left


class Cell:
    def __init__(self, home):
        self.home = home
        self.called_safe = set()
        self.own_evicted = set()  # by an older release

    def note_promises(self):
        if any(map(is_safe, self.home.running())):
            self.called_safe |= set(self.home.files)

    def await_safety(self):
        for device in self.home.computers:
            try:
                self.home.until(lambda d=device: is_safe(d), f"safety on the {device.name}")
            except AssertionError as error:
                raise AssertionError(f"not safe: {device.run('status')}") from error

    def follow_advice(self):
        """Run the commands that "status" offers for another full copy, where it says."""
        desktop, laptop = self.home.computers
        for device, other in (desktop, laptop), (laptop, desktop):
            for problem in device.status()["problems"]:
                for fix in problem["fixes"] if problem["id"] in WARNINGS else ():
                    if fix["command"].startswith("peerfs keep "):
                        is_remote = other.name in fix["text"] or "another" in fix["text"]
                        apply_fix(other if is_remote else device, fix)
            self.home.settle()

    def check_losses(self, has_trouble=False):
        home = self.home
        self.note_promises()
        problems = {device.name: {problem["id"] for problem in device.status()["problems"]}
                    for device in home.running()}
        for survivor, names in lose_each(home).items():
            lost = set(home.files) - names
            where = f"are not on the {survivor.name}"
            assert not lost & self.called_safe, f"safe files {where}: {lost & self.called_safe}"
            own = {name for name in lost - self.own_evicted if home.authors[name] is survivor}
            assert not own or survivor in home.was_full, f"its own files {where}: {own}"
            if lost:
                assert has_trouble or "stores files on demand" in home.said[survivor], lost
                assert all(ids & WARNINGS for ids in problems.values()), (lost, problems)


def run_cell(make, disks, life_name):
    life = LIVES[life_name]
    home = Home(make, disks, life.release)
    cell = Cell(home)
    home.set_up()
    if life.release:
        home.settle()
        cell.own_evicted = {name for name, author in home.authors.items()
                            if author.about(name)["state"] != "local"}
    elif home.fits_twice:
        cell.await_safety()
    cell.note_promises()
    for _ in life.run(home):
        cell.check_losses(has_trouble=True)
    home.pass_days(2)
    if home.fits_twice:
        if life.release:
            cell.follow_advice()
        cell.await_safety()
    cell.check_losses()
