# SPDX-License-Identifier: MIT
"""The command line: options, help, JSON, folder arguments, confirmations and completion."""

import json
import os
import re
import shlex
import shutil
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import PATIENCE, PEERFS, SOURCE, eventually, helper, json_objects, pair, read, write
from terminal import Terminal

# The options of the first release, by the commands that used them.
RELEASED_OPTIONS = {
    "init": "name listen", "invite": "role print out qr uses expires revoke",
    "join": "file name at adopt", "leave": "force", "recovery": "print restore at file name",
    "umount": "lazy", "du": "local", "wait": "pushed pulled copies timeout",
    "limit": "up down lan-up lan-down hours", "resolve": "keep all", "restore": "at to",
    "fsck": "rebuild",
}


def commands(device):
    return device.json("help")["commands"]


def roles(device, name):
    return {p["folder"]: p["role"] for p in device.json("devices")["peers"] if p["name"] == name}


@helper
def two_folders(make):
    a, b = pair(make)
    a.run("create", "other", a.dir + "-other")
    b.run("join", a.run("invite", "other", "--print").strip(), b.dir + "-other")
    return a, b


def unmount_other(*devices):
    for device in devices:
        device.run("umount", device.dir + "-other")


@pytest.mark.slow(5)
def options_of_other_commands(make):
    """Each command refuses the options of all others, and still has its released ones."""
    a = make("alpha")
    table = commands(a)
    everything = sorted({o["name"] for c in table for o in c["options"]})
    for index, command in enumerate(table):
        own = [o["name"] for o in command["options"]]
        assert set(RELEASED_OPTIONS.get(command["name"], "").split()) <= set(own), command
        foreign = [name for name in everything if not any(o.startswith(name) for o in own)]
        for name in foreign[index % 8::8]:
            answer = json.loads(a.run(*command["name"].split(), f"--{name}=x", "--json", code=2))
            expected = f'"{command["name"]}" has no option --{name}'
            assert answer["error"].startswith(expected) and answer["exit"] == 2, answer
            assert expected in a.error
    assert set(RELEASED_OPTIONS) <= {c["name"] for c in table}


def refused_options_change_nothing(make):
    """A misplaced option neither widens a revocation nor overwrites a file."""
    a, b = two_folders(make)
    a.run("revoke", "beta", "--name", "docs", code=2)
    assert roles(a, "beta") == {"docs": "writer", "other": "writer"}
    write(a.path("f"), b"one")
    a.run("wait", a.path("f"))
    write(a.path("f"), b"two")
    a.run("wait", a.path("f"))
    a.run("restore", a.path("f"), "--out", a.home, code=2)
    assert read(a.path("f")) == b"two"
    unmount_other(a, b)


def mistakes_are_explained(make):
    a = make("alpha")
    for words, message in [
            ("stauts", 'Did you mean "peerfs status"?'),
            ("unmount docs", 'Did you mean "peerfs umount"?'),
            ("stop", 'Did you mean "peerfs daemon stop"?'),
            ("daemon starrt", 'Did you mean "peerfs daemon start"?'),
            ("undo", "To get a file back, run: peerfs restore PATH"),
            ("trash", "run: peerfs versions DIR"),
            ("add", "To add a computer, run: peerfs invite"),
            ("remove docs", "run: peerfs leave FOLDER"),
            ("paper", "run: peerfs recovery --print --paper"),
            ("free", 'Did you mean "peerfs evict"?'),
            ("restore a b --id 1.1:1.1", "only one PATH"),
            ("frobnicate", 'Run "peerfs help"'),
            ("config", "needs a subcommand: "),
            ("wait --timeuot 5", "Did you mean --timeout?"),
            ("wait --timeout", "option --timeout needs a value"),
            ("wait --pulled=1", "option --pulled takes no value"),
            ("status -x", "has no option -x"),
            ("create docs", "missing argument DIR"),
            ("version 2", 'unexpected argument "2"'),
            ("peers docs extra", "peers"),
            ("invite docs --print --expires 0", "invalid --expires"),
            ("peers add nas:70000", "port from 1 to 65535")]:
        assert a.run(*words.split(), code=2) == ""
        assert message in a.error, (words, a.error)


def help_covers_every_command(make):
    """One line each in the overview; options and an example that parses in each command's help."""
    a = make("alpha")
    overview, by_task = a.run("help", "--all"), a.run("help")
    everyday = a.run(code=2)
    assert everyday == a.run("--help") and len(everyday.splitlines()) < 24
    assert a.json("--help") == a.json("help") == a.json("help", "--all")
    assert len(re.findall(r"^  [a-z]+ ", everyday, re.M)) == 12 and '"peerfs help"' in everyday
    assert len(re.findall(r"^  [a-z]+ ", by_task, re.M)) == 30 and "help --all" in by_task
    assert overview.index("\n  doctor ") < overview.index("\n  daemon hook ")
    for shorter, longer in (everyday, by_task), (by_task, overview):
        assert all(line in longer for line in shorter.splitlines() if line.startswith(" "))
        assert max(map(len, longer.splitlines())) < 80
    for command in commands(a):
        name = command["name"]
        assert re.search(rf"^  {name} +{re.escape(command['summary'])}$", overview, re.M), name
        text = a.run(*name.split(), "--help")
        assert text == a.run("help", *name.split())
        own = {"--" + o["name"] for o in command["options"]}
        assert all(f"\n  {option}" in text for option in own), text
        assert f"peerfs {name}" in command["example"], command
        for line in command["example"].splitlines():
            assert f"\n  {line}\n" in text
            if line.startswith(f"peerfs {name}"):
                used = {w for w in shlex.split(line) if w.startswith("--")}
                assert used <= own | {"--json", "--"}


def json_everywhere(make):
    """With --json, standard output is JSON for every command, on success and on failure."""
    a, b = make("alpha"), make("beta")
    used = set()

    def ask(device, *words, code=0, typed=""):
        answers = json_objects(device.run(*words, "--json", code=code, typed=typed))
        used.update({words[0], " ".join(words[:2])})
        assert len(answers) == 1, (words, answers)
        assert answers[0].get("exit", 0) == code, (words, answers)
        assert not code or answers[0]["error"], (words, answers)
        return answers[0]

    assert ask(a, "version")["version"] == a.run("--version").split()[1]
    ask(a, "status", code=5)
    ask(a, "web", "--port", "0", code=2)
    ask(a, "serve", "--check", code=1)
    for words in ["init", "help", "daemon start", "daemon status", "config check", "config list",
                  "config set log.level info", "config get log.level", "config unset log.level",
                  "peers add 127.0.0.1:9", "peers remove 127.0.0.1:9", "rename alpha"]:
        ask(a, *words.split())
    ask(a, "web", "password", typed="long enough")
    assert ask(a, "create", "docs", a.dir)["ok"]
    assert ask(a, "web", "on", "docs", "--listen", "127.0.0.1:0")["folders"] == ["docs"]
    assert ask(a, "link", "docs")["id"] == ask(a, "links")["links"][0]["id"]
    assert ask(a, "web", "login")["folders"] == {"docs": "reader"}
    ask(a, "web", "off")
    assert ask(a, "ignore", "apply", "docs")["entries"] == []
    invitation = ask(a, "invite", "docs", "--print", "--uses", "2", "--expires", "1w")
    assert (invitation["uses"], invitation["valid_seconds"]) == (2, 7 * 86400)
    assert ask(b, "join", invitation["invitation"], b.dir)["ok"]
    assert ask(a, "invite", "docs", "--revoke")["revoked"] == 1
    for contents in (b"one", b"two"):
        write(a.path("f"), contents)
        assert ask(a, "wait", "docs")["done"]
    for command in "status why holders du fetch pin unpin changes versions restore".split():
        ask(a, command, a.path("f"))
    for words in ("claim", a.path("f")), ("claims",), ("release", a.path("f")):
        ask(a, *words)
    assert ask(a, "purge", a.path("f"), "--dry-run")["versions"] == 2
    for words in ["peers", "devices", "conflicts", "limit", "pause", "resume", "scrub", "gc",
                  "copies docs 1", "keep docs none", "role beta reader",
                  "top --interval 0.1s", "log --lines 1", "metrics", "ls docs",
                  "daemon restart", "umount docs", "mount docs"]:
        ask(a, *words.split())
    assert len(ask(a, "recovery", "--print", "docs")["words"]) == 68
    assert ask(a, "bucket", "status")["folders"] == []
    for words, code in [("set docs s3://bucket/docs", 9), ("wait", 4), ("unset docs", 4)]:
        ask(a, "bucket", *words.split(), code=code)
    ask(a, "events", "nothing", code=10)
    ask(a, "evict", "docs", code=13)
    ask(a, "resolve", a.path("missing"), "--keep", "mine", code=10)
    for words, code in [("accept beta", 4), ("reject beta", 4), ("retire nobody", 10),
                        ("until beta 2w", 0),
                        ("label beta cat", 0), ("approve beta", 4), ("own beta yes", 0),
                        ("revoke beta", 0), ("unlock", 4), ("lock", 4), ("daemon stop", 0),
                        ("fsck docs", 0), (f"export docs {a.home}/out", 0),
                        (f"store move docs {a.home}/moved", 0)]:
        ask(a, *words.split(), code=code)
    assert ask(a, "doctor", code=4)["checks"]  # the daemon is not running
    ask(a, "passphrase", typed="\n\n")
    assert ask(b, "leave", "docs", "--force")["name"] == "docs"
    left = {c["name"] for c in commands(a)} - used
    assert left == {"daemon run", "daemon hook", "autostart"}, left  # units.py has these


def json_for_several_paths(make):
    """Each path has its object, as released; an error is added to the last."""
    a = make("alpha")
    a.create()
    write(a.path("f"), b"12345")
    output = a.run("du", a.path("f"), a.path("missing"), a.dir, "--json", code=10)
    first, last = json_objects(output)
    assert first["size"] == last["size"] == 5 and "error" not in first
    assert last["exit"] == 10 and "missing" in last["error"]


def folder_by_name_or_path(make):
    a, b = two_folders(make)
    os.makedirs(a.path("sub", "other"))
    write(a.path("sub", "f"), b"12345")
    link = os.path.join(a.home, "link")
    os.symlink(a.path("sub"), link)
    for spelling in ("docs", a.dir, a.dir + "/", a.path("sub", "f"), link):
        assert [f["name"] for f in a.json("limit", spelling)["folders"]] == ["docs"], spelling
    assert a.json("limit", a.dir + "-other")["folders"][0]["name"] == "other"
    assert a.json("du", "docs")["size"] == 5
    a.run("limit", b.dir, code=10)  # the mount of another device
    os.chdir(a.path("sub"))
    try:
        assert a.json("limit", ".")["folders"][0]["name"] == "docs"
        assert a.json("limit", "other")["folders"][0]["name"] == "other"  # a FOLDER: the name wins
        assert a.json("du", "other")["folder"] == "docs"  # a PATH: the entry wins
        a.run("leave", "dcos", "--force", code=10)  # a typo does not mean this directory's folder
        a.run("leave", "f", "--force", code=10)  # nor does an entry that looks like a name
        a.run("leave", "./gone", "--force", code=10)
        assert a.json("limit", "./f")["folders"][0]["name"] == "docs"
        a.run("restore", "docs", code=10)  # may be a deleted file, so it is not the whole folder
    finally:
        os.chdir("/")
    a.run("revoke", "beta", a.dir + "-other")
    assert roles(a, "beta") == {"docs": "writer", "other": "none"}
    unmount_other(a, b)
    a.run("mount", a.dir + "-other")
    assert a.status("other")["mount"] == a.dir + "-other"
    unmount_other(a)


def reused_mount_point(make):
    """A path means the folder that is there now, never one that was there before."""
    a = make("alpha")
    for name in ("old", "docs", "older"):
        a.run("create", name, a.dir)
        a.run("umount", name)
    a.run("leave", a.dir, "--force", code=10)
    a.run("mount", "docs")
    assert a.json("leave", a.dir, "--force")["name"] == "docs"
    a.run("mount", "old")
    write(a.path(".peerfsignore"), b"/inner\n")
    os.mkdir(a.path("inner"))
    a.run("create", "inner", a.path("inner"))
    a.run("umount", a.path("inner"))
    a.run("umount", a.path("inner"), code=10)
    assert a.json("leave", a.path("inner"), "--force")["name"] == "inner"
    assert os.path.ismount(a.dir)


def confirmations(make):
    """On a terminal, destructive commands ask first; --yes and a pipe do not."""
    a, b = two_folders(make)
    for answer in ("n\n", "\n", "\x04"):
        text = Terminal(a, "revoke", "beta").expect("[y/N]").type(answer).finish(code=1)
        assert '"docs"' in text and '"other"' in text and "nothing was changed" in text, text
    assert roles(a, "beta") == {"docs": "writer", "other": "writer"}
    Terminal(a, "reject", "beta").expect("[y/N]").type("no\n").finish(code=1)
    Terminal(a, "reject", "beta").expect("[y/N]").type("y\n").finish(code=4)
    Terminal(a, "revoke", "beta", "docs").expect('"docs"? [y/N]').type("Yes\n").finish()
    assert roles(a, "beta") == {"docs": "none", "other": "writer"}
    assert "[y/N]" not in Terminal(a, "revoke", "beta", "other", "--yes").finish()
    assert roles(a, "beta")["other"] == "none"
    Terminal(b, "leave", "docs", "--force").expect("[y/N]").type("n\n").finish(code=1)
    assert os.path.ismount(b.dir)
    Terminal(b, "leave", "docs", "--force").expect("[y/N]").type("y\n").finish()
    assert "[y/N]" not in Terminal(b, "leave", "other", "--force", "--yes").finish()
    assert b.json("status")["folders"] == []
    unmount_other(a)


def colour(make):
    a = make("alpha")
    assert "\033[31mpeerfs:\033[0m unknown" in Terminal(a, "nonsense").finish(code=2)
    assert "\033[1m" in Terminal(a, "help").finish()
    for environ in ({"NO_COLOR": "1"}, {"TERM": "dumb"}):
        assert "\033" not in Terminal(a, "help", environ=environ).finish()
        assert "\033" not in Terminal(a, "nonsense", environ=environ).finish(code=2)
    assert "\033" not in a.run("help") + a.run("nonsense", code=2) + a.error


def output_that_cannot_be_written(make):
    """An invitation that was lost on a full disk is a failure."""
    a = make("alpha")
    a.create()
    with open("/dev/full", "wb") as full:
        result = subprocess.run([PEERFS, "invite", "docs", "--print"], env=a.environ, stdout=full,
                                stderr=subprocess.PIPE, text=True, timeout=PATIENCE, check=False)
    assert result.returncode == 1 and "standard output" in result.stderr


def added_addresses(make):
    a = make("alpha")
    for address in ("127.0.0.2", "127.0.0.2:9", "[::1]:9", "127.0.0.3:9"):
        a.run("peers", "add", address)

    def added():
        return a.run("config", "get", "device.peers").strip()

    assert added() == "127.0.0.3:9,[::1]:9,127.0.0.2:9,127.0.0.2:27182"
    a.run("peers", "remove", "127.0.0.3:10", code=10)
    assert "127.0.0.3:9" in a.error
    a.run("peers", "remove", "127.0.0.2")
    assert added() == "127.0.0.3:9,[::1]:9"
    a.stop()
    a.run("peers", "remove", "::1")
    a.run("peers", "remove", "127.0.0.3:9")
    assert added() == ""
    a.run("status", code=5)


class Shell:
    """Stands in for a device, so that Terminal runs an interactive shell."""

    def __init__(self, device, words):
        self.words = words
        self.environ = dict(device.environ, HOME=device.home, PS1="READY>",
                            PATH=os.path.dirname(PEERFS) + ":" + os.environ["PATH"])

    def command(self, *_):
        return self.words


COMPLETIONS = {
    "confl": "conflicts", "daemon res": "daemon restart", "wait --tim": "wait --timeout",
    "invite do": "invite docs", "invite docs --role he": "invite docs --role helper",
    "role --json beta ad": "role --json beta admin", "pin uni": "pin unique-file",
    "config get device.lis": "config get device.listen", "help daemon sto": "help daemon stop",
    "config set folder.docs.cache": "config set folder.docs.cache_size",
    "revoke $": "revoke $(touch owned); x",
}


def completion(make):
    """Real shells complete with the Tab key, and a member's name stays text."""
    a, b = make("alpha"), make("beta")
    b.run("init", "--name", "$(touch owned); x")
    a.create()
    b.join(a.invite())
    write(os.path.join(a.home, "unique-file"), b"")
    scripts = os.path.join(SOURCE, "completions")
    record = 'peerfs() { echo "$*" >>lines; }'
    shells = {
        "bash": (["bash", "--norc", "-i"], f". {scripts}/bash/peerfs; {record}"),
        "zsh": (["zsh", "-f", "-i"],
                f"fpath=({scripts}/zsh $fpath); autoload compinit; compinit -u -D; {record}"),
    }
    for name, (words, setup) in shells.items():
        if not shutil.which(name):
            print(f"{name} is not installed")
            continue
        shell = Terminal(Shell(a, words), cwd=a.home).expect("READY>").type(setup + "\n")
        for count, typed in enumerate(COMPLETIONS, 2):
            shell.expect(lambda text, n=count: len(re.findall(r"\n[^\n]*READY>", text)) >= n - 1)
            shell.type("peerfs " + typed.replace("$", "\\$") + "\t\n")
        lines = os.path.join(a.home, "lines")
        eventually(lambda: read(lines).count(b"\n") == len(COMPLETIONS), what=name)
        shell.type("exit\n").finish(code=None)
        assert read(lines).decode().splitlines() == list(COMPLETIONS.values()), read(lines)
        os.unlink(lines)
    for typed, completed in COMPLETIONS.items() if shutil.which("fish") else ():
        if "$" in typed:
            typed = "revoke "
        offered = subprocess.check_output(
            ["fish", "-N", "-c", f"source {scripts}/fish/peerfs.fish; complete -C $argv[1]",
             "peerfs " + typed], env=Shell(a, []).environ, cwd=a.home, text=True)
        wanted = completed[typed.rfind(" ") + 1:]
        assert wanted in [line.split("\t")[0] for line in offered.splitlines()], (typed, offered)
    assert not os.path.exists(os.path.join(a.home, "owned"))


def leave_during_mount_requests(make):
    """A request about the mount, such as a late one from peerfs-poke, does not block "leave"."""
    a = make("alpha")
    a.create()
    a.run("umount", "docs")
    request = json.dumps({"method": "end_mount", "parameters": {"name": "docs"}}).encode() + b"\0"
    answered = []

    def ask_until_gone():
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(PATIENCE)
            s.connect(os.path.join(a.home, "run", "ctl.sock"))
            while True:
                s.sendall(request)
                if "error" in json.loads(s.recv(4096).rstrip(b"\0")):
                    return
                answered.append(True)

    with ThreadPoolExecutor(4) as pool:
        clients = [pool.submit(ask_until_gone) for _ in range(4)]
        eventually(lambda: len(answered) > 100, what="answers")
        a.run("leave", "docs", "--force")
        for client in clients:
            client.result()
    assert a.json("status")["folders"] == []
