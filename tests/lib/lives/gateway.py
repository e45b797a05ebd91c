# SPDX-License-Identifier: MIT
"""The logins and links of a gateway.  Both are called passes here."""

import dataclasses
import os
import urllib.parse

from devices import write
from teams import column
from webpage import Gateway, hexed

from . import faults
from .model import Computer
from .steps import step


@dataclasses.dataclass(eq=False)
class Pass:
    ending: list  # the words of the command that ends it
    state: str = "open"  # or "ended", or "unknown" if peerfs may have ended it
    fault: type = None


@dataclasses.dataclass(eq=False, kw_only=True)
class Login(Pass):
    """The phone of the person who has this computer."""

    computer: Computer
    phone: Gateway
    has_label: bool  # when the login was made

    def __repr__(self):
        return f"login-{self.computer}"

    def gives(self, save):
        if self.phone.folders() is None:
            return False
        answer = self.phone.call("file", path_hex=hexed(f"docs/logo/{save.name}"))
        return "url" in answer and self.phone.get(answer["url"][1:])[2] == save.contents

    def works(self):
        return self.phone.folders() is not None


@dataclasses.dataclass(eq=False, kw_only=True)
class Link(Pass):
    server: Gateway
    url: str
    name: str
    contents: bytes

    def __repr__(self):
        return self.name

    def works(self):
        status, _, body = self.server.get(urllib.parse.urlsplit(self.url).path)
        return status == 200 and body == self.contents


def hosts(world):
    """Return the computers that can serve as the gateway now."""
    if world.gateway:
        return [c for c in world.online() if c is world.gateway.device]
    return [c for c in world.online() if c.keeps]


def serve(world, host):
    if not world.gateway:
        world.gateway = Gateway(host)
        host.backup = None  # It lacks the gateway.
    return world.gateway


def logins(world):
    taken = [one.computer for one in world.passes if isinstance(one, Login)]
    return [(host, whose) for host in hosts(world) for whose in world.members()
            if whose.person != host.person and whose not in taken]


@step(2, logins)
def log_in(world, host, whose):
    code = serve(world, host).code_for(whose.name)
    world.passes.append(Login(["web", "login", "--revoke", code[:8]], computer=whose,
                              phone=world.gateway.redeem(code),
                              has_label=bool(column(host, "person", "docs").get(whose.name))))


def links(world):
    return [one for one in world.passes if isinstance(one, Link) and one.state == "open"]


@step(1, lambda world: [(host,) for host in hosts(world) if not links(world)])
def make_link(world, host):
    name = f"offer-{world.round}"
    server = serve(world, host)
    write(host.path(name), b"first")
    url = host.json("link", host.path(name))["url"]
    world.passes.append(Link(["links", "--revoke", url], server=server, url=url, name=name,
                             contents=b"first"))


@step(4, lambda world: [(link, way) for link in links(world) if hosts(world)
                        for way in ("in-place", "by-rename", "with-backup")])
def save_linked_file(world, link, way):
    path = world.gateway.device.path(link.name)
    link.contents = b"round %d" % world.round
    if way == "with-backup":  # as Emacs does
        os.rename(path, path + "~")
    write(path + ".tmp" * (way == "by-rename"), link.contents)
    if way == "by-rename":
        os.rename(path + ".tmp", path)


def open_passes(world):
    return [(one,) for one in world.passes
            if one.state == "open" and not one.fault and hosts(world)]


@step(lambda world: 100 if world.gateway.device.backup else 5, open_passes)
def end_pass(world, one):
    world.gateway.device.run(*one.ending)
    one.state = "ended"


def note_removal(world, computer):
    """Record what a removal means for the logins of that computer's user."""
    for one in world.passes:
        if not isinstance(one, Login) or one.state == "ended":
            continue
        if one.computer is computer and computer.removal == "revoked":
            one.state = "ended"
        elif one.computer.person == computer.person:  # Only a label tells peerfs about the others.
            one.state = "unknown"
        elif not one.has_label and computer.removal == "revoked":  # It may have been hers (G7).
            one.state = "unknown"


def note_restore(world, computer):
    """Record that a restored gateway may end every pass, and must not bring one back."""
    if not world.gateway or computer is not world.gateway.device:
        return
    for one in world.passes:
        if one.state == "open":
            one.state = "unknown"


def check(world):
    """An open pass works, an ended one does not, and no login gives a personal file."""
    if not world.gateway or not hosts(world):
        return
    host = world.gateway.device
    secrets = [s for s in world.saves if s.is_personal and s.author is host and s.folder == "docs"]
    for one in world.passes:
        if one.state == "open":
            faults.expect(world, one.works, f"{one} to work", one.fault)
        if one.state == "ended":
            faults.expect(world, lambda: not one.works(), f"the end of {one}", one.fault)
        if isinstance(one, Login):
            for secret in secrets[-1:]:
                faults.forbid(world, one.gives(secret), f"{one} reads {secret}", secret.fault)
