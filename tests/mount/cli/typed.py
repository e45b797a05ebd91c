# SPDX-License-Identifier: MIT
"""typed - settings, ignore files, invitations and recovery keys as people type and save them"""

import os
import re
import shutil
import subprocess
import textwrap

from devices import PEERFS, eventually, pair, read, write
from terminal import Terminal

USAGE, REFUSED = 2, 9


def conf_of(device):
    return os.path.join(device.home, "peerfs.conf")


def append(path, text):
    write(path, read(path) + text.encode())


def settings(device):
    return {s["key"]: (s["value"], s["default"]) for s in device.json("config", "list")["settings"]}


def zero_is_refused_as_a_cache_size(make):
    a = make("alpha")
    for key, value in (("folder.docs.cache_size", "0"), ("folder.docs.cache_size", "off"),
                       ("folder.docs.cache_size", "none"), ("device.total_cache_size", "0")):
        a.run("config", "set", key, "1G")
        a.run("config", "set", key, value, code=USAGE)
        assert "cannot be turned off" in a.error and settings(a)[key][0] == "1G"


def a_stored_zero_means_no_cache_limit(make):
    a, key = make("alpha"), "folder.docs.cache_size"
    a.run("config", "set", key, "1G")
    path = a.home + "/peerfs.conf"
    write(path, read(path).replace(b"1G", b"0"))
    assert settings(a)[key][0] == "any"
    a.create()
    assert a.status()["cache_size"] == 0


def a_refused_retention_names_values_that_work(make):
    a = make("alpha")
    key = "folder.docs.keep_versions"
    for value in "forever", "never", "off", "-1", "-30d":
        a.run("config", "set", key, value, "--json", code=USAGE)
        assert "such as 30, 90d or 2w. Write 0 to keep no history, or 36500" in a.error, a.error
    a.run("config", "set", key, "30", "days", code=USAGE)
    assert 'Put quotes around a value that contains spaces, as in "30 days"' in a.error, a.error
    for value, days in {"90d": "90", "2w": "14", "0": "0", "36500": "36500",
                        "30 days": "30"}.items():
        assert a.json("config", "set", key, value)["value"] == days
    a.run("config", "set", "-1", key, code=USAGE)
    assert "has no option -1" in a.error, a.error


def list_set_and_unset(make):
    """Settings are listed with their defaults, and a refused change alters nothing."""
    a = make("alpha")
    a.create()
    key = "folder.docs.cache_size"
    assert a.json("config", "set", key, "1.5 GiB")["value"] == "1536M"
    assert settings(a)[key] == ("1536M", False)
    assert settings(a)["folder.docs.scrub"] == ("30", True)
    assert f"{key} = 1536M\n" in a.run("config", "list")
    before = read(conf_of(a))
    a.run("config", "set", key, "20", code=USAGE)
    assert "the unit is missing" in a.error
    a.run("limit", "--up", "1MB/s", "--down", "10 Mb/s", code=USAGE)
    assert "bits or bytes" in a.error
    a.run("config", "unset", "folder.docs.cache_sise", code=USAGE)
    assert read(conf_of(a)) == before
    assert not a.json("config", "unset", key)["restart_needed"]
    assert a.json("config", "get", key)["default"]
    assert a.json("config", "set", "folder.docs.read_timeout", "1m")["restart_needed"]
    shown = a.run("limit", "--up", "1MB/s", "--down", "any", "--hours", "08:00-18:00")
    assert shown == "docs: up 1000000, down any, lan_up any, lan_down any, limit_hours 8-18\n"
    assert not a.json("config", "set", "device.name", "laptop #2")["restart_needed"]
    assert a.json("status")["name"] == "laptop #2"


def the_advice_applies_a_setting(make):
    a = make("alpha")
    a.create()
    remount = "peerfs umount docs && peerfs mount docs"
    for key, value, advice in [
            ("device.confine", "no", "peerfs daemon stop && peerfs daemon start"),
            ("folder.docs.read_timeout", "1m", "peerfs daemon restart"),
            ("folder.docs.inotify", "no", "peerfs daemon restart && " + remount),
            ("folder.docs.others", "yes", remount),
            ("folder.docs.mount", a.dir + "-new", remount)]:
        a.run("config", "set", key, value)
        assert a.error.endswith(f"Run: {advice}\n"), a.error
    a.run("config", "unset", "folder.docs.others")  # It needs a line in /etc/fuse.conf.
    os.mkdir(a.dir + "-new")
    for command in remount.split(" && "):
        a.run(*command.split()[1:])
    assert os.path.ismount(a.dir + "-new") and not os.path.ismount(a.dir)


def simultaneous_changes(make):
    """Commands that run at the same time keep each other's changes."""
    a = make("alpha")
    keys = [f"folder.f{n}.scrub" for n in range(12)]
    commands = [subprocess.Popen([PEERFS, "config", "set", key, "1w"], env=a.environ,
                                 stderr=subprocess.DEVNULL) for key in keys]
    assert not any(command.wait() for command in commands)
    found = settings(a)
    assert all(found[key] == ("7", False) for key in keys)


def a_store_is_never_hidden(make):
    """The setting can only follow a store that was moved by hand."""
    a = make("alpha")
    a.create()
    write(a.path("file"), b"kept")
    store, elsewhere = a.status()["store"], a.home + "-disk #b"
    a.stop()
    a.run("config", "set", "folder.docs.store", elsewhere, code=REFUSED)
    assert f"peerfs store move docs '{elsewhere}'" in a.error
    shutil.move(store, elsewhere)
    a.run("config", "set", "folder.docs.store", elsewhere)
    a.run("config", "unset", "folder.docs.store", code=REFUSED)
    a.run("config", "unset", "folder.docs", code=REFUSED)
    a.start()
    assert read(a.path("file")) == b"kept" and a.status()["store"] == elsewhere


def a_released_configuration(make):
    """A store and a mount point with a comment in their names are still found, with warnings."""
    a = make("alpha")
    a.dir += " # mine"
    store = a.home + "-store  # big disk"
    a.run("config", "set", "folder.docs.store", store)
    a.create()
    write(a.path("file"), b"kept")
    a.stop()
    write(conf_of(a), read(conf_of(a)).replace(b'"', b"") + b"cache_size = 20\n")
    assert [p["severity"] for p in a.json("config", "check")["problems"]] == ["warning"] * 3
    a.start()
    assert read(a.path("file")) == b"kept" and a.status()["store"] == store
    assert a.status()["mount"] == a.dir
    assert b"including the # and the text after it" in read(a.log)
    assert b"cache_size = 20 has no unit" in read(a.log)


def the_home_directory(make):
    """The confined daemon and the command agree on ~, also in a UTF-16 file."""
    a = make("alpha")
    a.environ["HOME"] = home = a.home + "-user"
    os.mkdir(home)
    append(conf_of(a), "[folder docs]\n  store = ~/store  # mine\n")
    write(conf_of(a), read(conf_of(a)).decode().replace("\n", "\r\n").encode("utf-16"))
    a.create()
    assert a.status()["store"] == home + "/store" == settings(a)["folder.docs.store"][0]
    assert f"mount = {a.dir}\r\n" in read(conf_of(a)).decode("utf-16")


def ignore_files(make):
    """Rules apply in any encoding, and a file that is not understood is reported."""
    a = make("alpha")
    a.create()
    rules = a.path(".peerfsignore")
    for n, encoding in enumerate(("utf-16", "utf-16-be", "utf-8-sig")):
        write(rules, f"first\rsecret{n}\r".encode(encoding))
        write(a.path(f"secret{n}"), b"x")
        assert os.getxattr(a.path(f"secret{n}"), "user.peerfs.state") == b"ignored"
        assert "ignore_error" not in a.status()
    write(rules, b"PK\3\4\0\0\x08\0\xff")
    assert a.status()["ignore_error"].startswith(".peerfsignore: it contains NUL bytes")
    assert "NUL bytes" in a.run("status", code=None)
    assert "NUL bytes" in a.run("why", rules, code=None)
    assert read(a.log).count(b"NUL bytes") == 1
    os.unlink(rules)
    assert "ignore_error" not in a.status()
    os.symlink(".gitignore", rules)
    assert a.status()["ignore_error"] == ".peerfsignore: it is not a regular file"
    os.unlink(rules)
    write(rules + ".local", b"#\n" * 40000)
    assert a.status()["ignore_error"].startswith(".peerfsignore.local: it is too large")


def pasted_invitations(make):
    """An invitation is found in arguments, in a file and on standard input."""
    a = make("alpha")
    a.create()
    lines = textwrap.wrap(a.invite("--uses", "4"), 72, break_on_hyphens=False)
    mail = "Alice wrote:\n> Join with <" + "\n> ".join(lines) + ">.\n> See you\n"
    b, c, d, e = (make(name) for name in ("beta", "gamma", "delta", "epsilon"))
    b.run("join", lines[0], b.dir, code=REFUSED)
    b.run("join", "--", *lines, "my", "docs", code=USAGE)
    b.run("join", mail + a.invite(), b.dir, code=USAGE)
    assert "several invitations" in b.error
    b.run("join", mail, b.dir)
    c.run("join", "--", *lines, c.dir)
    write(d.home + "/mail", mail.encode("utf-16"))
    d.run("join", "--file", d.home + "/mail", d.dir)
    e.run("join", "--file", "-", e.dir, typed=mail)
    assert [x.status()["mount"] for x in (b, c, d, e)] == [x.dir for x in (b, c, d, e)]


def an_unquoted_code(make):
    """A code may be several arguments, with capitals and en dashes."""
    a, b = make("alpha"), make("beta")
    a.create()
    code = re.compile(r"(\d+)-([a-z]+)-([a-z]+)\W")
    inviting = Terminal(a, "invite", "docs", environ={"NO_COLOR": "1"}).expect(code.search)
    number, first, second = code.search(inviting.text).groups()
    joining = Terminal(b, "join", number, "\u2013", first.upper(), second + ".", b.dir,
                       "--at", "127.0.0.1")
    inviting.answer("n", "y")
    joining.accept_defaults().finish()
    inviting.finish()
    assert b.status()["mount"] == b.dir


def a_saved_recovery_key(make):
    """A recovery key is read from a file that a word processor has saved."""
    a, b = pair(make)
    key = a.run("recovery", "--print", "docs").replace("\n", "\r").replace(" ", "\u00a0")
    write(b.home + "/key", key.encode("utf-16"))
    b.run("recovery", "--restore", "--file", b.home + "/key", "--at", f"127.0.0.1:{a.port}")
    assert b.status()["role"] == "admin"


def names_in_the_log(make):
    """A member's name is escaped in the log."""
    a, b = make("alpha"), make("beta")
    b.run("init", "--name", "x\u202ey")
    a.create()
    b.join(a.invite())
    eventually(lambda: b"x\\u202ey" in read(a.log), what="the name in the log")
    assert "\u202e".encode() not in read(a.log)
