# SPDX-License-Identifier: MIT
"""The people, their computers, and what they have saved.

The stories keep these rules, so that the model can tell who must get a file, and who must not:

1. Every member has all of the team's folders, with one role in all of them.
2. At most one computer is offline, and an online member has a full copy.  So each online member
   hears of a step before the next one.
3. A story has at most one guest and one gateway.
"""

import dataclasses
import functools
import os

import barrier
from devices import Device

from . import errors

PEOPLE = ("ann", "bob", "cat")
GUEST = "dan"
SHARED_DIRECTORY = "logo"  # in the folder docs
GUEST_FOLDER = "logo-shared"
NOTICE = "SHARED-WITH-GUESTS.txt"  # in that directory
PLAN = "plan"  # another file there
MAX_MEMBERS = 5


@dataclasses.dataclass
class Memory:
    """The part of the story that a computer knows.  A backup has a copy."""

    own: frozenset = frozenset()  # the computers that its user has called her own on it
    foreign: frozenset = frozenset()  # the computers about which she has said no on it
    out: frozenset = frozenset()  # the computers of whose removal it has heard
    has_colleagues: bool = False
    may_serve_several: bool = False  # It keeps offers, and a script has paired another one.


class Computer(Device):
    def __init__(self, top, name, person):
        super().__init__(top, name)
        self.person, self.memory = person, Memory()
        self.role, self.keeps = None, False
        self.removal = None  # "revoked", "retired" or "left"
        self.is_online = True
        self.paired_by = None  # the computer that has invited it as its own
        self.was_last_keeper = False  # of the guest's folder, after the inviter's removal
        self.has_shut_out = set()  # the names of the revoked computers
        self.survivors = []  # its safe secrets that are newer than its restored backup
        self.backup = None
        self.restored_to = None  # the round of the backup from which it was last restored
        self.must_notice_restore = False
        self.environ["HOME"] = os.path.join(top, name + "-files")
        os.mkdir(self.environ["HOME"])
        self.dir = self.mount_point("docs")
        self.places = {}  # for each folder, the directory into which the story saves

    def __repr__(self):
        return self.name

    def run(self, *args, code=0, typed=""):
        """Run a command.  If its text is for the user and it must succeed, it prints no error."""
        if code != 0 or "--json" in args:
            return super().run(*args, code=code, typed=typed)
        barrier.turn_to(self)
        done = errors.run_coloured(self.command(self.program, *args), self.environ, typed)
        self.code, self.error = done.returncode, done.stderr
        assert self.code == 0, f"{self}: {args}: exit {self.code}: {done.stdout}{self.error}"
        errors.check_none(self.error)
        return done.stdout

    @functools.cached_property
    def id(self):
        return self.json("status")["device"]

    def mount_point(self, folder):
        return os.path.join(self.environ["HOME"], folder)

    def folders(self):
        """Return the status of each folder, by name."""
        return {folder["name"]: folder for folder in self.json("status")["folders"]}

    def knows_of(self, other):
        names = [member["name"] for member in self.status("docs")["other_members"]]
        return other is self or other.name in names

    def can_write(self):
        return self.role != "reader"


@dataclasses.dataclass(eq=False)
class Save:
    """A file that was saved once.  Its name is unique in the story."""

    author: Computer
    folder: str
    name: str
    contents: bytes
    barred: frozenset  # the computers that were out, as far as its author knew
    round: int
    is_secret: bool = False  # a .env file, which no guest may get
    is_personal: bool = False  # a secret that was saved in a folder with other people
    is_sent: bool = False  # its author has been online since
    has_crossed: bool = False  # the exchange with the guest has run since it was sent
    is_given_up: bool = False  # its computer was lost while status did not call it safe
    is_for_paper: bool = False  # "why" has said that the paper opens it
    fault: type = None  # the known fault that concerns it

    def __repr__(self):
        return f"{self.author}'s {self.folder}/{self.name}"

    def path_on(self, computer):
        return os.path.join(computer.places[self.folder], self.name)


@dataclasses.dataclass
class Paper:
    path: str
    name: str
    printer: Computer
    owns_docs: bool = False


@dataclasses.dataclass
class Share:
    guest: Computer
    inviter: Computer
    was_renamed: bool = False
    is_removed: bool = False  # The inviter has retired the guest, and removed his folder.
    is_drained: bool = False  # The user did not have to give up any of his work for that.

    def is_open(self):
        return not self.guest.removal and not self.inviter.removal

    def is_exchanging(self):
        return self.is_open() and self.inviter.is_online and self.guest.is_online


class World:
    def __init__(self, make, shown_fault=None):
        self.make, self.shown_fault = make, shown_fault
        self.computers, self.saves = [], []
        self.folders = ["docs"]
        self.papers = {}  # by person
        self.share = None
        self.gateway = None
        self.passes = []  # the logins and links of the gateway
        self.plan = None  # the newest contents of PLAN
        self.round = 0

    def buy(self, person):
        number = 1 + sum(computer.person == person for computer in self.computers)
        self.computers.append(self.make(f"{person}{number}", Computer, person=person))
        return self.computers[-1]

    def named(self, word):
        """Return the computer with this name, or with an id as in "id/0a1b".  Returns None if
        the word means something else, such as a recovery key."""
        for computer in self.computers:
            if word == computer.name:
                return computer
            if word.startswith("id/") and computer.id.startswith(word[3:]):
                return computer
        return None

    def members(self):
        return [c for c in self.computers if not c.removal and c.person != GUEST]

    def online(self):
        return [c for c in self.members() if c.is_online]

    def admins(self):
        return [c for c in self.online() if c.role == "admin"]

    def users(self):
        """Return the computers at which somebody works: the members' and the guest's."""
        return [c for c in self.computers if not c.removal]

    def out(self):
        return [c for c in self.computers if c.removal]

    def is_all_online(self):
        return all(c.is_online for c in self.users())

    def has_room(self):
        return len(self.members()) < MAX_MEMBERS

    def has_colleagues(self):
        return len({c.person for c in self.members()}) > 1

    def can_spare(self, computer):
        """Return true if rule 2 holds without this computer."""
        return any(c.keeps for c in self.online() if c is not computer)

    def with_duties(self):
        """Return the guest's inviter, the gateway, and the computers that have printed a paper."""
        return [self.share and self.share.inviter, self.gateway and self.gateway.device,
                *(paper.printer for paper in self.papers.values())]

    def confirmed(self, computer):
        """Return the online members that this computer and its user's answers have paired."""
        return [c for c in self.online() if c in computer.memory.own and computer in c.memory.own]
