# SPDX-License-Identifier: MIT
"""The full copy, autostart and the second admin, in create, invite and join."""

import contextlib
import os
import random
import re
import signal
import tempfile

import pytest

import machine
from adopting import Ordinary, can_be_ordinary, mounted, put
from computers import HOME, UID, Computer
from devices import SOURCE, eventually, read, skip, write
from stepped import Stepped
from terminal import Terminal

CODE = re.compile(r"\d+-[a-z]+-[a-z]+(?=\s)")
MIB = 1 << 20
CHECKSUMS = "cd Documents && find . -type f | sort | xargs sha1sum"


def readme_command(name):
    readme = read(os.path.join(SOURCE, "README.md")).decode()
    return re.search(rf"^    (peerfs {name} [^#\n]*)", readme, re.MULTILINE)[1] + " "


def pair_as_in_readme(inviter, joiner):
    inviting = inviter.start(readme_command("invite")).expect(CODE.search)
    joining = joiner.start(CODE.sub(CODE.search(inviting.text)[0], readme_command("join")))
    inviting.answer("y")
    joining.accept_defaults(autostart="").finish()
    assert "autostart is on" in joiner.start("peerfs autostart").finish()
    assert "your own computer? [y/n] y" in inviting.finish() and "as admin" in inviting.text


def lose_one_of_two(lost, survivor):
    machine.sh(*"ip link add lan up type bridge".split())
    with tempfile.TemporaryDirectory(dir="/var/tmp") as disk, contextlib.ExitStack() as stack:
        computers = {name: Computer(name, stack.enter_context(machine.booted(systemd=True)), disk)
                     for name in ("desktop", "laptop", "spare")}
        desktop, left = computers["desktop"], computers[survivor]
        put(f"{desktop.root}{HOME}/Documents",
            {f"{n % 3}/{n}": random.randbytes(2 ** n) for n in range(23)})
        machine.sh("chown", "-R", f"{UID}:{UID}", desktop.root + HOME)
        files = desktop.start(CHECKSUMS).finish()
        creating = desktop.start(readme_command("create"))
        creating.accept_defaults(autostart="").finish()
        assert "autostart is on" in desktop.start("peerfs autostart").finish()
        pair_as_in_readme(desktop, computers["laptop"])
        machine.sh("ip", "link", "delete", lost)
        assert left.start(CHECKSUMS).finish() == files
        left.start(f"peerfs revoke {lost}").answer("y").finish()
        pair_as_in_readme(left, computers["spare"])
        machine.sh("ip", "link", "delete", survivor)
        assert computers["spare"].start(CHECKSUMS).finish() == files


@pytest.mark.slow(5)
def readme_then_the_first_is_lost():
    """After the README's steps, the second computer has every file and can replace the first."""
    lose_one_of_two("desktop", "laptop")


@pytest.mark.slow(5)
def readme_then_the_second_is_lost():
    lose_one_of_two("laptop", "desktop")


def without_a_terminal(make):
    """Only --keep makes a full copy.  Without an option, one line on standard error says so."""
    a, b, c, d = (make(name) for name in ("alpha", "beta", "gamma", "delta"))
    a.run("create", "docs", a.dir, "--keep", "--on-demand", code=2)
    a.create()
    b.join(invitation := a.run("invite", "docs", "--print", "--uses", "2").strip())
    a.run("create", "other", a.dir + "-other")
    for device in a, b:
        assert "second copy" in device.error and device.error.count("\n") == 1, device.error
        assert not device.status()["keeps"]
    c.run("join", invitation, c.dir, "--keep", "--on-demand", code=2)
    assert c.json("join", invitation, c.dir, "--on-demand")["full_copy"] is False
    assert not c.error and not c.status()["keeps"]
    assert c.json("create", "kept", c.dir + "-kept", "--keep")["full_copy"]
    assert c.status("kept")["keeps"]
    write(a.path("file"), random.randbytes(100_000))
    d.run("join", a.invite("--role", "reader"), d.dir, "--keep")  # a reader pins
    eventually(lambda: os.getxattr(d.path("file"), "user.peerfs.local_bytes") == b"100000")


@contextlib.contextmanager
def with_disk(make, megabytes):
    """Yield a new device whose disk has that size."""
    device = make("beta")
    with mounted(device.home + "-disk", "-t", "tmpfs", "-o", f"size={megabytes}m", "tmpfs"):
        for name in "docs", "music":
            device.run("config", "set", f"folder.{name}.store", f"{device.home}-disk/{name}")
        yield device
        device.stop()


def create_large(device, folder="docs", megabytes=36):
    place = device.dir + "-" + folder
    device.run("create", folder, place, "--keep")
    write(place + "/large", b"x" * (megabytes * MIB))
    eventually(lambda: not device.status(folder)["files_unsealed"])


def too_large_for_a_full_copy(make):
    """The default is on demand if less than a tenth of the disk would stay free."""
    a = make("alpha")
    create_large(a, megabytes=63)
    with with_disk(make, 70) as b:
        text = Terminal(b, "join", a.invite(), b.dir).accept_defaults().finish()
        assert "needs 63.0 MiB" in text and "too much" in text and "on demand" in text, text
        assert not b.status()["keeps"]
        text = Terminal(b, "keep", "docs", "all").accept_defaults().finish(1)
        assert "needs 63.0 MiB" in text and "and 0 bytes" not in text, text
        assert not b.status()["keeps"]
        b.run("keep", "docs", "all")  # A script is not asked.


@pytest.mark.parametrize("keepers", [1, 2])
def only_a_needed_copy_takes_most_of_the_disk(make, keepers):
    a = make("alpha")
    create_large(a)
    if keepers == 2:
        make("nas").run("join", a.invite(), "--no-mount", "--keep")
        a.await_keeper()
        a.run("wait", "docs", "--copies", "1")  # A keeper that is still downloading does not count.
    with with_disk(make, 70) as b:
        Terminal(b, "join", a.invite(), b.dir).accept_defaults().finish()
        assert b.status()["keeps"] == (keepers == 1)


def an_unfinished_download_counts(make):
    a = make("alpha")
    for folder in "docs", "music":
        create_large(a, folder)
    with with_disk(make, 70) as b:
        b.join(a.invite())
        eventually(lambda: os.path.getsize(b.path("large")) == 36 * MIB)
        b.run("pause", "docs")
        b.run("keep", "docs", "all")
        invitation = a.run("invite", "music", "--print").strip()
        text = Terminal(b, "join", invitation, b.dir + "-music").accept_defaults().finish()
        assert "other folders need 36.0 MiB" in text and not b.status("music")["keeps"], text


def a_sparse_file_counts_by_its_data(make):
    a = make("alpha")
    a.create()
    a.run("create", "music", a.dir + "-music")
    with open(a.path("image"), "wb") as image:
        image.write(random.randbytes(3 * MIB))
        image.truncate(8 << 30)
    eventually(lambda: not a.status()["files_unsealed"])
    with with_disk(make, 70) as b:
        both = a.run("invite", "--all", "--print")
        text = Terminal(b, "join", both, b.dir + "-all").answer("n").finish(1)
        assert re.search(r"keeps a full copy \(3\.\d MiB needed", text), text
        text = Terminal(b, "join", a.invite(), b.dir).accept_defaults().finish()
        assert b.status()["keeps"], text


def the_choice_survives_an_interrupted_adoption(make):
    a = make("alpha")
    put(a.dir, {"1": b"1", "2": b"2"})
    a.run("daemon", "start")
    command = Stepped(a, "create", "docs", a.dir, "--adopt", "--keep")
    command.until(lambda: b"started" in b"".join(
        read(path) for path in [a.home + "/data/adoptions/docs/1.json"] if os.path.exists(path)))
    command.send(signal.SIGINT).finish(3)
    assert not a.status()["keeps"]
    a.run("mount", "docs", "--adopt")
    assert a.status()["keeps"]


def a_partial_adoption_still_sets_up(make):
    if not can_be_ordinary():
        skip("the user nobody cannot run the programs")
    a = make("alpha", Ordinary)
    put(a.dir, {"readable": b"1", "unreadable": b"2"})
    a.own(a.dir)
    os.chmod(a.path("unreadable"), 0)
    text = Terminal(a, "create", "docs", a.dir, "--adopt").accept_defaults().finish(3)
    assert "unreadable is left out" in text and "autostart" in text, text
    assert a.status()["keeps"]


def role_after_pairing(inviter, joiner, options, answers):
    inviting = Terminal(inviter, "invite", "docs", *options).expect(CODE.search)
    joining = Terminal(joiner, "join", CODE.search(inviting.text)[0], joiner.dir)
    inviting.answer(*answers)
    joining.accept_defaults().finish()
    assert inviting.finish().count("your own computer?") == len(answers) - 1
    return joiner.status()["role"]


def someone_elses_computer(make):
    """The question about the owner has no default, and --role does not skip it."""
    a = make("alpha")
    a.create()
    assert role_after_pairing(a, make("beta"), [], ["", "what?", "n", "y"]) == "writer"
    assert role_after_pairing(a, make("gamma"), ["--role", "reader"], ["n", "y"]) == "reader"
