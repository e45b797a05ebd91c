# SPDX-License-Identifier: MIT
"""One scenario that uses every command, metric, attribute and operation of the web page.

tests/contracts/record.py runs it with a release, and tests/mount/cli/contracts.py compares.
A step that the release lacks goes under "if self.recorded", which is empty while recording.  It
must not affect the answers of the other steps.  After changing one of those, record them again.
The operations of the web page are free to change.  They must succeed, but are not recorded.

The keeper is "nas", and "laptop" fetches on demand.  Each is mounted on mnt-NAME.
"""

import errno
import json
import os
import random
import re

import s3_mock
from contract import Observer, metric_facts
from daemons import await_versions
from devices import eventually, free_port, read, write
from webpage import PASSWORD, Listener, Server, hexed, request

EXEMPT_COMMANDS = {
    "autostart": "needs systemd; system/units.py runs it",
    "daemon hook": "only the units of the same version call it",
    "daemon run": "becomes the daemon, which prints no JSON",
}
ATTRIBUTES = "state pin local_bytes progress holders version author claim sync".split()
TEXT = b"1\n2\n3\n4\n5\n"
MASS_CHANGE = 1010  # files


def hexed_all(**parameters):
    return {key: hexed(value) for key, value in parameters.items()}


def outcome(function, *arguments):
    """Return the result of a system call as text, or the name of its error."""
    try:
        return (function(*arguments) or b"").decode()
    except OSError as error:
        return errno.errorcode[error.errno]


class Scenario(Observer):
    def __init__(self, make, recorded):
        super().__init__(recorded)
        self.nas, self.laptop, self.vps, self.spare = map(make, ("nas", "laptop", "vps", "spare"))
        os.chdir(os.path.dirname(self.nas.home))
        for device in self.nas, self.laptop, self.vps, self.spare:
            device.environ["HOME"] = os.getcwd()
        self.version = self.nas.json("version")["version"]
        self.page = None

    def play(self):
        for chapter in (self.fresh, self.alone, self.shared, self.contents, self.settings,
                        self.claims, self.browsing, self.listening, self.conflicts, self.history,
                        self.helper, self.mounts, self.keeper_away, self.members, self.leaving,
                        self.pairing, self.bucket, self.mass_change):
            self.chapter = chapter.__name__
            chapter(self.nas, self.laptop)
        self.page.stop()

    def settle(self):
        """Wait until both devices have all changes, and the laptop knows that the keeper has."""
        for device in self.laptop, self.nas:
            eventually(device.connected, what="a connection")
            device.run("wait", "docs", "--pushed")
        for device in self.laptop, self.nas:
            device.run("wait", "docs", "--pulled")
        self.laptop.await_keeper()
        self.laptop.run("wait", "docs", "--copies", "1")

    def metrics(self, device):
        def observe():
            text = device.run("metrics")
            return text, metric_facts(text)

        self.step(f"metrics of {device.name}", observe, only_reads=True)

    def attributes(self, path, names=ATTRIBUTES):
        """Read attributes.  Each decimal or hexadecimal number counts as N."""
        def observe():
            values = {name: outcome(os.getxattr, path, "user.peerfs." + name) for name in names}
            return values, {(name, "=" + "_".join(re.sub(r"\b[0-9a-f]+\b", "N", value).split()))
                            for name, value in values.items()}

        self.step(f"attributes of {path}", observe, only_reads=True)

    def act(self, name, **parameters):
        return self.call(self.page, name, **hexed_all(**parameters))

    def finish_job(self, name, job):
        eventually(lambda: "exit" in self.page.call("job", **job), what="the end of " + name)
        self.call(self.page, "job", **job)

    # ---- the chapters ----

    def fresh(self, nas, _):
        self.ask(nas, "version", "init", "config check", "help status")
        self.ask(nas, "status", "peers", "daemon status", "serve --check", "nonsense",
                 "status --nonsense", "config get nonsense", "join peerfs1:xx dir", fails=True)
        self.note("options", {
            (command["name"].replace(" ", "-"), f"--{option['name']}{'=' * bool(option['value'])}")
            for command in self.run(nas, "help")["commands"] for option in command["options"]})

    def alone(self, nas, _):
        os.makedirs("mnt-nas/dir")
        for name in "text", "dir/1", "dir/2", "dir/3", "dir/4":
            write(nas.path(name), TEXT)
        write("mnt-nas/big", random.randbytes(300_000))
        self.do(nas, "daemon start", "create docs mnt-nas --adopt --keep")
        await_versions(nas)
        self.ask(nas, "status", "why mnt-nas/big")
        self.do(nas, "create docs other", "wait docs --copies 1", "evict mnt-nas/big",
                "leave docs", "status nonsense", fails=True)
        self.do(nas, "invite docs --print", "invite docs --revoke", "invite docs --out invitation")

    def shared(self, nas, laptop):
        self.do(laptop, "join --file invitation mnt-laptop --on-demand")
        self.settle()
        self.ask(laptop, "status", "status mnt-laptop/big", "status mnt-laptop/dir", "ls docs",
                 "why mnt-laptop/big", "holders mnt-laptop/big", "peers", "devices",
                 "du mnt-laptop/big mnt-laptop/dir", "du --local docs", "changes", "top --once",
                 "log --lines 1", "daemon status", "serve --check", "metrics", "bucket status")
        self.do(laptop, "wait docs --pushed", "wait docs --pulled", "wait docs --copies 1")
        self.ask(nas, "status docs --verbose")
        for path in "mnt-laptop/big", "mnt-laptop/dir", "mnt-nas/big":
            self.attributes(path)
        self.metrics(nas)
        self.metrics(laptop)
        port = free_port()
        exporter = self.start(laptop, "metrics --serve --listen 127.0.0.1:{port}", port=port)
        exporter.expect("address")
        status, fields, _ = request(port, "GET", "/metrics")
        self.note("GET /metrics", {("status", str(status)), ("type", fields.get_content_type())})
        exporter.terminate()

    def contents(self, nas, laptop):
        self.do(nas, "role laptop admin")
        eventually(lambda: laptop.status()["role"] == "admin", what="the new role")
        self.do(laptop, "fetch mnt-laptop/big", "pin mnt-laptop/big")
        self.attributes("mnt-laptop/big")
        self.do(laptop, "evict mnt-laptop/big", "fetch mnt-laptop/missing", fails=True)
        self.do(laptop, "unpin mnt-laptop/big", "evict docs", "fetch docs", "copies docs 2")
        self.settle()
        self.do(laptop, "evict mnt-laptop", fails=True)
        self.do(laptop, "copies docs 1")
        self.settle()
        self.do(laptop, "evict docs --force")
        self.note("set user.peerfs.pin", {
            (value, "=" + outcome(os.setxattr, "mnt-laptop/big", "user.peerfs.pin", value.encode()))
            for value in ("evict", "keep", "auto", "nonsense")})
        self.do(laptop, "keep docs all", "wait docs --pulled", "keep docs none", "scrub")
        write("mnt-laptop/build.o", TEXT)
        write("mnt-laptop/.peerfsignore", b"*.o\n")
        self.settle()
        self.ask(laptop, "ignore apply docs --dry-run")
        self.do(laptop, "ignore apply docs --yes")
        os.unlink("mnt-laptop/build.o")

    def settings(self, nas, laptop):
        self.do(laptop, "config set folder.docs.cache_size 1G", "config get folder.docs.cache_size",
                "config unset folder.docs.cache_size", "limit docs --up 1M", "limit",
                "limit docs --up any", "peers add 127.0.0.1:{port}",
                "peers remove 127.0.0.1:{port}", "rename laptop", port=nas.port)
        settings = self.run(laptop, "config list")["settings"]
        self.note("configuration keys", {("keys", setting["key"]) for setting in settings})

    def claims(self, nas, laptop):
        self.settle()
        self.do(laptop, "claim mnt-laptop/text")
        self.settle()
        self.ask(nas, "claims", "why mnt-nas/text")
        self.attributes("mnt-nas/text")
        self.do(nas, "claim mnt-nas/text", "release mnt-nas/text", fails=True)
        self.do(laptop, "release mnt-laptop/text", "claim mnt-laptop/text -- true")

    def browsing(self, _, laptop):
        self.settle()
        web = self.start(laptop, "web --print")
        web.expect("address")
        web.terminate()
        page = self.page = Server(laptop)
        self.call(page, "overview")
        for operation, path in [("why", laptop.path("big")), ("list_sorted", "docs"),
                                ("list_entry", "docs/big")]:
            self.call(page, operation, path_hex=hexed(path))
        self.call(page, "changes", path_hex=hexed("docs"), since_ms=0)
        self.call(page, "search", path_hex=hexed("docs"), words="big")
        version = self.call(page, "versions", path_hex=hexed("docs/text"))["versions"][0]
        self.call(page, "contents", path_hex=hexed(laptop.dir), **version)
        self.call(page, "file", path_hex=hexed("docs/big"))
        for action in "pin", "unpin", "evict":
            self.act(action, path=laptop.path("big"))
        self.act("keep", path=laptop.dir, what="none")
        self.call(page, "upload_check", path_hex=hexed("docs/new"), size=3)
        write(laptop.path("new"), b"abc")
        self.act("invite", folder="docs", role="reader")
        for action in "uninvite", "pause", "resume":
            self.act(action, folder="docs")

    def listening(self, nas, _):
        self.settle()
        self.do(nas, "web on docs --listen 127.0.0.1:0", "link docs", "links", "web login",
                "web off")
        self.do(nas, "web password", typed=PASSWORD)
        with Listener(nas, "--edit", "--links") as page:
            page.request("POST", "/login", json.dumps({"password": PASSWORD}))
            self.call(page, "overview")
            self.edit_and_share(page)

    def edit_and_share(self, page):
        self.call(page, "mkdir", path_hex=hexed("docs/made"))
        self.call(page, "rename", path_hex=hexed("docs/made"), to_hex=hexed("docs/renamed"))
        plan = self.call(page, "delete", path_hex=hexed("docs/new"), dry_run=True)
        self.call(page, "delete", path_hex=hexed("docs/new"), stamp=plan["stamp"])
        self.call(page, "put_back", path_hex=hexed("docs/new"))
        self.call(page, "zip", path_hex=hexed("docs/dir"))
        link = self.call(page, "link_create", path_hex=hexed("docs/text"), seconds=3600)
        self.call(page, "link_list")
        self.call(page, "link_revoke", id=link["id"])
        self.call(page, "logout")

    def conflicts(self, nas, laptop):
        self.settle()
        events = self.start(laptop, "events")
        events.expect("first")
        self.do(laptop, "pause")
        eventually(lambda: not nas.connected() and not laptop.connected(), what="the partition")
        for device, text in (nas, b"0\n" + TEXT), (laptop, TEXT + b"6\n"):
            for name in "1234":
                write(device.path("dir", name), text)
            await_versions(device)
        self.do(laptop, "resume")
        self.settle()
        events.expect("conflict", type="conflict")
        events.terminate()
        self.ask(laptop, "conflicts", "why mnt-laptop/dir/1",
                 "resolve mnt-laptop/dir/1 --merge --dry-run")
        self.do(laptop, "resolve mnt-laptop/dir/1 --merge", "resolve mnt-laptop/dir/2 --keep mine")
        self.settle()
        eventually(lambda: len(laptop.json("conflicts")["conflicts"]) == 2, what="two conflicts")
        first, second = self.call(self.page, "conflicts", folder="docs")["conflicts"]
        for action, conflict in ("merge_preview", first), ("merge", first), ("resolve", second):
            self.call(self.page, action, path=hexed(laptop.dir) + conflict["path_hex"],
                      keep=hexed("mine"), fingerprint=conflict["fingerprint"])

    def history(self, nas, laptop):
        write("mnt-laptop/text", b"second version")
        for name in "123":
            os.unlink(laptop.path("dir", name))
        self.settle()
        self.ask(laptop, "versions mnt-laptop/text", "versions mnt-laptop/dir", "changes")
        self.attributes("mnt-laptop/.peerfs/at/now", ["time"])
        self.do(laptop, "restore mnt-laptop/text --at now --to .", "restore mnt-laptop/text",
                "restore mnt-laptop/dir/1", "restore docs --unreadable")
        laptop.run("restore", laptop.path("dir/2"))
        self.settle()
        self.do(nas, "gc --dry-run", "purge mnt-nas/dir/3 --dry-run", "purge mnt-nas/dir/3 --yes")
        self.settle()
        self.do(nas, "gc docs --older-than 0")

    def helper(self, nas, _):
        nas.run("invite", "docs", "--role", "helper", "--out", "for-helper")
        serve = self.start(self.vps, "serve --file for-helper")
        serve.expect("joined")
        self.do(nas, "keep docs all --helper vps")
        nas.await_keeper()
        self.do(nas, "wait docs --copies 1", "wait docs --helper")
        eventually(lambda: not self.vps.status()["problems"], what="the helper to catch up")
        self.ask(self.vps, "status", "serve --check")
        self.metrics(self.vps)
        self.do(nas, "keep docs none --helper vps")
        self.settle()
        self.do(nas, "revoke vps")
        serve.terminate()

    def mounts(self, nas, _):
        self.do(nas, "umount docs", "mount docs", "umount mnt-nas", "mount --all", "daemon restart")
        self.do(nas, "fsck docs", "mount nonsense", fails=True)

    def keeper_away(self, nas, laptop):
        laptop.run("fetch", "docs")
        write("mnt-nas/remote", random.randbytes(300_000))
        self.settle()
        laptop.run("evict", "mnt-laptop/remote")
        self.do(nas, "daemon stop")
        eventually(lambda: not laptop.connected(), what="the end of the connection")
        self.ask(laptop, "status", "why mnt-laptop/remote")
        self.do(laptop, "wait docs --copies 1")
        self.do(laptop, "evict mnt-laptop/big", fails=True)
        write("mnt-laptop/unsent", random.randbytes(300_000))
        await_versions(laptop)
        self.do(laptop, "evict mnt-laptop/unsent", "evict mnt-laptop/unsent --force",
                "wait docs --copies 1 --timeout 1", "leave docs", fails=True)
        self.ask(nas, "doctor", fails=True)
        self.do(nas, "fsck docs", "fsck docs --rebuild", "export docs exported",
                "store move docs moved")
        self.do(nas, "passphrase", typed=f"{PASSWORD}\n{PASSWORD}\n")
        self.do(nas, "unlock", typed=PASSWORD + "\n")

    def members(self, nas, laptop):
        self.settle()
        write("key", " ".join(self.run(nas, "recovery --print docs")["words"]).encode())
        self.do(nas, "recovery --print --all")
        self.do(self.spare, "recovery --restore mnt-spare --file key --at 127.0.0.1:{port}",
                port=nas.port)
        self.spare.run("wait", "docs", "--pushed")
        self.settle()
        nas.run("invite", "docs", "--print")  # so that the list has an entry
        self.do(nas, "label spare cat", "invite docs --list")
        self.do(nas, "approve spare", fails=True)
        self.do(nas, "own spare yes", "own")
        self.do(nas, "role spare writer")
        self.do(nas, "until spare 2w")
        self.act("until", device="spare", date="never", folder="docs")
        self.settle()
        self.act("role", device="spare", role="reader", folder="docs")
        self.settle()
        self.spare.stop()
        eventually(lambda: nas.connected() == 1, what="the end of the connection")
        self.do(nas, "retire spare")
        self.do(nas, "retire nobody", "accept laptop", "reject laptop", fails=True)
        self.settle()
        sheet = next(peer for peer in laptop.json("peers")["peers"] if peer["sheet"])
        laptop.run("revoke", sheet["device"], "docs", "--yes")

    def leaving(self, nas, laptop):
        self.settle()
        self.do(laptop, "leave docs --keep-files")
        assert read("mnt-laptop/big") == read("mnt-nas/big")
        os.rename("mnt-laptop", "kept")
        self.do(nas, "leave docs --force")

    def pairing(self, nas, laptop):
        laptop.run("create", "web", "web")
        self.do(nas, "create docs mnt-nas --keep")
        laptop.join(nas.invite())
        invite = self.start(laptop, "invite web --role writer")
        join = self.start(nas, "join {code} paired --on-demand --at 127.0.0.1:{port}",
                          code=invite.expect("code")["code"], port=laptop.port)
        join.expect("fingerprint")
        invite.expect("fingerprint")
        invite.answer("y")
        for command in invite, join:
            command.expect("result")
            command.finish()
        self.do(nas, "leave web")
        laptop.run("leave", "web", "--force")
        self.page_settings(laptop)

    def page_settings(self, laptop):
        laptop.run("create", "own", "own")
        self.call(self.page, "directories", path_hex=hexed(os.getcwd()))
        rules = self.call(self.page, "rules_get", folder="own")
        self.call(self.page, "rules_set", folder="own", text="*.o\n",
                  fingerprint=rules["fingerprint"])
        self.act("cache_set", folder="own", size="1G")
        for name in "cache_get", "cache_unset", "recovery":
            self.act(name, folder="own")
        key = laptop.json("recovery", "--print", "own")["name"]
        self.act("owner_key", folder="own", key=key)
        self.act("offer", device=self.nas.json("status")["device"], folder="own")
        self.act("own_set", device=self.nas.json("status")["device"], answer="no")
        self.act("own_get")
        self.call(self.page, "retire", questions=True, device=hexed("nobody"))
        self.act("dht_set", answer="no")
        key = "\n".join(self.act("replace_key", folder="own")["output"])
        self.run(laptop, "recovery --paper", typed=key)
        paper = "\n".join(self.act("replace_paper")["output"])
        owner = laptop.status("own")["owner_key"]["name"]
        assert owner in paper and owner not in key
        self.act("address_add", address="127.0.0.1:9")
        self.call(self.page, "keep_helper", fails=True, **hexed_all(device="nas", folder="own"))
        job = self.call(self.page, "paper", questions=True)
        eventually(lambda: self.page.call("job", **job).get("exit"), what="the refusal")
        self.finish_job("start_daemon", self.call(self.page, "start_daemon", questions=True))
        self.page.act("pause", folder="own")
        button, = (one for one in self.page.call("overview")["buttons"]
                   if one["label"] == "Resume syncing")
        self.finish_job("fix", self.call(self.page, "fix", id=button["id"]))
        job = self.call(self.page, "leave", folder=hexed("own"), questions=True, force=True)
        eventually(lambda: "question" in self.page.call("job", **job), what="the question")
        self.call(self.page, "job", **job)
        self.page.call("job", question=1, answer=True, **job)
        self.finish_job("leave", job)

    def bucket(self, nas, laptop):
        # The recorded status lists an offer.  That of "own" may have ended with its folder.
        laptop.run("create", "offered", os.path.abspath("offered"))
        laptop.run("invite", "offered", "--to", "nas")
        eventually(lambda: "offered" in [offer["folder"] for offer in nas.status()["offers"]],
                   what="the offer")
        write("mnt-nas/big", random.randbytes(300_000))
        self.settle()
        with s3_mock.Mock() as server:
            nas.environ |= server.env
            self.do(nas, "bucket set docs s3://{s3.bucket}/docs --endpoint {s3.endpoint}",
                    "bucket wait", s3=server)
            self.ask(nas, "bucket status", "status")
            self.metrics(nas)
            self.do(nas, "bucket unset docs")
        laptop.run("leave", "offered", "--force")

    def mass_change(self, nas, laptop):
        def remove_all():
            for name in names:
                os.unlink(nas.path(name))
            self.settle()
            eventually(lambda: laptop.status()["alerts"], what="the alert")

        names = [str(number) for number in range(MASS_CHANGE)]
        for name in names:
            write(laptop.path(name), b"x")
        self.settle()
        remove_all()
        self.ask(laptop, "status")
        for action in "accept", "reject":
            self.call(self.page, action, fails=True, fingerprint="0",
                      **hexed_all(device="nas", folder="docs"))
        self.do(laptop, "reject nas --yes")
        self.settle()
        eventually(lambda: len(os.listdir(nas.dir)) > MASS_CHANGE, what="the restored files")
        remove_all()
        self.do(laptop, "accept nas")
        self.do(nas, "lock")
