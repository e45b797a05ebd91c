# SPDX-License-Identifier: MIT
"""desktop - the Nautilus extension, notifications at login, and requests before a suspend"""

import contextlib
import errno
import hashlib
import os
import pathlib
import shutil
import struct
import subprocess
import tempfile
from unittest import mock

import pytest

import hangs
from devices import PATIENCE, PEERFS, eventually, pair, read, skip, write
from extension import load_extension
from logins import login_with_folder
from machine import tmpfs
from small_disks import MIB, fill, small_store

DATA = pathlib.Path(__file__).resolve().parents[3] / "data/desktop"


def no_read_waits_before_a_suspend(make):
    """Waiting and new reads of absent bytes fail while the sleep unit's directory exists."""
    tmpfs("/run")
    unit = (DATA / "peerfs-sleep.service").read_text()
    flag = "/run/" + unit.split("RuntimeDirectory=")[1].split()[0]
    a, b = pair(make, read_timeout=hangs.HOUR)
    paths = hangs.far(a, b, 3)
    with hangs.stopped(a), hangs.readers("buffered", paths[0]) as buffered, \
            hangs.readers("direct", paths[1]) as direct:
        eventually(lambda: hangs.waiting(b) >= 2, what="the waiting reads")
        os.mkdir(flag)
        assert hangs.errors(buffered) + hangs.errors(direct) == [errno.EHOSTUNREACH] * 2
        with hangs.readers("buffered", paths[2], b.path("near")) as later:
            assert sorted(hangs.errors(later)) == [0, errno.EHOSTUNREACH]
        assert hangs.waiting(b) == 0
        os.rmdir(flag)
    assert [read(p) for p in paths] == [read(a.path(f"far{k}")) for k in range(3)]


def no_open_waits_before_a_suspend(make):
    """At one file a minute, the program would take four minutes."""
    tmpfs("/run")
    a, b = pair(make, mass_read="1")
    with hangs.program("cat", *hangs.far(a, b, 6)[::-1]) as greedy:
        eventually(lambda: b.status()["opens_waiting"] == 1, what="an open that waits")
        os.mkdir("/run/peerfs-sleep")
        greedy.communicate(timeout=30)
    assert b.status()["opens_waiting"] == 0


@pytest.mark.slow(3)
def no_write_waits_before_a_suspend(make):
    """The upload that would make room takes minutes."""
    tmpfs("/run")
    laptop, nas = make("laptop"), make("nas")
    with small_store(laptop, "48m") as disk:
        laptop.create()
        nas.join(laptop.invite())
        nas.run("keep", "docs", "all")
        laptop.await_keeper()
        laptop.run("limit", "--lan-up", "64K")
        write(laptop.path("video"), os.urandom(12 * MIB))
        laptop.run("wait", "--pushed")
        fill(disk, 2 * MIB)
        command = ["fallocate", "-l", "12M", laptop.path("new")]
        with subprocess.Popen(command, stderr=subprocess.PIPE) as writer:
            eventually(lambda: b" 0xc00000 " in read(f"/proc/{writer.pid}/syscall"),
                       what="the call of fallocate")
            assert laptop.status()["files"] == 2 and writer.poll() is None
            os.mkdir("/run/peerfs-sleep")
            assert b"No space" in writer.communicate(timeout=30)[1]
        assert b"No space" in subprocess.run(command, capture_output=True, timeout=30).stderr


@pytest.mark.slow(5)
@pytest.mark.machine(systemd=True)
def autostart_starts_notifications(make):
    """In a desktop session they start at once and at each login, until autostart is off."""
    write("/usr/local/bin/notify-send", b"#!/bin/sh\n")
    os.chmod("/usr/local/bin/notify-send", 0o755)
    user = login_with_folder(make)

    def is_running():
        pid = user.shell("systemctl --user show --value -p MainPID peerfs-notify")
        return pid != "0" and read(f"/proc/{pid}/cmdline").endswith(b"events\0--notify\0")

    user.environ.update(XDG_CURRENT_DESKTOP="", WAYLAND_DISPLAY="", DISPLAY="")
    assert not user.json("autostart", "on")["notifications"] and not is_running()
    user.environ["XDG_CURRENT_DESKTOP"] = "GNOME"
    for _ in range(2):
        assert user.json("autostart", "on")["notifications"]
    eventually(is_running, what="the notifications")
    user.log_out()
    user.log_in()
    eventually(lambda: user.in_unit() and is_running(), what="the notifications after a login")
    user.run("autostart", "off")
    assert not is_running() and not user.shell("find . -name 'peerfs-notify*'")


def attribute(path, key):
    try:
        return os.getxattr(path, "user.peerfs." + key).decode()
    except OSError:
        return ""


@pytest.mark.no_mount
def directories_are_not_polled(make):
    """One query runs at a time, only after a change, and a tick does not outlast its answer."""
    module = load_extension()
    extension, timer = module["PeerfsExtension"](), module["GLib"].timeout_add
    location = mock.Mock()
    location.query_info_finish().get_attribute_string = {
        "xattr::peerfs.sync": "safe", "xattr::peerfs.pin": "auto"}.get
    queries = location.query_info_async
    shown, closed = (mock.Mock(get_location=lambda: location, get_uri_scheme=lambda: "file",
                               is_gone=lambda: False) for _ in range(2))

    def answer():
        queries.call_args.args[-1](location, None)

    def emblems():
        shown.add_emblem.reset_mock()
        extension.update_file_info(shown)
        return [call.args[0] for call in shown.add_emblem.call_args_list]

    extension.changes.is_connected = True
    extension.update_file_info(shown)
    extension.update_file_info(closed)
    assert queries.call_count == 1 and "state" not in queries.call_args.args[0]
    answer()
    answer()
    assert emblems() == ["object-select-symbolic"] and queries.call_count == 2 and not timer.called
    extension.changes.count += 1
    extension.changed()
    _, on_timeout, argument = timer.call_args.args
    on_timeout(argument)
    assert emblems() == [] and shown.invalidate_extension_info.call_count == 2
    answer()
    assert emblems() == ["object-select-symbolic"] and queries.call_count == 3
    assert emblems() == []  # Nautilus asks by itself only after a modification.


@pytest.mark.no_mount
def a_deferred_eviction_is_shown(make):
    module = load_extension()
    gtk, spawn = module["Gtk"], module["Gio"].Subprocess.new
    module["Gio"].SubprocessFlags = mock.MagicMock()
    file = mock.Mock(**{"get_location.return_value.get_path.return_value": "/f"})
    module["PeerfsExtension"]().activate(None, ["evict"], [file])
    process = mock.Mock(**{"communicate_utf8_finish.return_value": (True, "", "nas is away"),
                           "get_successful.return_value": False})
    spawn.return_value.communicate_utf8_async.call_args.args[2](process, None)
    assert gtk.MessageDialog.call_args.kwargs["text"] == "nas is away"
    assert [" ".join(call.args[0]) for call in spawn.call_args_list] == ["peerfs evict -- /f"]


def emblems_and_menu_follow_the_file(make):
    """The commands of each menu entry lead to the emblems that it promises."""
    extension = load_extension()

    def status(path):
        return {key: attribute(path, key) for key in extension["KEYS"]}

    def expect(path, *names):
        eventually(lambda: extension["emblems"](status(path)) == [n + "-symbolic" for n in names],
                   what=f"the emblems {names}")

    def choose(label):
        for command in extension["menu"]([status(path)], False)[label]:
            b.run(command, "--", path)

    a, b = pair(make)
    a.run("keep", a.dir, "all")
    path, = hangs.far(a, b, 1, 300_000)
    assert not extension["menu"]([status(path), status(b.log)], False)
    expect(b.log)
    expect(path, "weather-overcast")
    choose("Always Keep Here")
    expect(path, "object-select", "view-pin")
    eventually(lambda: "alpha" in attribute(path, "holders"), what="the keeper's promise")
    choose("Free Space")
    expect(path, "weather-overcast")
    choose("Claim for Editing")
    expect(a.path("far0"), "mail-send-receive", "changes-prevent")  # the only keeper
    choose("Release Claim")
    expect(a.path("far0"), "mail-send-receive")


def picture(tint):
    pixels = bytes(c for y in range(300) for x in range(400) for c in (y * 5 // 6, x // 2, tint))
    header = struct.pack("<2sI4xIIiiHH24x", b"BM", 54 + len(pixels), 54, 40, 400, 300, 1, 24)
    return header + pixels


@contextlib.contextmanager
def nautilus(device, path):
    """Show a directory on a private display and session bus. Yield their environment."""
    if not all(map(shutil.which, ("nautilus", "Xvfb", "xdotool", "gdk-pixbuf-thumbnailer"))):
        skip("needs Nautilus, python3-nautilus, Xvfb and xdotool")
    tmpfs("/run")
    home = tempfile.mkdtemp(dir="/run")
    extensions = home + "/.local/share/nautilus-python/extensions"
    os.makedirs(extensions)
    shutil.copy(DATA / "peerfs_nautilus.py", extensions)
    write(home + "/bus.conf", f"""<busconfig><listen>unix:path={home}/bus</listen>
        <policy context="default"><allow own="*"/><allow send_type="*"/><allow receive_type="*"/>
        </policy></busconfig>""".encode())
    with hangs.program("Xvfb", "-displayfd", "1", "-nolisten", "unix", "-fbdir", home,
                       "-screen", "0", "900x700x24") as display, \
            hangs.program("dbus-daemon", f"--config-file={home}/bus.conf",
                          "--print-address") as bus:
        env = {"HOME": home, "XDG_RUNTIME_DIR": home, "PEERFS_HOME": device.home,
               "PATH": os.path.dirname(PEERFS) + ":/usr/bin", "LANG": "C.UTF-8",
               "GSK_RENDERER": "cairo", "GSETTINGS_BACKEND": "memory", "GTK_A11Y": "none",
               "DISPLAY": ":" + display.stdout.readline().decode().strip(),
               "DBUS_SESSION_BUS_ADDRESS": bus.stdout.readline().decode().strip()}
        with hangs.program("env", "-i", *map("=".join, env.items()), "nautilus", path):
            yield env


def xdotool(env, words):
    return subprocess.run(["xdotool", *words.split()], env=env, timeout=PATIENCE,
                          stdout=subprocess.PIPE).stdout


@pytest.mark.full
def a_downloaded_photo_gets_its_thumbnail(make):
    """Showing a directory downloads nothing. A thumbnail follows a download without a reload.

    The menu then claims the photo.
    """
    a, b = pair(make)
    paths = [b.path(name) for name in ("one.bmp", "two.bmp")]
    for tint, path in enumerate(paths):
        write(a.path(os.path.basename(path)), picture(tint * 200))
    eventually(lambda: all(attribute(p, "state") == "remote" for p in paths), what="the photos")
    with nautilus(b, b.dir) as env:
        def cached(where, path):
            name = hashlib.md5(pathlib.Path(path).as_uri().encode()).hexdigest()
            return list(pathlib.Path(env["HOME"]).glob(f".cache/thumbnails/{where}/{name}.png"))

        eventually(lambda: all(cached("fail/*", p) for p in paths), what="the failed thumbnails")
        b.run("fetch", paths[0])
        eventually(lambda: cached("*", paths[0]), what="the thumbnail")
        assert attribute(paths[0], "pin") == "auto" and attribute(paths[1], "state") == "remote"
        xdotool(env, "mousemove 330 120 click 3")
        eventually(lambda: len(xdotool(env, "search --onlyvisible --class nautilus").split()) > 1,
                   what="the menu")
        xdotool(env, "key Up Up Return")  # the entry before Properties
        eventually(lambda: attribute(paths[0], "claim").startswith("mine "), what="the claim")
