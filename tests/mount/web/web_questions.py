# SPDX-License-Identifier: MIT
"""The local page asks the questions of the terminal, runs fixes, and changes settings."""

import glob
import json
import os
import socket
import subprocess

import pytest

from devices import PATIENCE, eventually, helper, pair, read, same, write
from setting_up import switch
from storage import store_on_disk
from terminal import PLAN_LINE, Terminal
from web_layout import DESKTOP, PHONE, close, look
from webpage import ENTER, Browser, Listener, Server, hexed

USAGE, CONFLICT, REFUSED, LAST_COPY = 2, 8, 9, 13
MARKUP = "-<img src=x> 'a' $(b)"
# A typed ignore rule, a word of its cause, and the proposal.  The folder is in /home/a/Team Files.
MISTAKES = [
    ("~/Team Files/Private", "top", ["/Private"]),
    ("/home/a/Team Files/a/b/", "top", ["/a/b/"]),
    ("!~/Team Files/Doe, J", "top", ["!/Doe, J"]),
    ("./Private", "top", ["/Private"]),
    ("~/Team Files 2/x", "inside", []),
    ("~/Team Files/", "inside", []),
    ('"My Taxes"', "Quotation", ["My Taxes"]),
    ("'/home/a/Team Files/Doe, J'", "Quotation", ["/Doe, J"]),
    ("*.bak, *.tmp", "own line", ["*.bak", "*.tmp"]),
    ("*.bak;*.tmp", "own line", ["*.bak", "*.tmp"]),
    ('"a b", "c"', "own line", ["a b", "c"]),
    ("Private\\Taxes", "backslash", ["Private/Taxes"]),
]
SOUND_RULES = ["", "# a, b", "/Private", "~$*", "*,v", "a[, ]b", "\\#a", "a\\ ", "Bob's", '"old"']
SYSTEMCTL = """#!/bin/sh
case " $* " in
*" is-enabled "*) test -e "$0.enabled" ;;
*" enable "*) echo "$5" >>"$0.enabled" ;;
*FragmentPath*) head -n 1 "$0.enabled" 2>/dev/null || true ;;
*" is-"*) exit 1 ;;
*MainPID*) echo %d ;;
esac
"""


@helper
def desktop(make, name):
    """Return a running device with its own home, and a systemd that only remembers settings."""
    device = make(name)
    device.run("daemon", "start")
    device.user = f"{device.home}-user"
    os.makedirs(programs := f"{device.user}/.bin")
    for program, text in [("systemctl", SYSTEMCTL % device.pid()), ("loginctl", "#!/bin/sh\n")]:
        write(f"{programs}/{program}", text.encode())
        os.chmod(f"{programs}/{program}", 0o755)
    device.environ.update(HOME=device.user, XDG_CONFIG_HOME=f"{device.user}/.config",
                          PATH=f"{programs}:{os.environ['PATH']}")
    return device


@helper
def starts_at_login(device):
    return os.path.exists(f"{device.user}/.bin/systemctl.enabled")


@helper
def fill_like_syncthing(device):
    os.makedirs(device.path("private"))
    for name, data in [(".stignore", b"private\n"), ("private/tax", b"salary"), ("plan", b"plan")]:
        write(device.path(name), data)


@helper
def start(server, operation, flags=None, **names):
    return server.call(operation, questions=True, **(flags or {}),
                       **{key: hexed(value) for key, value in names.items()})


@helper
def pause_of(server, job):
    """Wait until a job asks or ends, and return its state."""
    eventually(lambda: {"question", "exit"} & set(server.call("job", **job)), what="the job")
    return server.call("job", **job)


@helper
def reply(server, job, text, answer):
    state = pause_of(server, job)
    assert text in state.get("question", {}).get("text", ""), state
    server.call("job", **job, question=state["question"]["number"], answer=answer)
    return state["question"]


@helper
def plan_of(server, job):
    """Return the text or the state of each line of a job's plan, by name."""
    return {line["name"]: line.get("on", line["text"])
            for line in pause_of(server, job)["question"]["lines"]}


@helper
def change(server, job, name, value="", nth=0):
    lines = [line for line in pause_of(server, job)["question"]["lines"] if line["name"] == name]
    return reply(server, job, "folder", hexed(f"{lines[nth]['number']} {value}".strip()))


@helper
def confirm_plan(server, job):
    reply(server, job, "folder", hexed("yes"))
    assert pause_of(server, job).get("exit") == 0, pause_of(server, job)


@helper
def output_of(server, job):
    return "\n".join(line["text"] for line in pause_of(server, job)["output"])


@helper
def buttons(server, label, count=1):
    found = []

    def has_them():
        found[:] = [button for message in server.call("overview")["digest"]
                    for fix in message["fixes"] for button in fix.get("buttons", [])
                    if button["label"] == label]
        return len(found) >= count

    eventually(has_them, what=label)
    return found


@helper
def look_twice(browser, step):
    for width in (PHONE, DESKTOP):
        browser.resize(width, 700)
        look(browser, step)
    assert not browser.texts("img")


@pytest.mark.slow(12)
def the_same_answers_give_the_same_setup(make):
    """The page is also reloaded during a question."""
    typist, clicker = devices = desktop(make, "one"), desktop(make, "two")
    for device in devices:
        device.dir, device.folder_name = f"{device.user}/{MARKUP}", "Team-Files"
        fill_like_syncthing(device)
    terminal = Terminal(typist, "create", "Team Files", typist.dir, environ={"TERM": "dumb"})
    typed = terminal.plan()
    terminal.change("full copy").answer("").finish()
    with Server(clicker) as server, Browser() as browser:
        browser.open(server.url)
        browser.activate("Create a folder")
        browser.fill("[name=folder]", "Team Files")
        browser.activate("Browse")
        browser.activate(MARKUP)
        browser.wait_for("private", ".picker")
        look_twice(browser, "picker")
        browser.activate("Continue")
        browser.wait_for("Team-Files", ".question")
        look_twice(browser, "plan")
        browser.send("/refresh")
        browser.activate("Continue")
        browser.wait_for("Team-Files", ".question")
        assert all(f" {label} " in typed for label in browser.texts(".plan dt"))
        assert len(browser.texts(".plan dd:has(input, .value)")) == len(PLAN_LINE.findall(typed))
        switch(browser, "keep", False)
        browser.answer("Create the folder")
        browser.wait_for("Done", "dialog")
        look_twice(browser, "done")
        assert "run:" not in browser.texts("dialog[open]")[0].lower()
        assert not (complaints := browser.complaints()), complaints

    def outcome(device):
        return {"keeps": device.status()["keeps"], "autostart": starts_at_login(device),
                "mount": device.status()["mount"].replace(device.user, "~"),
                "files": sorted(os.listdir(device.dir)),
                "rules": read(device.path(".peerfsignore.local"))}

    assert outcome(typist) == outcome(clicker)
    assert starts_at_login(clicker) and not clicker.status()["keeps"]
    assert "ignored by" in clicker.run("why", clicker.path("private", "tax"))


def only_a_person_answers(make):
    """Neither a second tab's late click nor the end of the server shares private files."""
    a = desktop(make, "alpha")
    fill_like_syncthing(a)
    with Server(a) as server:
        job = start(server, "create", folder="docs", path=a.dir)
        first = change(server, job, "keep")
        second = pause_of(server, job)["question"]
        assert start(server, "create", folder="docs", path=a.dir) == job
        for late in ({"question": first["number"], "answer": hexed("yes")}, {"answer": hexed("y")},
                     {"question": second["number"]}, {"question": second["number"], "answer": 0}):
            assert server.call("job", **job, **late).get("question") == second
        assert [one["state"] for one in server.call("overview")["jobs"]] == ["asking"]
        command, = (int(path.split("/")[2]) for path in glob.glob("/proc/[0-9]*/cmdline")
                    if runs_on(path, a.dir))
    eventually(lambda: a.ended(command), what="the end of the command")
    assert not a.json("status")["folders"] and read(a.path("private", "tax")) == b"salary"


@helper
def runs_on(cmdline, path):
    try:
        return os.fsencode(path) in read(cmdline)
    except OSError:
        return False


def names_get_a_proposal_only_with_questions(make):
    a = desktop(make, "alpha")
    with Server(a) as server:
        for typed, proposed in [("Team Files", "Team-Files"), (" .a  &/b! ", "a-b"),
                                ("<b>Büro</b>", "b-Büro-b"), ("--keep it", "--keep-it")]:
            job = start(server, "create", folder=typed, path=a.dir)
            assert plan_of(server, job)["name"] == proposed
            reply(server, job, proposed, hexed("no"))
            assert pause_of(server, job)["exit"] == 1
    assert not starts_at_login(a) and not os.path.ismount(a.dir)


@pytest.mark.slow(2)
def joining_several_folders(make):
    a, b = make("alpha"), desktop(make, "beta")
    a.create()
    a.run("create", "pics", a.dir + "-pics")
    with Server(b) as server:
        job = start(server, "join", {"code": a.run("invite", "--all", "--print")}, path=b.user)
        change(server, job, "place", b.dir)
        change(server, job, "join", nth=1)
        change(server, job, "autostart")
        confirm_plan(server, job)
    assert not starts_at_login(b)
    assert [(f["mount"], f["keeps"]) for f in b.json("status")["folders"]] == [(b.dir, True)]


def a_router_that_opens_no_port_is_a_failure(make):
    """The test's network has no router.  On a terminal, the command only changes the setting."""
    a = make("alpha")
    a.create()
    words = "config", "set", "device.port_mapping", "yes"
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with ours, theirs:
        result = subprocess.run(a.command(a.program, "--dialog", *words), env=a.environ,
                                stdout=subprocess.PIPE, stderr=theirs, timeout=PATIENCE)
    assert result.returncode == 1 and b"cannot map an IPv4 port" in result.stdout, result
    a.run(*words)


def joining_adopts_only_through_its_checkbox(make):
    a, b = make("alpha"), desktop(make, "beta")
    a.create()
    os.mkdir(b.dir)
    write(b.path("diary"), b"private")
    with Server(b) as server:
        job = start(server, "join", {"code": a.invite()}, path=b.dir)
        assert [plan_of(server, job)[name] for name in ("adopt", "place")] == [False, b.dir + "-2"]
        change(server, job, "adopt")
        assert [plan_of(server, job)[name] for name in ("adopt", "place")] == [True, b.dir]
        confirm_plan(server, job)
    eventually(lambda: read(a.path("diary")) == b"private")


def a_fix_runs_only_while_its_problem_lasts(make):
    """One message for two folders has a button for each, and a name is never an option."""
    a = make("alpha")
    a.create()
    a.run("create", "--", "--help", a.dir + "-other")
    a.run("pause")
    with Server(a) as server:
        dashes, docs = buttons(server, "Resume syncing", 2)
        assert pause_of(server, server.call("fix", id=dashes["id"]))["exit"] == 0
        assert not a.status("--help")["paused"] and a.status()["paused"]
        server.call("overview")
        a.run("resume", "docs")
        for stale in (docs["id"], dashes["id"], "", "peerfs pause"):
            assert server.call("fix", id=stale).get("exit") == CONFLICT


def a_transient_line_becomes_the_progress_of_a_dialog(make):
    a, b = pair(make)
    b.run("keep", "docs", "all")
    eventually(lambda: any(peer["keeper"] for peer in a.json("peers")["peers"]), what="the keeper")
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with ours:
        with theirs:
            printed = subprocess.check_output(
                a.command(a.program, "--dialog", "wait", "docs", "--copies=1"), env=a.environ,
                stderr=theirs, timeout=PATIENCE)
        assert printed == b""
        shown = [json.loads(packet) for packet in iter(lambda: ours.recv(1 << 16), b"")]
    assert {"progress": "Checking the disks of the full copies"} in shown and shown[-1] == {}


@pytest.mark.slow(3)
def destructive_fixes_ask_first(make):
    a, b = pair(make)
    for keeper in a, b:
        keeper.run("keep", "docs", "all")
    b.run("config", "set", "folder.docs.keep_free", "1000T")
    write(a.path("large"), os.urandom(1 << 20))
    os.mkdir(b.path("docs"))  # The fix means the folder of that name.
    with Server(b, cwd=b.dir) as server:
        stop = buttons(server, "Stop keeping a full copy")[0]
        for request in ({}, {"answer": False}, {"answer": "yes"}):
            assert server.call("fix", id=stop["id"], **request)["question"]["default"] is False
        assert b.status()["keeps"]
        overview = server.call("overview")
        assert "Print a recovery key" not in [one["label"] for one in overview["buttons"]]
        size = buttons(server, "Reserve less free space")[0]
        assert server.call("fix", id=size["id"])["question"]["input"] == "SIZE"
        job = server.call("fix", id=size["id"], answer=hexed("--help"))
        assert pause_of(server, job)["exit"] == USAGE
        assert pause_of(server, server.call("fix", id=stop["id"], answer=True))["exit"] == 0
        assert not b.status()["keeps"]


@pytest.mark.slow(2)
def a_destructive_fix_is_refused_if_its_problem_has_grown(make):
    def complaint():
        return [one["text"] for one in a.status()["problems"] if one["id"] == "ignore_mismatch"]

    a = make("alpha")
    a.create()
    for name in "abc":
        write(a.path(name), b"x")
    write(a.path(".peerfsignore"), b"a\nb\n")
    with Server(a) as server:
        shown, = buttons(server, "Apply the ignore rules")
        assert shown["subject"] == a.dir
        eventually(complaint)
        before = complaint()
        write(a.path(".peerfsignore"), b"a\nb\nc\n")
        eventually(lambda: complaint() not in (before, []), what="the third file")
        assert server.call("fix", id=shown["id"]).get("exit") == CONFLICT
        job = server.call("fix", id=buttons(server, "Apply the ignore rules")[0]["id"])
        reply(server, job, "Delete 3 entries", True)
        assert pause_of(server, job)["exit"] == 0


@pytest.mark.slow(2)
def leaving_with_the_last_copy_asks(make):
    a, b = pair(make)
    a.stop()
    write(b.path("only"), b"here")
    with Server(b) as server:
        assert server.call("leave", folder=hexed("docs"), force=True)["exit"] == USAGE
        assert pause_of(server, start(server, "leave", folder="docs"))["exit"] == LAST_COPY
        for keeps_files in (False, True):
            flags = {"force": True, "yes": True, "keep-files": keeps_files}
            job = start(server, "leave", flags, folder="docs")
            assert reply(server, job, 'Leave "docs"?', False)["default"] is False
            assert pause_of(server, job)["exit"] == 1
            assert b.status()["mount"] and read(b.path("only")) == b"here"


@pytest.mark.slow(3)
def leaving_by_force_names_every_loss(make):
    """The refusal names only the first reason, but --force waives all of them."""
    losses = ["1 file (1.0 MiB) is only on this computer, for example thesis.pdf",
              "ignored files are deleted", "only admin", "keeps a full copy"]

    def named(text):
        return [loss for loss in losses if loss in text]

    def asked(device):
        return Terminal(device, "leave", "docs", "--force").answer("n").finish(1)

    a, b = pair(make)
    a.run("keep", "docs", "all")
    write(a.path(".peerfsignore.local"), b"*.o\n")
    write(a.path("thesis.pdf"), os.urandom(1 << 20))
    assert named(asked(a)) == losses and not named(asked(b))
    a.run("leave", "docs", code=LAST_COPY)
    assert "everything else" in a.error
    with Server(a) as server:
        assert ".peerfsignore.local" in output_of(server, start(server, "leave", folder="docs"))
        for keeps_files, expected in (False, losses), (True, losses[:1] + losses[2:]):
            job = start(server, "leave", {"force": True, "keep-files": keeps_files}, folder="docs")
            assert named(output_of(server, job)) == expected
            reply(server, job, 'Leave "docs"?', False)
    a.run("role", "beta", "admin")
    b.run("keep", "docs", "all")
    a.await_keeper()
    a.run("wait", "docs", "--copies", "1")
    assert named(asked(a)) == losses[1::2]


@pytest.mark.slow(3)
def a_folder_whose_disk_is_gone_can_be_joined_again(make):
    a, b = desktop(make, "alpha"), make("beta")
    a.run("daemon", "stop")
    at, plug_in = store_on_disk(a)
    plug_in()
    a.run("daemon", "start")
    b.join(a.invite())
    a.run("role", "beta", "admin")
    eventually(lambda: b.status()["role"] == "admin", what="the role")
    same(a, b)
    with Server(a) as server:
        a.run("daemon", "stop")
        subprocess.check_call(["umount", at])
        assert pause_of(server, start(server, "start_daemon"))["exit"] == 0
        job = server.call("fix", id=buttons(server, "Look for the disk again")[0]["id"])
        assert "not mounted" in output_of(server, job)
        job = server.call("fix", id=buttons(server, "Delete the folder here")[0]["id"])
        assert "store is missing" in output_of(server, job)
        reply(server, job, 'Leave "docs"?', True)
        assert pause_of(server, job)["exit"] == 0
        job = start(server, "join", {"code": b.invite()}, path=a.dir)
        change(server, job, "autostart")
        confirm_plan(server, job)
    assert read(a.path("f")) == b"kept" and not os.listdir(at)


def a_typed_restart_opens_a_store_that_is_back(make):
    a = make("alpha")
    _, plug_in = store_on_disk(a)
    daemon = Terminal(a, "daemon", "run")  # Unlike "start", this does not watch for the disk.
    eventually(lambda: "is running" in a.run("daemon", "status", code=None), what="the daemon")
    plug_in()
    assert "attached after" not in Terminal(a, "daemon", "restart").finish()
    assert read(a.path("f")) == b"kept"
    a.run("daemon", "stop")
    daemon.finish()


@pytest.mark.slow(3)
def a_revoked_keeper_is_asked_when_it_joins_again(make):
    a, b = pair(make)
    b.run("keep", "docs", "all")
    same(a, b)
    a.run("revoke", "beta")
    eventually(lambda: "revoked" in b.run("status", code=None), what="the revocation")
    joining = Terminal(b, "join", a.invite(), b.dir)
    assert "keeps a full copy if it fits" in joining.accept_defaults().finish()
    assert b.status()["keeps"]


@pytest.mark.slow(2)
def rules_edited_on_two_devices(make):
    a, b = pair(make)
    with Server(a) as server:
        def save(text, shown=None, local=False):
            shown = shown or server.call("rules_get", folder="docs", local=local)
            return server.call("rules_set", folder="docs", local=local, text=text,
                               fingerprint=shown["fingerprint"]).get("exit", 0)

        outdated = server.call("rules_get", folder="docs")
        write(b.path(".peerfsignore"), b"theirs\n")
        same(a, b)
        assert save("mine\n", outdated) == CONFLICT and save("#include more\n") == USAGE
        assert read(a.path(".peerfsignore")) == b"theirs\n"
        b.run("pause")
        write(b.path(".peerfsignore"), b"offline\n")
        assert save("*.o\n") == 0
        eventually(lambda: not any(device.status()["files_unsealed"] for device in (a, b)))
        b.run("resume")
        buttons(server, "Show the conflicts")
        eventually(lambda: sorted(map(read, glob.glob(a.path(".*peerfsignore*")))) ==
                   [b"*.o\n", b"offline\n"], what="both edits")
        assert save("secret\n", local=True) == 0
        write(a.path("secret"), b"")
        assert ".peerfsignore.local" in a.run("why", a.path("secret"))
        os.unlink(a.path(".peerfsignore"))
        write(f"{a.home}/outside", b"text\n")
        os.symlink(f"{a.home}/outside", a.path(".peerfsignore"))
        assert server.call("rules_get", folder="docs").get("exit") == REFUSED


@pytest.mark.slow(2)
def the_recovery_key_is_only_in_one_reply(make):
    a, _ = pair(make)
    with Server(a) as server:
        button, = buttons(server, "Print a recovery key")
        assert server.call("fix", id=button["id"]).get("exit") == USAGE
        assert start(server, "recovery", folder="docs")["exit"] == USAGE
        _, headers, body = server.request("POST", "/api/recovery",
                                          json.dumps({"folder": hexed("docs")}))
        lines = json.loads(body)["output"]
        assert headers["Cache-Control"] == "no-store" and "error" in server.call("job", job=1)
        assert not any("memfd" in os.path.realpath(fd)
                       for fd in glob.glob(f"/proc/{server.process.pid}/fd/*"))
        assert lines[-2] not in a.log_text() + json.dumps(server.call("overview"))
    c = desktop(make, "gamma")
    with Server(c) as server:
        job = start(server, "recover", {"code": "\n".join(lines)}, path=c.dir,
                    at=f"127.0.0.1:{a.port}")
        reply(server, job, "folder", hexed("yes"))
        for _ in "alpha", "beta":
            reply(server, job, "your own computer?", True)
        assert pause_of(server, job).get("exit") == 0
        assert lines[-2] not in output_of(server, job)
    assert c.status()["role"] == "admin"


@pytest.mark.slow(2)
def the_listener_has_none_of_these_operations(make):
    a = make("alpha")
    a.create()
    with Server(a) as local, Listener(a, "--edit", "--links") as listener:
        for operation in ("fix job directories rules_get rules_set cache_get cache_set cache_unset "
                          "history_get history_set history_preview limit_get limit_set "
                          "evict_unused recovery recover start_daemon leave create join pair keep "
                          "revoke dht_set").split():
            for body in ("{}", '{"questions": true}'):
                request = "POST", f"/api/{operation}", body
                assert [local.request(*request)[0], listener.request(*request)[0],
                        local.request(*request, {"Authorization": ""})[0]] == [200, 404, 403]
        assert not {"jobs", "buttons", "digest", "home"} & set(listener.call("overview"))


@pytest.mark.slow(12)
def buttons_and_settings_in_the_browser(make):
    a, b = desktop(make, "alpha"), make("beta")
    a.create()
    b.join(a.invite())
    with Server(a) as server, Browser() as browser:
        def go(*labels):
            for label in labels:
                browser.activate(label)

        browser.open(server.url)
        browser.wait_for("note", ".notes")
        assert "only admin" not in browser.texts("main")[0]
        go("Turn on autostart", "Done")
        assert starts_at_login(a)
        browser.until("!$('main').innerText.includes('next login')")
        for keeper in a, b:  # The only keeper is not advised to stop.
            keeper.run("keep", "docs", "all")
        a.await_keeper()
        a.run("config", "set", "folder.docs.keep_free", "1000T")
        write(b.path("large"), os.urandom(1 << 20))
        browser.wait_for("Reserve less")
        look_twice(browser, "low-disk")
        go("Stop keeping")
        browser.wait_for("stops keeping a full copy", ".question")
        look_twice(browser, "destructive")
        go("No", "Reserve less")
        browser.fill("[name=value]", "1 meg" + ENTER)
        browser.until("$('dialog .failure') && $('[name=value]')?.value === '1 meg'")
        browser.fill("[name=value]", "1M" + ENTER)
        go("Done")
        assert a.status()["keeps"]
        eventually(lambda: not a.status()["no_room"], what="room")

        browser.run("document.querySelector('.notes button').click()")
        go("Print a recovery key", "Create a key")
        browser.wait_for("Recovery key sheet-", ".sheet")
        look_twice(browser, "recovery")
        browser.devtools("Emulation.setEmulatedMedia", media="print")
        assert browser.texts("body")[0].strip() == browser.texts(".sheet")[0]
        browser.devtools("Emulation.setEmulatedMedia", media="")
        close(browser)

        go("docs", "Settings", "Cache size")
        for nothing in "0", "0 GB", "off", "None":
            browser.fill("[name=size]", nothing + ENTER)
            browser.wait_for("cannot be turned off", "dialog")
            browser.fill("[name=size]", "lots" + ENTER)
            browser.wait_for("expected a size", "dialog")
        browser.fill("[name=size]", "5 GB")
        look_twice(browser, "cache")
        go("Save")
        eventually(lambda: a.status()["cache_size"] == 5 * 10**9, what="the cache size")
        browser.wait_for("saved", "#notice")
        go("Settings", "Cache size")
        browser.until("$('[name=size]')?.value === '5 GB'")
        close(browser)

        found = browser.run("""return import("/rules.js").then(({ findMistakes }) =>
            findMistakes(arguments[0], '"old"', { home: "/home/a", mount: "/home/a/Team Files" }))
            """, "\n".join(SOUND_RULES + [line for line, _, _ in MISTAKES]))
        assert [(one["line"], one["patterns"]) for one in found] == [row[::2] for row in MISTAKES]
        assert all(row[1] in one["cause"] for one, row in zip(found, MISTAKES)), found
        for typed, label, saved in [(a.path("Private"), "Correct and save", b"/Private\n"),
                                    ("Doe, J", "Save as typed", b"Doe, J\n")]:
            go("Settings", "Rules for this")
            browser.fill("textarea", typed)
            go("Save")
            browser.wait_for("not saved", "dialog")
            look_twice(browser, "mistake")
            go(label)
            browser.until("!$('dialog[open]')")
            assert read(a.path(".peerfsignore.local")) == saved
        go("Settings", "Rules for all")
        browser.fill("textarea", "*.o")
        write(a.path(".peerfsignore"), MARKUP.encode())
        go("Save")
        browser.wait_for(MARKUP, "dialog pre")
        look_twice(browser, "rules")
        go("Save")
        browser.wait_for("all computers: saved", "#notice")
        assert read(a.path(".peerfsignore")) == b"*.o\n"

        go("Settings", "Leave the folder")
        look_twice(browser, "leave")
        go("Leave")
        browser.wait_for("Stay", "dialog")
        look_twice(browser, "refused")
        go("Leave anyway")
        browser.answer('Leave "docs"?', "Yes")
        go("Done")
        browser.wait_for("my first computer")
        assert read(a.path("large")) == read(b.path("large"))
        a.run("daemon", "stop")
        go("Start peerfs", "Done", "Join a folder", "Use a recovery paper")
        for name, text in [("code", "apple"), ("at", f"127.0.0.1:{b.port}"), ("path", "~/new")]:
            browser.fill(f"[name={name}]", text)
        go("Continue")
        browser.wait_for("Invalid recovery paper", "dialog")
        look_twice(browser, "recover")
        assert not (complaints := browser.complaints()), complaints
