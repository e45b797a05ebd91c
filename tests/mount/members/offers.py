# SPDX-License-Identifier: MIT
"""Offers of folders, the user's own computers, and a NAS that keeps their folders by itself."""

import base64
import hashlib
import json
import os
import re
import socket
import struct
import subprocess
import threading

import pytest

from devices import PATIENCE, eventually, helper, mounted, read, write
from findings import apply_fix, examine, expect_problem
from logins import login_with_folder
from machine import User, tmpfs
from terminal import Terminal
from webpage import Server, hexed

USAGE, REFUSED, NO_SUCH = 2, 9, 10


def folders(device):
    return {f["name"]: f for f in device.json("status")["folders"]}


def received(device):
    return [offer for folder in folders(device).values() for offer in folder["offers"]]


def await_offer(device, folder):
    eventually(lambda: folder in [o["folder"] for o in received(device) if o["connected"]],
               what="the offer")
    return next(o for o in received(device) if o["folder"] == folder)


def sent(device, folder):
    return [offer["to"] for offer in folders(device)[folder]["offers_sent"]]


def own(device):
    return {c["name"]: c["role"] for c in device.json("own")["computers"]}


def invitation_of(device, offer):
    """Return the text of an offer, as anybody who has the device can get it."""
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(device.json("daemon", "status")["socket"])
        s.sendall(b'{"method": "offers"}\0')
        answer = b""
        while not answer.endswith(b"\0"):
            answer += s.recv(65536)
    offers = json.loads(answer[:-1])["parameters"]["received"]
    return next(o["invitation"] for o in offers if o["id"] == offer["id"])


def create(device, name, *options):
    directory = f"{device.dir}-{name}"
    device.run("create", name, directory, *options)
    return directory


@helper
def team(make, *names, role="writer"):
    """Return devices that share "docs", which the first one has created."""
    first, *others = [make(name) for name in names]
    first.create()
    for device in others:
        device.join(first.invite())
        if role != "writer":
            first.run("role", device.name, role, "docs")
            eventually(lambda d=device: d.status()["role"] == role, what="the role")
    for device in others:
        eventually(lambda d=device: d.status()["members"] == len(names), what="all members")
    return first, *others


def confirm_each_other(a, b):
    a.run("own", b.name, "yes")
    b.run("own", a.name, "yes")


def await_kept(nas, name):
    eventually(lambda: folders(nas).get(name, {}).get("keeps"), what=f"{name} on the NAS")


def an_offer_waits_for_its_device_and_admits_no_other(make):
    desktop, laptop, other = team(make, "desktop", "laptop", "other")
    write(create(desktop, "pics") + "/photo", b"x" * 5000)
    laptop.stop()
    eventually(lambda: desktop.connected() == 1, what="the laptop's absence")
    assert "waits until" in desktop.run("invite", "pics", "--to", "laptop")
    desktop.stop()
    desktop.run("daemon", "start")
    laptop.start()
    offer = await_offer(laptop, "pics")
    assert (offer["from"], offer["role"], offer["size"]) == ("desktop", "writer", 5000)
    assert not offer["own"] and "invitation" not in offer and not received(other)
    other.run("join", invitation_of(laptop, offer), "--no-mount", code=REFUSED)

    desktop.stop()
    laptop.stop()
    laptop.start()
    assert [(o["id"], o["connected"]) for o in received(laptop)] == [(offer["id"], False)]
    desktop.run("daemon", "start")
    await_offer(laptop, "pics")
    laptop.run("join", "--offer", "pics", laptop.dir + "-pics")
    eventually(lambda: read(laptop.dir + "-pics/photo") == b"x" * 5000, what="the photo")
    assert not received(laptop) and not sent(desktop, "pics")
    assert "already a writer" in desktop.run("invite", "pics", "--to", "laptop")


@pytest.mark.slow(12)
def an_offer_is_announced_and_can_be_declined(make):
    desktop, laptop = team(make, "desktop", "laptop")
    create(desktop, "pics")
    desktop.run("invite", "pics", "--to", "laptop")
    problem = expect_problem(laptop, "offer")
    assert problem["text"] == 'desktop invites you to the folder "pics"'
    assert "not one of your own" in problem["detail"]
    assert problem["fixes"][0]["command"] in laptop.run("status")
    desktop.stop()
    apply_fix(laptop, problem["fixes"][1])
    laptop.stop()
    laptop.start()
    assert not received(laptop)
    desktop.run("daemon", "start")
    eventually(lambda: not sent(desktop, "pics"), what="the sender to cancel it")
    assert not received(laptop)
    laptop.run("join", "--offer", "pics", code=NO_SUCH)

    desktop.run("invite", "pics", "--to", "laptop")
    desktop.run("invite", "pics", "--cancel", await_offer(laptop, "pics")["id"])
    eventually(lambda: not received(laptop), what="the end of the cancelled offer")


@pytest.mark.slow(3)
def the_page_accepts_and_declines(make):
    desktop, laptop = team(make, "desktop", "laptop")
    laptop.environ["HOME"] = laptop.home
    create(desktop, "pics")

    def press(server, label):
        desktop.run("invite", "pics", "--to", "laptop")
        await_offer(laptop, "pics")

        def buttons():
            return [one for one in server.call("overview")["buttons"] if one["label"] == label]

        eventually(buttons, what=label)
        job = server.call("fix", id=buttons()[0]["id"])
        while "exit" not in (state := server.call("job", **job)):
            if "question" in state:
                server.call("job", **job, question=state["question"]["number"], answer=hexed("yes"))
            eventually(lambda: {"question", "exit"} & set(server.call("job", **job)))
        assert state["exit"] == 0, state
        eventually(lambda: not received(laptop) + sent(desktop, "pics"), what="the offer's end")

    with Server(laptop, cwd=laptop.home) as server:
        press(server, "Decline")
        assert "pics" not in folders(laptop)
        eventually(lambda: "Accept" not in str(server.call("overview")["buttons"]))
        press(server, "Accept")
    assert folders(laptop)["pics"]["mount"] == laptop.home + "/pics"  # The sender is not its own.


def a_revocation_ends_offers_in_both_directions(make):
    """The laptop stays a member of "work", so its sessions go on."""
    desktop, laptop = team(make, "desktop", "laptop", role="admin")
    create(desktop, "work")
    laptop.run("join", desktop.run("invite", "work", "--print").strip(), "--no-mount")
    desktop.run("own", "laptop", "yes")
    create(desktop, "pics")
    create(laptop, "bait")
    desktop.run("invite", "pics", "--to", "laptop")
    laptop.run("invite", "bait", "--to", "desktop")
    stolen = invitation_of(laptop, await_offer(laptop, "pics"))
    await_offer(desktop, "bait")

    assert "Anybody who has" not in desktop.run("revoke", "laptop", "docs")
    assert not received(desktop) and not own(desktop)
    laptop.run("join", stolen, "--no-mount", code=None)
    assert laptop.code and folders(desktop)["pics"]["members"] == 1
    eventually(lambda: not sent(desktop, "pics"), what="the cancellation")
    desktop.run("invite", "pics", "--to", "laptop", code=REFUSED)

    desktop.run("own", "laptop", "yes")
    laptop.run("join", stolen, "--no-mount", code=REFUSED)
    desktop.run("invite", "pics", "--to", "laptop")
    await_offer(laptop, "pics")


def problem_of(device, folder, key):
    return next((p for p in folders(device)[folder]["problems"] if p["id"] == key), None)


def await_warning(device, folder):
    eventually(lambda: problem_of(device, folder, "revoked_elsewhere"), what="the warning")
    return problem_of(device, folder, "revoked_elsewhere")


@helper
def share(admin, folder, device, role, *options):
    admin.run("invite", folder, "--to", device.name, "--role", role)
    await_offer(device, folder)
    device.run("join", "--offer", folder, f"{device.dir}-{folder}", *options)


@helper
def laptop_with_diary(make, nas_role):
    """Return three devices of "docs".  The laptop and the NAS also keep the laptop's "diary"."""
    desktop, laptop, nas = team(make, "desktop", "laptop", "nas")
    write(create(laptop, "diary", "--keep") + "/entry", b"x" * 5000)
    share(laptop, "diary", nas, nas_role, "--keep")
    eventually(lambda: folders(nas)["diary"]["copies_verdict"] == "safe", what="two copies")
    return desktop, laptop, nas


@pytest.mark.slow(4)
@pytest.mark.parametrize("nas_role", ["admin", "writer"])
@pytest.mark.parametrize("on_desktop", ["joined", "offered", "unknown"])
def a_revocation_misses_no_folder_silently(make, on_desktop, nas_role):
    desktop, laptop, nas = laptop_with_diary(make, nas_role)
    nas.run("own", "desktop", "yes")  # Otherwise the NAS warns, but counts the laptop's copy.
    if on_desktop == "joined":
        share(laptop, "diary", desktop, "admin")
        eventually(lambda: folders(nas)["diary"]["members"] == 3, what="the desktop")
        eventually(lambda: folders(desktop)["diary"]["connected"] == 2, what="the NAS")
    if on_desktop == "offered":
        (nas if nas_role == "admin" else laptop).run("invite", "diary", "--to", "desktop")
        await_offer(desktop, "diary")
    laptop.stop()
    desktop.run("revoke", "laptop", "--yes")
    assert ('"diary"' in desktop.error) == (on_desktop == "offered")
    if on_desktop == "offered":
        assert {"admin": "On nas, run: peerfs revoke id/",
                "writer": 'laptop is still an admin of "diary"'}[nas_role] in desktop.error

    if on_desktop != "joined":
        fixes = await_warning(nas, "diary")["fixes"]
        diary = folders(nas)["diary"]
        assert diary["verdict_text"] == "needs attention, and not safe"
        assert not diary["safety"]["safe"] and not problem_of(nas, "diary", "single_admin")
        assert examine(nas)["revoked_elsewhere"]["severity"] == "warning"
        for fix in fixes[:-1]:  # The last one dismisses the warning.
            apply_fix(nas, fix)
    eventually(lambda: "laptop" not in [m["name"] for m in folders(nas)["diary"]["other_members"]],
               what="a diary without the laptop")
    assert not problem_of(nas, "diary", "revoked_elsewhere")
    assert read(nas.dir + "-diary/entry") == b"x" * 5000 and mounted(nas.dir + "-diary")


@pytest.mark.slow(4)
def a_writer_is_warned_about_the_only_admin(make):
    """The NAS has called no computer its own, and no admin of "diary" is left to be warned."""
    desktop, laptop, nas = laptop_with_diary(make, "writer")
    laptop.stop()
    desktop.run("revoke", "laptop", "--yes")
    for fix in await_warning(nas, "diary")["fixes"][:-1]:  # The last one dismisses the warning.
        apply_fix(nas, fix)
    eventually(lambda: not folders(nas)["diary"]["other_members"], what="the laptop's removal")
    assert not problem_of(nas, "diary", "revoked_elsewhere")
    assert read(nas.dir + "-diary/entry") == b"x" * 5000


@pytest.mark.slow(15)
def a_writer_is_warned_everywhere_and_can_use_the_recovery_key(make):
    desktop, laptop, nas = laptop_with_diary(make, "writer")
    write(nas.home + "/key", laptop.run("recovery", "--print", "diary").encode())
    eventually(lambda: folders(nas)["diary"]["recovery_key"], what="the key")
    laptop.stop()
    desktop.run("revoke", "laptop", "--yes")
    restore, revoke, _ = expect_problem(nas, "revoked_elsewhere")["fixes"]
    apply_fix(nas, restore, **{"--restore": f"--restore --file {nas.home}/key"})
    apply_fix(nas, revoke)
    assert not folders(nas)["diary"]["other_members"]


@pytest.mark.slow(4)
def a_writer_is_sent_to_an_admin_or_dismisses_the_warning(make):
    desktop, laptop, nas = team(make, "desktop", "laptop", "nas")
    boss = make("boss")
    create(boss, "work")
    for device in laptop, nas:
        device.run("join", boss.run("invite", "work", "--print").strip(), "--no-mount")
    eventually(lambda: folders(nas)["work"]["members"] == 3, what="all members")
    boss.run("revoke", "laptop", "--yes")
    eventually(lambda: folders(nas)["work"]["members"] == 2, what="the revocation")
    assert not problem_of(nas, "docs", "revoked_elsewhere")  # A stranger has no say in "docs".
    nas.run("own", "boss", "yes")
    revoke, dismiss = await_warning(nas, "docs")["fixes"]
    assert revoke["text"] == "To remove it, run on desktop"
    apply_fix(nas, dismiss)
    nas.stop()
    nas.start()
    assert not problem_of(nas, "docs", "revoked_elsewhere") and list(own(nas)) == ["boss"]


@pytest.mark.slow(3)
def later_folders_lack_a_recovery_key_until_they_get_one(make):
    desktop, laptop = team(make, "desktop", "laptop", role="admin")
    create(desktop, "music")
    create(desktop, "pics")
    share(desktop, "pics", laptop, "admin")
    assert "recovery keys" not in desktop.run("status")
    desktop.run("recovery", "--print", "docs")
    for text in desktop.run("status"), desktop.run("doctor", code=None):
        assert text.count("not covered by your recovery keys") == text.count("only admin") == 1
        assert "peerfs recovery --print pics" in text and "peerfs recovery --print --paper" in text
    assert problem_of(desktop, "pics", "no_recovery_key")
    assert problem_of(desktop, "music", "single_admin")
    fix, = expect_problem(laptop, "no_recovery_key", notifications=False)["fixes"]
    apply_fix(laptop, fix)
    eventually(lambda: not problem_of(desktop, "pics", "no_recovery_key"), what="the key")


@pytest.mark.slow(2)
def a_later_admin_is_told_where_to_make_the_owner_key(make):
    """An ordinary key would end the note about the missing key, but a thief could revoke it."""
    desktop, laptop = team(make, "desktop", "laptop", role="admin")
    printing = Terminal(laptop, "recovery", "--print", "docs")
    assert "ordinary key" in (printing.question() or ""), printing.text
    assert "Run the command on desktop" in printing.answer("n").finish(1)
    assert not laptop.status()["recovery_key"]
    assert "# Recovery key" in Terminal(laptop, "recovery", "--print", "docs").answer("").finish()
    assert laptop.status()["recovery_key"] and "owner_key" not in laptop.status()


def both_sides_of_an_offer_are_worded_plainly(make):
    desktop, laptop = team(make, "desktop", "laptop")
    assert "{" not in Terminal(desktop, "own", "laptop", "yes").finish()
    assert desktop.json("own", "laptop", "yes")["role"] == "writer"
    write(create(desktop, "pics") + "/photo", b"x")
    create(laptop, "music")
    desktop.run("invite", "pics", "--to", "laptop")
    await_offer(laptop, "pics")
    text = desktop.run("status", "pics")
    assert "pics: invitation not accepted yet" in text and "peerfs invite" not in text
    assert ("The invitation waits for laptop. To accept it, run there: peerfs join --offer pics"
            in text)
    assert "note:    desktop invites you to the folder" in laptop.run("status")
    desktop.run("wait", "pics", "--copies", "1", code=4)
    assert 'no computer has accepted the invitation to "pics" yet' in desktop.error


def own_computers_know_each_other_through_a_confirmed_one(make):
    desktop, laptop, nas, colleague = team(make, "desktop", "laptop", "nas", "colleague",
                                           role="admin")
    colleague.run("label", "colleague", "alice")
    colleague.run("label", "laptop", "alice")
    for name in ("laptop", "nas"):
        colleague.run("own", name, "yes")
    confirm_each_other(desktop, laptop)
    confirm_each_other(desktop, nas)
    eventually(lambda: own(laptop) == {"desktop": "admin", "nas": "admin"}, what="the NAS")
    eventually(lambda: own(nas) == {"desktop": "admin", "laptop": "admin"}, what="the laptop")

    create(laptop, "pics")
    offered = laptop.json("invite", "pics", "--to", "nas,colleague")["offered"]
    assert [o["role"] for o in offered] == ["admin", "writer"]
    nas.run("own", "laptop", "no")
    assert own(nas) == {"desktop": "admin"}
    laptop.run("role", "desktop", "reader", "docs")
    assert own(laptop) == {"desktop": "reader"}


@pytest.mark.slow(3)
@pytest.mark.parametrize("removal", ["revoke desktop", "role desktop writer"])
def losing_the_confirming_computer_names_the_others(make, removal):
    """The advised commands let the laptop and the NAS share new folders again."""
    desktop, laptop, nas, tablet = team(make, "desktop", "laptop", "nas", "tablet", role="admin")
    for device in laptop, nas, tablet:
        confirm_each_other(desktop, device)
    laptop.run("own", "tablet", "yes")
    eventually(lambda: "nas" in own(laptop) and "laptop" in own(nas), what="the introduction")
    desktop.stop()
    text = laptop.run(*removal.split())
    assert re.findall(r"(\w+) is no longer known as your own", text) == ["nas"]
    eventually(lambda: "laptop" not in own(nas), what="the removal on the NAS")
    for device, command in zip((laptop, nas), re.findall(r"peerfs (own \S+ yes)", text)):
        device.run(*command.split())
    assert own(laptop)["nas"] == "admin" and own(nas)["laptop"] == "admin"


@pytest.mark.slow(4)
def a_nas_keeps_only_the_folders_of_its_owner(make):
    desktop, nas, colleague = team(make, "desktop", "nas", "colleague", role="admin")
    confirm_each_other(desktop, nas)
    shares = nas.dir + "-shares"
    os.makedirs(shares + "/pics")
    write(shares + "/pics/private", b"on the NAS")
    nas.run("config", "set", "device.keep_offers", shares)
    create(colleague, "films")
    colleague.run("own", "nas", "yes")
    colleague.run("invite", "films", "--to", "nas")
    await_offer(nas, "films")

    pics = create(desktop, "pics", "--keep")
    write(pics + "/photo", b"x" * 5000)
    assert not sent(desktop, "pics")  # A script offers nothing by itself.
    desktop.run("invite", "pics", "--to", "nas")
    await_kept(nas, "pics")
    eventually(lambda: folders(desktop)["pics"]["safety"]["safe"], what="a safe folder")
    merge, _ = expect_problem(nas, "not_mounted", notifications=False)["fixes"]
    assert merge["command"] == f"peerfs mount pics {shares}/pics --adopt"
    assert folders(nas)["pics"]["role"] == "admin"

    nas.stop()
    create(desktop, "music")
    desktop.run("invite", "music", "--to", "nas")
    nas.run("daemon", "start")
    await_kept(nas, "music")
    nas.run("mount", "--all")
    assert os.listdir(pics) == ["photo"] and os.listdir(shares + "/pics") == ["private"]
    apply_fix(nas, merge)
    eventually(lambda: read(pics + "/private") == b"on the NAS")
    assert read(shares + "/pics/photo") == b"x" * 5000 and folders(nas)["pics"]["keeps"]
    assert "unfinished_setup" not in folders(nas)["pics"]
    assert [o["folder"] for o in received(nas)] == ["films"]


@pytest.mark.slow(4)
def a_nas_uses_the_chosen_disk_if_the_folder_fits(make):
    desktop, nas = team(make, "desktop", "nas", role="admin")
    confirm_each_other(desktop, nas)
    disk = nas.dir + "-disk"
    os.mkdir(disk)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=96m", "tmpfs", disk])
    nas.run("config", "set", "device.keep_offers", disk)
    with open(create(desktop, "films") + "/film", "wb") as f:
        f.write(b"film" * (25 << 20))
    write(create(desktop, "pics") + "/photo", b"x" * 5000)
    eventually(lambda: not folders(desktop)["films"]["files_unsealed"], what="the film")
    desktop.run("invite", "films", "pics", "--to", "nas")
    # The daemon restarts for the new disk, so a command could fail until the folder is mounted.
    eventually(lambda: read(disk + "/pics/photo") == b"x" * 5000, what="the mount")
    await_kept(nas, "pics")
    assert folders(nas)["pics"]["store"] == disk + "/.peerfs-pics" and mounted(nas.dir)
    eventually(lambda: "it needs 100 MiB" in received(nas)[0].get("obstacle", ""), what="why")
    assert sorted(os.listdir(disk)) == [".peerfs-pics", "pics"]
    assert "not kept automatically" in nas.run("status")


@pytest.mark.slow(6)
@pytest.mark.machine(systemd=True)
def a_nas_under_systemd_restarts_its_daemon_for_the_disk(make):
    nas, desktop = login_with_folder(make), make("desktop", User)
    desktop.run("config", "set", "device.name", "desktop")
    nas.run("config", "set", "device.name", "nas")
    desktop.run("join", nas.invite(), "--no-mount")
    desktop.run("own", "nas", "yes")
    nas.run("own", "desktop", "yes")
    disk = nas.home + "/disk"
    os.mkdir(disk)
    tmpfs(disk)
    os.chown(disk, nas.uid, nas.uid)
    nas.run("config", "set", "device.keep_offers", disk)
    nas.run("autostart", "on")
    nas.log_out()
    nas.log_in()
    eventually(nas.in_unit, what="the unit")
    desktop.shell("peerfs create pics pics && echo text >pics/f && peerfs invite pics --to nas")
    eventually(lambda: mounted(disk + "/pics"), what="the mount")
    eventually(nas.in_unit, what="the unit")  # It is "activating" until its hook has ended.
    assert nas.status("pics")["store"] == disk + "/.peerfs-pics"
    eventually(lambda: nas.shell("cat disk/pics/f || :") == "text", what="the file")
    assert nas.status("pics")["keeps"] and nas.shell("cat docs/f") == "text"


@pytest.mark.slow(4)
def two_computers_offer_one_folder_and_one_name_to_serve(make):
    desktop, laptop = team(make, "desktop", "laptop", role="admin")
    nas = make("nas")
    confirm_each_other(desktop, laptop)
    write(nas.home + "/invitation", desktop.invite().encode())
    serve = nas.command(nas.program, "serve", "--keep-offers", "--file", nas.home + "/invitation",
                        nas.dir)

    def serve_until(condition):
        with subprocess.Popen(serve, env=nas.environ) as process:
            try:
                eventually(lambda: nas.run("daemon", "status", code=None) and not nas.code)
                eventually(condition)
            finally:
                process.terminate()

    serve_until(lambda: own(nas))
    desktop.run("own", "nas", "yes")
    create(desktop, "music")
    desktop.run("invite", "music", "--to", "laptop")
    await_offer(laptop, "music")
    laptop.run("join", "--offer", "music", "--no-mount")
    for device in (desktop, laptop):
        write(create(device, "pics") + "/" + device.name, b"")
        device.run("invite", "music", "pics", "--to", "nas")
    serve_until(lambda: [f["keeps"] and bool(f["mount"]) for f in folders(nas).values()]
                == [True] * 4 and not sent(desktop, "music") + sent(laptop, "music"))
    assert sorted(os.listdir(nas.dir)) == ["docs", "music", "pics", "pics-2"]


def hostile_invitation(name):
    body = (b"\1" + os.urandom(64) + struct.pack("<QB", 1 << 50, 4) + os.urandom(32)
            + struct.pack("<H", 11) + b"127.0.0.1:1" + bytes([len(name)]) + name.encode())
    checked = body + hashlib.blake2b(body, digest_size=32).digest()[:4]
    return "peerfs1:" + base64.urlsafe_b64encode(checked).decode().rstrip("=")


def a_name_cannot_leave_the_directory(make):
    """No daemon of ours can create such folders, so a mock takes the NAS's socket."""
    nas = make("nas")
    os.mkdir(nas.dir)
    nas.run("config", "set", "device.keep_offers", nas.dir)
    names, obstacles, methods = ["..", ".", ".ssh", "a b", "$(id)"], [], set()
    offers = [{"id": name, "folder": name, "own": True, "connected": True, "size": 1,
               "invitation": hostile_invitation(name)} for name in names]
    reply = json.dumps({"parameters": {"received": offers}}).encode() + b"\0"

    def answer(listener):
        while len(obstacles) < len(names):
            with listener.accept()[0] as client:
                request = json.loads(client.recv(65536)[:-1] or "{}")
                methods.add(request.get("method"))
                if request.get("method") == "offer_obstacle":
                    obstacles.append(request["parameters"]["text"])
                if request:
                    client.sendall(reply)
        listener.close()

    path = json.loads(nas.run("daemon", "status", "--json", code=None))["socket"]
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(path)
        listener.listen()
        listener.settimeout(PATIENCE)
        threading.Thread(target=answer, args=[listener], daemon=True).start()
        nas.run("daemon", "hook", "offers")
    assert obstacles == ["its name is not valid on this computer"] * len(names)
    assert "join" not in methods and not os.listdir(nas.dir)


def a_full_disk_delays_only_the_saving(make):
    desktop, laptop = make("desktop"), make("laptop")
    data = laptop.home + "/data"
    key = {name: read(f"{data}/{name}") for name in os.listdir(data)}
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=1m,mode=700", "tmpfs", data])
    for name, contents in key.items():
        write(f"{data}/{name}", contents)
        os.chmod(f"{data}/{name}", 0o600)
    desktop.create()
    laptop.run("join", desktop.invite(), laptop.dir, "--store", laptop.home + "/store")
    subprocess.call(["dd", "if=/dev/zero", f"of={data}/filler", "bs=4k"], stderr=subprocess.DEVNULL)
    create(desktop, "pics")
    desktop.run("invite", "pics", "--to", "laptop")
    await_offer(laptop, "pics")
    laptop.run("own", "desktop", "yes", code=None)
    assert laptop.code and "cannot save" in laptop.error
    os.unlink(data + "/filler")
    desktop.stop()
    laptop.stop()
    laptop.start()
    assert [(o["folder"], o["own"]) for o in received(laptop)] == [("pics", True)]


def a_helper_stays_a_helper(make):
    desktop, vps = make("desktop"), make("vps")
    desktop.create()
    vps.run("join", desktop.invite("--role", "helper"))
    create(desktop, "pics")
    desktop.run("invite", "pics", "--to", "vps")
    await_offer(vps, "pics")
    vps.run("join", "--offer", "pics")
    assert folders(vps)["pics"]["role"] == "helper"


def mistakes_are_refused(make):
    desktop, laptop = team(make, "desktop", "laptop")
    create(desktop, "pics")
    desktop.run("invite", "pics", "--to", "nobody", code=NO_SUCH)
    desktop.run("invite", "pics", "--to", "desktop", code=NO_SUCH)
    desktop.run("invite", "pics", "--to", "laptop", "--print", code=USAGE)
    desktop.run("invite", "pics", "--to", "laptop", "--role", "boss", code=USAGE)
    desktop.run("own", "laptop", code=USAGE)
    laptop.run("join", "--decline", "pics", code=NO_SUCH)
    assert not sent(desktop, "pics")
    desktop.stop()
    write(desktop.home + "/data/offers.json", b'{"own": ')
    desktop.start()
    assert not own(desktop) and "offers.json" in desktop.log_text()


def offer_and_leave(sender, nas, *devices):
    """Offer "pics", of which the NAS is an admin, and stop the sender."""
    write(create(sender, "pics") + "/photo", b"photo")
    nas.run("join", sender.run("invite", "pics", "--print").strip(), nas.dir + "-pics")
    sender.run("role", "nas", "admin", "pics")
    eventually(lambda: all(p["addresses"] for p in sender.json("peers")["peers"]),
               what="the addresses")
    for device in devices:
        sender.run("invite", "pics", "--to", device.name)
        await_offer(device, "pics")
    eventually(lambda: len(nas.json("invite", "pics", "--list")["folders"][0]["invitations"])
               == len(devices), what="the offers on the NAS")
    eventually(lambda: read(nas.dir + "-pics/photo") == b"photo", what="the photo")
    sender.stop()


def members_of(device, folder):
    return {p["name"] for p in device.json("devices")["peers"] if p["folder"] == folder}


@pytest.mark.slow(3)
def another_admin_honours_an_offer_with_the_senders_checks(make):
    sender, nas, bob, rae = team(make, "sender", "nas", "bob", "rae")
    sender.run("role", "nas", "admin", "docs")
    eventually(lambda: nas.status()["role"] == "admin", what="the role")
    stranger = make("stranger")
    create(sender, "other")
    stranger.run("join", sender.run("invite", "other", "--print").strip(), "--no-mount")
    offer_and_leave(sender, nas, bob, rae, stranger)
    rae.run("pause", "docs")
    eventually(lambda: not rae.connected(), what="the pause")
    nas.run("revoke", "rae", "docs")

    rae.run("join", "--offer", "pics", "--no-mount", code=REFUSED)
    assert "revoked" in rae.error
    stranger.run("join", "--offer", "pics", "--no-mount", code=None)
    assert "shares no other folder" in stranger.error and received(stranger)
    eventually(lambda: not received(bob)[0]["connected"], what="the sender's absence")
    assert "peerfs join --offer" in bob.run("status", code=None)
    bob.run("join", "--offer", "pics", bob.dir + "-pics")
    eventually(lambda: read(bob.dir + "-pics/photo") == b"photo", what="the photo")
    assert members_of(nas, "pics") == {"sender", "nas", "bob"}


@pytest.mark.slow(2)
def a_keeper_is_advised_as_the_second_admin(make):
    boss, nas, bob, _ = team(make, "boss", "nas", "bob", "eve")
    bob.run("keep", "docs", "all")
    boss.run("label", "bob", "robert")
    nas.run("keep", "docs", "all")
    eventually(lambda: boss.status()["keepers"] == 2, what="the keepers")
    advice = ["peerfs role nas admin docs"]

    def commands(key):
        return [fix["command"] for fix in problem_of(boss, "docs", key)["fixes"]]

    eventually(lambda: commands("single_admin")[1:] == advice, what="the advice")
    boss.run("recovery", "--print", "docs")
    assert commands("one_admin_computer") == advice
    boss.run("role", "eve", "admin")
    assert commands("one_admin_computer") == advice
    boss.run("role", "nas", "admin")
    assert not problem_of(boss, "docs", "one_admin_computer")
