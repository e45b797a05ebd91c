# SPDX-License-Identifier: MIT
"""The fixture: a desktop with documents, and a laptop.  Each has one small disk for everything."""

import os
import random
import re
import shutil
import subprocess

from devices import PEERFS, SOURCE, Device, eventually, read, skip, write
from findings import apply_fix, problems_in
from household.clock import DAY, STEP, Clock
from household.computer import TIMESHIFT
from small_disks import MIB, free_bytes
from terminal import Terminal

CODE = re.compile(r"\d+-[a-z]+-[a-z]+(?=\s)")
DOCUMENTS = 24  # of 1 MiB each
EMPTY_STORE = 6 * MIB  # A real disk would not notice it.
# In MiB: the size of the disk, and its free space before the set-up, on the desktop and the laptop.
# With "enough", a copy takes more than half of the free space, and leaves a tenth of the disk.
# With "small" it leaves less.  The desktop can still adopt its files then, but they exceed the
# laptop's free space.
DISKS = {
    "roomy": ((256, 200), (256, 200)),
    "enough": ((80, 44), (64, 44)),
    "small": ((200, 44), (32, 24)),
}
# A desktop on which the originals cannot stay.  Without them, it is "enough".
TIGHT_DESKTOP = (80, 20)
OLDER_README = """
    peerfs create ~/Documents
    peerfs invite
    peerfs join 85-barrel-arctic
"""


def readme_words(name, is_older):
    """Return the arguments of a command in the README, or in that of the previous release."""
    readme = OLDER_README if is_older else read(os.path.join(SOURCE, "README.md")).decode()
    return re.search(rf"^    peerfs ({name}\b[^#\n]*)", readme, re.MULTILINE)[1].split()


def take_space(path, size):
    with open(path, "wb") as file:
        if size > 0:
            os.posix_fallocate(file.fileno(), 0, size)


def computer(release, size):
    """Return a class of devices with a disk of that many MiB, which run a release or this tree."""
    class Computer(release or Device):
        is_on = True

        def init(self, listen):
            os.mkdir(self.home)
            subprocess.check_call(["mount", "-t", "tmpfs", "-o", f"size={size}m,mode=700", "tmpfs",
                                   self.home])
            self.dir, self.films = self.home + "/Documents", self.home + "/Films"
            self.folder_name = "Documents"
            self.environ["HOME"] = self.home  # "join" chooses a place there.
            super().init(listen)

        def use_clock(self, clock):
            library = TIMESHIFT
            path = clock.path
            if release:  # A restarting daemon is confined, but can read its program's directory.
                library, path = shutil.copy(library, self.programs), self.programs + "/clock"
                os.link(clock.path, path)
            self.environ.update(LD_PRELOAD=library, TIMESHIFT=path, TIMESHIFT_WAKE="1")

        def start_readme_command(self, name, code=None):
            words = [self.dir if word == "~/Documents" else code if CODE.match(word + " ") else word
                     for word in readme_words(name, release is not None)]
            return Terminal(self, *words, program=self.program)

        def unmount(self):
            super().unmount()
            subprocess.call(["umount", "-l", self.films], stderr=subprocess.DEVNULL)

        def power_off(self):
            """End the daemon at once.  "daemon stop" would finish the uploads first."""
            if self.is_on:
                self.kill()
                self.unmount()
            self.is_on = False

        def power_on(self):
            if not self.is_on:
                self.run("daemon", "start")
            self.is_on = True

    return Computer


class Home:
    def __init__(self, make, disks, release=None):
        if b"san_init" in read(PEERFS):
            skip("a sanitizer must be the first library")
        sizes = [TIGHT_DESKTOP if name == "tight" else DISKS[name][position]
                 for position, name in enumerate(disks)]
        self.desktop = make("desktop", computer(release, sizes[0][0]))
        self.laptop = make("laptop", computer(release, sizes[1][0]))
        self.computers = self.desktop, self.laptop
        self.fits_twice = "small" not in disks
        self.clock = Clock(self.desktop.home + "-clock")
        self.files, self.authors = {}, {}  # by name
        self.said = {}  # by computer: the output of its set-up
        self.was_full = set()  # the computers whose disks have reached keep_free
        os.mkdir(self.desktop.dir)
        for number in range(DOCUMENTS):
            self.write(self.desktop, f"document-{number}")
        for device, (_, free) in zip(self.computers, sizes):
            take_space(device.home + "/programs", free_bytes(device.home) - free * MIB)
            device.use_clock(self.clock)

    def set_up(self):
        """Follow the README, and give the answers that it recommends."""
        desktop, laptop = self.computers
        self.said[desktop] = desktop.start_readme_command("create").accept_defaults().finish()
        inviting = desktop.start_readme_command("invite").expect(CODE.search)
        joining = laptop.start_readme_command("join", CODE.search(inviting.text)[0])
        inviting.answer("y")
        self.said[laptop] = joining.accept_defaults().finish()
        while inviting.question():  # the offer of a recovery paper
            inviting.answer("n")
        inviting.finish()
        print(*self.said.values(), sep="\n")
        self.write(laptop, "letter")
        self.settle()
        if "remove the originals" not in self.said[desktop]:
            self.remove_originals()
        self.clock.run(STEP)

    def excuse_empty_store(self):
        """Give the laptop the space that the store of a second folder takes."""
        programs = self.laptop.home + "/programs"
        os.truncate(programs, os.path.getsize(programs) - EMPTY_STORE)

    def add_films(self):
        """Share an empty second folder.  The desktop stores it on a large disk of its own."""
        desktop, laptop = self.computers
        self.excuse_empty_store()
        creating = Terminal(desktop, "create", "films", desktop.films,
                            "--store", desktop.home + "-films")
        print(creating.accept_defaults().finish())
        invitation = desktop.run("invite", "films", "--print").strip()
        print(Terminal(laptop, "join", invitation, laptop.films).accept_defaults().finish())
        assert desktop.status("films")["keeps"] and laptop.status("films")["keeps"]

    def remove_originals(self):
        """Follow the advice of "status".  Without a second copy it has none, so do it by hand."""
        desktop, originals = self.desktop, self.desktop.dir + ".before-peerfs"
        if not self.fits_twice:
            shutil.rmtree(originals)
            return

        def fixes():
            return problems_in(desktop.json("status"))["originals"]["fixes"]

        self.until(fixes, "advice about the originals")
        apply_fix(desktop, fixes()[0])
        assert not os.path.exists(originals)

    def write(self, device, name, size=MIB):
        self.files[name], self.authors[name] = random.randbytes(size), device
        write(device.path(name), self.files[name])

    def running(self):
        return [device for device in self.computers if device.is_on]

    def until(self, check, what):
        """Let time pass until a condition holds."""
        def step():
            if check():
                return True
            self.clock.jump(STEP)
            return False

        eventually(step, what=what)

    def settle(self):
        """Let the computers meet, and give them time for downloads and evictions."""
        running = self.running()
        for device in running if len(running) > 1 else ():
            self.until(device.connected, f"a connection of the {device.name}")
            self.until(lambda d=device: set(os.listdir(d.dir)) >= set(self.files), "all names")
        self.clock.run(8 * STEP)

    def pass_days(self, days):
        self.clock.jump(days * DAY)
        self.clock.run(2 * STEP)  # The old connections end.
        self.settle()
