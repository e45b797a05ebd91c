# SPDX-License-Identifier: MIT
"""The desktop revokes a lost laptop, which is an admin too.

A cell of the table has a deed of the laptop, a timing that says when each member hears of the
revocation, and a kind of folder.  To add a kind, subclass Home and list it in HOMES.
"""

import os

from devices import eventually, read, same, write
from findings import apply_fix, problems_in

REFUSED = 9


def roles(device):
    return {p["name"]: p["role"] for p in device.json("devices")["peers"]}


def await_role(device, name, role):
    eventually(lambda: roles(device).get(name) == role, what=f"{name} as {role} on {device.name}")


def shares(source, reader, name):
    write(source.path(name), name.encode())
    eventually(lambda: read(reader.path(name)) == name.encode(), what=f"{name} on {reader.name}")


def problem(device, key):
    return problems_in(device.json("status")).get(key)


def await_problem(device, key):
    eventually(lambda: problem(device, key), what=f"{key} on {device.name}")
    return problem(device, key)


def each(command, *devices):
    for device in devices:
        device.run(command)


def disconnect(*devices):
    for device in devices:
        device.go_offline()


class Home:
    """A folder with an ordinary recovery key, whose members all run this version."""

    nas_role = "writer"
    has_owner = False

    def __init__(self, make):
        self.make = make
        self.desk = self.new("desk")
        self.desk.create()
        self.lap, self.nas = self.admit(self.desk, "lap"), self.admit(self.desk, "nas")
        self.desk.run("role", "lap", "admin")
        if self.nas_role != "writer":
            self.desk.run("role", "nas", self.nas_role)
        self.paper = self.print_paper()
        self.key, = roles(self.desk).keys() - {"desk", "lap", "nas"}
        for device in self.lap, self.nas:
            shares(self.desk, device, "invoice")
            await_role(device, self.key, "admin")
        self.members = [self.desk, self.nas]
        self.outsiders = [self.lap]
        self.is_seen_first = False  # the desktop knew of the deed when it revoked the laptop
        self.reaches_nas = True  # the NAS obeyed the laptop during the deed

    def new(self, name):
        return self.make(name)

    def admit(self, admin, name):
        device = self.new(name)
        device.join(admin.invite())
        return device

    def print_paper(self):
        return self.desk.run("recovery", "--print", "docs")

    def revoke(self):
        self.revocation = self.desk.run("revoke", "lap", "--yes")

    def delivers(self, name, role):
        """Wait until the NAS has the laptop's record, if it listens to the laptop."""
        if self.reaches_nas:
            await_role(self.nas, name, role)

    def forge(self, author, name):
        write(author.path(name), b"forged")
        if self.reaches_nas:
            eventually(lambda: read(self.nas.path(name)) == b"forged", what="the forgery")

    def expect_void(self, name, role):
        """Expect that a grant is undone on every member, and that the desktop's user is told."""
        warning = await_problem(self.desk, "void_grant")
        assert warning["text"].startswith("lap made") and name in warning["text"], warning
        for device in self.members:
            await_role(device, name, role)
        return warning

    def expect_final(self):
        """Expect that the members agree, and that the outsiders get no new file."""
        for device in self.members:
            await_role(device, "lap", "none")
            shares(self.desk, device, "secret")
        same(*self.members)
        assert not any(os.path.exists(device.path("secret")) for device in self.outsiders)

    def expect_no_warning(self):
        eventually(lambda: not self.desk.status()["doubtful_members"], what="the end of warnings")


class SecondAdmin(Home):
    """The order of hashes decides which devices are members and get the new key from the NAS."""

    nas_role = "admin"


class Owned(Home):
    """The paper is the owner key."""

    has_owner = True

    def print_paper(self):
        paper = self.desk.run("recovery", "--print", "--owner", "docs")
        for device in self.lap, self.nas:
            eventually(lambda device=device: "owner_key" in device.status(), what="the owner key")
        return paper

    def recover(self):
        """Use the paper on the desktop, with the address of the NAS."""
        self.desk.run("recovery", "--restore", "--at", f"127.0.0.1:{self.nas.port}",
                      "--without", "lap", typed=self.paper)


HOMES = {"plain": Home, "second_admin": SecondAdmin, "owner": Owned}


# ---- when each member hears of the revocation ----

def before(home, deed):
    """The laptop acts before its owner misses it."""
    home.is_seen_first = True
    deed.act(home)
    if deed.await_on_desk(home):
        home.revoke()


def nas_late(home, deed):
    """The NAS obeys the laptop, and then meets the desktop."""
    home.desk.go_offline()
    home.revoke()
    deed.act(home)
    home.desk.run("resume")


def nas_early(home, deed):
    """Every member has the revocation, and the laptop acts alone."""
    home.reaches_nas = False
    home.lap.go_offline()
    home.revoke()
    await_role(home.nas, "lap", "none")
    disconnect(home.desk, home.nas)
    home.lap.run("resume")
    deed.act(home)
    each("resume", home.desk, home.nas)
    eventually(lambda: home.lap.status().get("removed_by") == "desk", what="the dismissal")


def desk_last(home, deed):
    """A PC brings the revocation to the NAS, and no admin is there to undo anything."""
    pc = home.admit(home.desk, "pc")
    for device in home.lap, home.nas:
        shares(pc, device, "address")
    home.members.append(pc)
    disconnect(home.lap, home.nas)
    home.revoke()
    await_role(pc, "lap", "none")
    disconnect(home.desk, pc)
    each("resume", home.lap, home.nas)
    deed.act(home)
    pc.run("resume")
    await_role(home.nas, "lap", "none")
    home.desk.run("resume")


TIMINGS = {f.__name__: f for f in (before, nas_late, nas_early, desk_last)}


# ---- what the laptop does ----

class Deed:
    def applies(self, timing, home):
        return True

    def prepare(self, home):
        pass

    def act(self, home):
        raise NotImplementedError

    def await_on_desk(self, home):
        """Wait until the desktop has the deed.  Return False if it can no longer revoke."""
        shares(home.lap, home.desk, "done")
        return True

    def check(self, home):
        raise NotImplementedError


class Edits(Deed):
    def act(self, home):
        home.forge(home.lap, "invoice")

    def check(self, home):
        home.expect_final()
        assert read(home.nas.path("invoice")) == (b"forged" if home.is_seen_first else b"invoice")
        home.expect_no_warning()


class Admits(Deed):
    """The guest's changes build on the laptop's, and must not bring those in."""

    def act(self, home):
        home.forge(home.lap, "invoice")
        home.guest = home.admit(home.lap, "guest")
        eventually(lambda: read(home.guest.path("invoice")) == b"forged", what="the first edit")
        home.forge(home.guest, "notes")

    def await_on_desk(self, home):
        eventually(lambda: read(home.desk.path("notes")) == b"forged", what="the guest's edit")
        return True

    def check(self, home):
        if home.is_seen_first:
            assert "writer  guest" in home.revocation
            home.desk.run("revoke", "guest", "--yes")
            await_role(home.nas, "guest", "none")
        elif home.reaches_nas:
            warning = home.expect_void("guest", "none")
        home.outsiders.append(home.guest)
        home.expect_final()
        if home.is_seen_first:
            return
        assert read(home.nas.path("invoice")) == b"invoice"
        assert not os.path.exists(home.nas.path("notes"))
        if home.reaches_nas:
            apply_fix(home.desk, warning["fixes"][1])
            eventually(lambda: read(home.guest.path("secret")) == b"secret", what="the approval")
        home.expect_no_warning()


class Promotes(Deed):
    def applies(self, timing, home):
        return home.nas_role == "writer"

    def act(self, home):
        home.lap.run("role", "nas", "admin")
        home.delivers("nas", "admin")

    def check(self, home):
        if home.is_seen_first:
            assert "admin   nas" in home.revocation
        elif home.reaches_nas:
            apply_fix(home.desk, home.expect_void("nas", "writer")["fixes"][0])
        home.expect_final()
        assert roles(home.desk)["nas"] == ("admin" if home.is_seen_first else "writer")
        home.expect_no_warning()


class PrintsKey(Deed):
    def act(self, home):
        known = roles(home.lap).keys()
        home.lap.run("recovery", "--print", "docs")
        home.other_key, = roles(home.lap).keys() - known
        home.delivers(home.other_key, "admin")

    def check(self, home):
        if home.is_seen_first:
            assert f"made the recovery key {home.other_key}" in home.revocation
            home.desk.run("revoke", home.other_key, "--yes")
        elif home.reaches_nas:
            apply_fix(home.desk, home.expect_void(home.other_key, "none")["fixes"][0])
        home.expect_final()
        assert roles(home.nas).get(home.other_key, "none") == "none"
        home.expect_no_warning()


def approve_if_removed(home, name, role):
    """The order of hashes decides whether the laptop's removal takes effect.  If so, undo it."""
    if roles(home.desk)[name] == "none":
        warning = await_problem(home.desk, "doubtful_removal")
        assert warning["text"].startswith(f"lap removed {name} "), warning
        apply_fix(home.desk, warning["fixes"][1])
    for device in home.members:
        await_role(device, name, role)


def await_records(home):
    """Wait until the desktop has the records that the NAS got from the laptop."""
    if home.reaches_nas:
        await_role(home.nas, "lap", "none")
        eventually(lambda: "lap" in {entry["name"] for entry in home.desk.status()["set_aside"]},
                   what="the laptop's change, which follows its records")


class RemovesKey(Deed):
    def act(self, home):
        home.lap.run("revoke", home.key, "--yes", code=REFUSED if home.has_owner else 0)
        home.delivers(home.key, "admin" if home.has_owner else "none")
        home.forge(home.lap, "notes")

    def check(self, home):
        if home.has_owner:
            assert all(roles(device)[home.key] == "admin" for device in home.members)
        elif home.is_seen_first:
            warning = await_problem(home.desk, "recovery_key_removed")
            assert warning["text"] == f"lap has disabled the recovery key {home.key}"
            apply_fix(home.desk, warning["fixes"][1])
            assert roles(home.desk)[home.key] == "none"
        else:
            await_records(home)
            approve_if_removed(home, home.key, "admin")
        home.expect_final()
        home.expect_no_warning()


class RemovesMember(Deed):
    """The victim is a tablet, so that the NAS can pass the record on."""

    def prepare(self, home):
        home.tablet = home.admit(home.desk, "tablet")
        await_role(home.lap, "tablet", "writer")
        home.tablet.run("pause")

    def act(self, home):
        home.lap.run("revoke", "tablet", "--yes")
        home.delivers("tablet", "none")
        home.forge(home.lap, "notes")

    def check(self, home):
        if home.is_seen_first:
            home.tablet.run("resume")
            assert await_problem(home.tablet, "revoked")["text"] == "lap has revoked this computer"
        else:
            await_records(home)
            approve_if_removed(home, "tablet", "writer")
            home.tablet.run("resume")
            home.members.append(home.tablet)
        home.expect_final()
        home.expect_no_warning()


class RemovesDesk(Deed):
    def applies(self, timing, home):
        """With desk_last, the order of hashes decides which admin stays, or else the paper."""
        return timing is not desk_last or home.has_owner

    def act(self, home):
        home.lap.run("revoke", "desk", "--yes")
        home.delivers("desk", "none")

    def await_on_desk(self, home):
        return False

    def check(self, home):
        if home.is_seen_first:
            assert await_problem(home.desk, "revoked")["text"] == "lap has revoked this computer"
        elif home.reaches_nas and len(home.members) > 2:  # The PC has brought the revocation.
            assert roles(home.nas)["desk"] == roles(home.nas)["lap"] == "none"
            await_problem(home.nas, "doubtful_removal")
        elif home.reaches_nas:
            assert (await_problem(home.desk, "refused")["text"]
                    == "nas refuses this computer, because lap has removed it")
        if home.reaches_nas and home.has_owner:
            home.recover()
        if home.has_owner or not home.reaches_nas:
            home.expect_final()
            home.expect_no_warning()


DEEDS = {"edits": Edits(), "admits": Admits(), "promotes": Promotes(), "prints_key": PrintsKey(),
         "removes_key": RemovesKey(), "removes_member": RemovesMember(),
         "removes_desk": RemovesDesk()}


def run_cell(make, deed, timing, kind):
    home = kind(make)
    deed.prepare(home)
    timing(home, deed)
    deed.check(home)
