# SPDX-License-Identifier: MIT
"""One pairing, one invitation and one recovery page for several folders."""

import contextlib
import os
import random
import re
import signal
import subprocess
import tempfile

import pytest

import machine
from adopting import mounted, put
from computers import Computer
from devices import PATIENCE, eventually, pair, read, same, skip, write
from harness import Image
from released import Released
from terminal import Terminal
from watching import make_conflicts

CODE = re.compile(r"\d+-[a-z]+-[a-z]+(?=\s)")


def create(device, **places):
    os.makedirs(device.dir, exist_ok=True)
    for name, place in places.items():
        device.run("create", name, device.path(place), "--keep")
        write(device.path(place, "file"), name.encode())


def start_pairing(a, b, *folders):
    inviting = Terminal(a, "invite", *(folders or ["--all"])).expect(CODE.search)
    joining = Terminal(b, "join", CODE.search(inviting.text)[0], b.dir)
    return inviting.answer("y", "y"), joining


def folders_of(device):
    """Return the last component of each folder's mount point, and whether it is kept."""
    return {f["name"]: (os.path.basename(f["mount"]), f["keeps"])
            for f in device.json("status")["folders"]}


@pytest.mark.slow(8)
def a_new_laptop_with_five_folders():
    """Two commands and at most five answers.  The same commands add a sixth, on a data disk."""
    machine.sh(*"ip link add lan up type bridge".split())
    with tempfile.TemporaryDirectory(dir="/var/tmp") as disk, contextlib.ExitStack() as stack:
        desktop, laptop = (Computer(name, stack.enter_context(machine.booted(systemd=True)), disk)
                           for name in ("desktop", "laptop"))
        for places, options in [("Documents Music Pictures Videos Work", ""),
                                ("Books", "--store /mnt/big")]:
            desktop.start(f"for p in {places}; do peerfs create ${{p,}} $p --keep </dev/null && "
                          "head -c 99999 /dev/urandom >$p/file || exit; done").finish()
            inviting = desktop.start("peerfs invite --all").expect(CODE.search)
            joining = laptop.start(f"peerfs join {CODE.search(inviting.text)[0]} {options}")
            inviting.answer("y", "y")
            joining.accept_defaults(autostart="").finish()
            assert f"has joined {len(places.split())} folder" in inviting.finish()
            assert inviting.answered + joining.answered <= 5
        machine.sh("ip", "link", "delete", "desktop")
        assert laptop.start("sha1sum */file").finish() == desktop.start("sha1sum */file").finish()
        assert os.listdir(disk + "/big") == ["books"]
        laptop.start("systemctl --user is-active peerfs").finish()


@pytest.mark.slow(3)
def existing_files_need_their_own_yes(make):
    a, b = make("alpha"), make("beta")
    create(a, docs="Documents", keys=".ssh", music="Music")
    put(b.dir, {"Documents/private": b"1", "Music/song": b"2"})
    create(b, keys="Mine")
    inviting, joining = start_pairing(a, b)
    assert "Documents with" in (question := joining.answer("").question()) and "Music" in question
    assert "Documents with" not in joining.change("are shared with").question()
    joining.answer("y").accept_defaults().finish()
    assert '"docs", "keys", "music" as admin?' in inviting.finish()
    assert folders_of(b) == {"docs": ("Documents-2", True), "keys": ("Mine", True),
                             "keys-2": ("keys-2", True), "music": ("Music", True)}
    eventually(lambda: read(a.path("Music", "song")) == b"2")
    assert os.listdir(b.path("Documents")) == ["private"]


@pytest.mark.slow(3)
def interrupted_and_changed(make):
    """Unused invitations are cancelled, others are not, and a later run leaves choices alone."""
    a, b = make("alpha"), make("beta")
    create(a, docs="Documents", music="Music")
    a.invite()
    inviting, joining = start_pairing(a, b)
    joining.expect("Go ahead").type("\x03").finish(-signal.SIGINT)
    text = inviting.finish()
    assert "declined or already had 2 more" in text and "cancelled" not in text
    inviting, joining = start_pairing(a, b)
    joining.expect("Go ahead")
    assert inviting.type("\x03").finish(7).count("cancelled the unused") == 2
    assert "revoked" in joining.accept_defaults().finish(9)
    assert a.json("invite", "--all", "--revoke")["revoked"] == 1
    inviting, joining = start_pairing(a, b)
    joining.change("Place", b.path("Other")).change("full copy").change('"music"')
    joining.accept_defaults().finish()
    assert "has joined 1 folder. It declined or already had 1 more" in inviting.finish()
    assert folders_of(b) == {"docs": ("Other", False)}
    b.run("join", a.run("invite", "music", "--print"), "--no-mount", "--name", "songs")
    os.unlink(b.home + "/data/mounts/songs")  # as if it had ended right after joining
    inviting, joining = start_pairing(a, b)
    joining.accept_defaults().finish()
    inviting.finish()
    assert folders_of(b) == {"docs": ("Other", False), "songs": ("Music", True)}


@pytest.mark.slow(4)
def sizes_are_added_up(make):
    a = make("alpha")
    create(a, one="one", two="two", zero="zero")
    for name in "one", "two", "zero":
        write(a.path(name, "large"), b"x" * (22 << 20))
        eventually(lambda name=name: not a.status(name)["files_unsealed"])
    home = os.path.dirname(a.home) + "/beta"
    with mounted(home, "-t", "tmpfs", "-o", "size=70m,mode=700", "tmpfs"):
        b = make("beta")
        b.dir = b.home + "/folders"
        inviting, joining = start_pairing(a, b)
        text = joining.plan()
        joining.answer("n", "n").finish(1)
        inviting.finish()
        assert re.findall(r"This computer (.*) \(22.0 MiB needed", text) == [
            "keeps a full copy", "keeps a full copy unless two other computers do",
            "stores files on demand, and is no full copy"], text
        assert "other folders need 44.0 MiB" in text
        b.stop()


@pytest.mark.slow(2)
def printed_invitations(make):
    a, b, nas = make("alpha"), make("beta"), make("nas")
    create(a, docs="docs", music="music")
    a.run("invite", "docs", "nothing", "--print", code=10)
    assert a.json("invite", "docs", "--revoke")["revoked"] == 0
    line = a.run("invite", "--all", "--print", "--uses", "2")
    b.run("join", *line[:-9].split(), code=9)
    for part in line[1:], line[:-9], *line.split():
        b.run("join", part, b.dir, code=9)
        b.run("join", "--file", "-", b.dir, typed=part, code=9)
        assert "several folders, and is incomplete" in b.error
    assert "/" not in a.json("invite", "--all", "--print")["invitation"]
    assert [f["exit"] for f in b.json("join", *line.split(), b.dir, "--keep")["folders"]] == [0, 0]
    assert folders_of(b) == {"docs": ("docs", True), "music": ("music", True)}
    write(nas.home + "/invitation", line.encode())
    with subprocess.Popen([nas.program, "serve", "--file", nas.home + "/invitation"],
                          env=nas.environ, stdout=subprocess.PIPE) as serving:
        try:
            assert any(b"serving until" in said for said in serving.stdout)
            assert folders_of(nas) == {"docs": ("", True), "music": ("", True)}
        finally:
            serving.terminate()
            serving.wait(PATIENCE)


@pytest.mark.slow(2)
def a_list_is_pasted_at_the_prompt(make):
    """It brings the sizes.  It may be anybody's, so the directories have the folders' names."""
    a, b = make("alpha"), make("beta")
    create(a, docs="My Documents", music="Music")
    eventually(lambda: not any(f["files_unsealed"] for f in a.json("status")["folders"]))
    line = a.run("invite", "--all", "--print", "--uses", "3").strip()
    os.makedirs(b.dir, exist_ok=True)
    joining = Terminal(b, "join", environ={"HOME": b.dir}).expect("Code: ")
    joining.type(line[:70] + "\n\n").expect("incomplete or damaged")
    middle = line.index(" ") + 30
    joining.type(f"> {line[:70]}\n> {line[70:middle]}\n> {line[middle:]}\n")
    assert "5 bytes needed" in joining.accept_defaults().finish()
    assert folders_of(b) == {"docs": ("docs", True), "music": ("music", True)}
    for device in make("script"), make("old", Released):
        device.run("join", *line.split(), device.dir)
        assert sorted(os.listdir(device.dir)) == ["docs", "music"]


@pytest.mark.slow(2)
def a_keeper_is_offered_its_data_disk(make):
    Image.need("ext4")
    if re.search(rb" /\S+ (ext4|xfs|btrfs|zfs|bcachefs|fuse.mergerfs) rw", read("/proc/mounts")):
        skip("this computer may have a data disk of its own")
    a = make("alpha")
    create(a, docs="Documents", music="Music")
    top = os.path.dirname(a.home)
    disk = Image(top, "ext4", 400 << 20)
    with mounted(top + "/nas", "-t", "tmpfs", "-o", "size=70m,mode=700", "tmpfs"):
        nas = make("nas")
        words = "join", a.run("invite", "--all", "--print"), "--no-mount"
        assert disk.dir not in Terminal(nas, *words).answer("n").finish(1)
        Terminal(nas, *words, "--keep").expect(f"stored in {disk.dir}/").accept_defaults().finish()
        assert nas.status("music")["store"] == disk.dir + "/.peerfs-music"
        nas.stop()
    disk.unmount()


def lists_take_a_folder(make):
    a, b = pair(make)
    a.run("create", "music", a.dir + "-music")
    write(a.path("f"), b"base")
    same(a, b)
    make_conflicts(a, b, ["f"])
    for command in "peers", "devices":
        assert [member["folder"] for member in a.json(command, "music")["peers"]] == ["music"]
    assert [len(a.json("conflicts", name)["conflicts"]) for name in (a.dir, "music")] == [1, 0]
    for command in "peers", "devices", "conflicts":
        a.run(command, "nothing", code=10)


@pytest.mark.slow(3)
def only_the_data_disk_is_left(make):
    a, nas, new = make("alpha"), make("nas"), make("new")
    create(a, docs="docs", music="music")
    page, disk = new.home + "/page", nas.dir + "-disk"
    write(page, a.run("recovery", "--print", "--all").encode())
    nas.run("join", a.run("invite", "--all", "--print"), nas.dir, "--keep", "--store", disk)
    for folder in "docs", "music":
        a.await_keeper(folder=folder)
    a.run("wait", "--copies", "1")
    nas.stop()
    new.run("export", disk, new.home + "/out", "--recovery-key", page, code=10)
    for name in "docs", "music":
        new.run("export", f"{disk}/{name}", f"{new.home}/{name}", "--recovery-key", page)
        assert read(f"{new.home}/{name}/file") == name.encode()
    said = new.run("join", a.run("invite", "--all", "--print"), new.dir, "--store", disk)
    assert "on demand" not in said + new.error
    assert folders_of(new) == {"docs": ("docs", True), "music": ("music", True)}


def one_recovery_page(make):
    a, nas, new, typist = (make(name) for name in ("alpha", "nas", "new", "typist"))
    create(a, docs="docs", lonely="lonely", music="music")
    write(a.path("music", "song"), song := random.randbytes(100_000))
    page = a.run("recovery", "--print", "--all")
    write(new.home + "/page", page.encode())
    Terminal(nas, "join", a.run("invite", "docs", "music", "--print"),
             nas.dir).accept_defaults().finish()
    restore = "recovery", "--restore", "--at"
    typist.run(*restore, f"127.0.0.1:{a.port}", code=2,
               typed=re.sub(r"\n 5 +\w+ +\w+", "\n", page))
    assert typist.error.count("found 66 words") == 3, typist.error
    typist.run(*restore, f"127.0.0.1:{a.port}", typist.dir, code=3,
               typed="My keys\n" + re.sub(r'(?<="lonely"\n 1) +\w+ +\w+', "", page))
    assert "key 2 (lonely, from line 22): found 66 words" in typist.error, typist.error
    assert set(folders_of(typist)) == {"docs", "music"}
    Terminal(typist, *restore, f"127.0.0.1:{a.port}",
             typist.dir).type(page + "\n").accept_defaults().finish()
    assert len(folders_of(typist)) == 3
    typist.stop()
    a.stop()
    text = Terminal(new, *restore, f"127.0.0.1:{nas.port}", new.dir, "--file",
                    new.home + "/page").accept_defaults().finish(3)
    assert "lonely (key 2) was not restored" in text, text
    nas.stop()
    assert folders_of(new) == {"docs": ("docs", True), "music": ("music", True)}
    assert read(new.path("music", "song")) == song and new.status()["role"] == "admin"
    a.start()
    new.run(*restore, f"127.0.0.1:{a.port}", new.dir, "--keep", typed=page)
    assert folders_of(new)["lonely"] == ("lonely", True)
