# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""The table of operations.  A scene is a folder that is large in one respect, and its rows.

Device a keeps everything, and b fetches on demand.  world.py explains the words of the commands.
tests/bench/test_sweep.py fails if a command or a route has no row and is not in UNTIMED.
"""

import contextlib
import os
import random
import urllib.parse
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import calls
from filesystems import state
from meter import wait_until
from timed_rows import Page, Row, job, queries, query, request, route, touch
from webpage import PASSWORD, hexed
from world import Failure, World

UNTIMED = {
    "bench/bucket/bucket.py times buckets": ["bucket set", "bucket wait", "bucket unset"],
    "they change the user's session": ["autostart"],
    "they run in the foreground what daemon start runs": ["serve", "daemon run", "daemon hook"],
    "their time is that of the password hash": ["passphrase", "unlock", "lock", "web password"],
    "they only carry a command": ["job", "fix"],
}
FILE_BYTES, PER_DIRECTORY = 2000, 20
MASS_FILES = 1000  # their removal raises an alert
COPY = "cp -a $PLAIN/tree $OUT"
COPY_TENTH = "cp -a $PLAIN/tree/1 $OUT"
FIND, DU = "find $PLAIN -size +9M", "du -s $PLAIN"
READ_ALL = "tar -c -C $PLAIN . | b2sum"
NOW = "$A/.peerfs/at/@$(date +%s)"
# A tenth that a row may remove.
SPARE = "rm -rf $A/spare; cp -a $PLAIN/tree/1 $A/spare; pushed"
REMOVED = f"{SPARE}; rm -r $A/spare"
# It is no mass change if a device removes files that it has just written.
MASS_CHANGE = "d=$(mktemp -d -p $B); cp -a $PLAIN/tree $d; b wait; rm -r $A/${d##*/}; pushed"
STOP, START = "a daemon stop", "a daemon start"
# The process id gives the builds and sizes, which take turns, a port that is probably free.
WEB_ON, WEB_OFF = "a web on docs --listen 127.0.0.1:$((10000 + $$ % 10000))", "a web off"

GUEST = ("[ -d mnt-c ] || { c init --name c --listen 127.0.0.1:0;"
         "c join $(a invite $A/tree/2 --guest --for c --print) $HOME/mnt-c --keep;"
         "c wait --pulled; }")
APP = "$A/apps/0"
NEW_KEY = f"echo KEY=$$ >{APP}/.env"


class Scene(NamedTuple):
    name: str
    fill: Callable[[World], None]
    rows: list[Row]

    def title(self, row: Row) -> str:
        return f"{self.name}: {row.name}"


# ---- the folders ----

def write_tree(top: Path, count: int) -> None:
    """Write count files into the directories 0 to 9, each of which has a tenth."""
    generator = random.Random(count)
    for number in range(count):
        directory = top / str(number % 10) / str(number // 10 // PER_DIRECTORY)
        directory.mkdir(parents=True, exist_ok=True)
        (directory / f"{number}.txt").write_text(generator.randbytes(FILE_BYTES // 2).hex())


def share(world: World) -> None:
    """Create the folder, with a directory "small" that is the same at both sizes."""
    world.shell("a create docs $A --keep; b join $(a invite docs --print) $B --on-demand;"
                "mkdir $A/small; for n in $(seq 20); do seq $n 900 >$A/small/$n.txt; done; pushed")


def fill_plain(world: World) -> None:
    write_tree(world.plain / "tree", world.count)


def fill_tree(world: World) -> None:
    share(world)
    fill_plain(world)
    world.shell("cp -a $PLAIN/tree $A; pushed")


def fill_members(world: World) -> None:
    share(world)
    write_tree(world.plain / "tree", max(world.count, MASS_FILES))
    world.shell("cp -a $PLAIN/tree $A; pushed")


def fill_wide(world: World) -> None:
    share(world)
    for top in world.a.mount, world.plain:
        (top / "wide").mkdir()
        for number in range(world.count * 10 // 3):
            os.mknod(top / "wide" / f"{number}.jpg")
    world.shell("pushed")


def fill_history(world: World) -> None:
    share(world)
    for _ in range(world.count // 3):
        (world.a.mount / "small/new").write_bytes(os.urandom(FILE_BYTES))
        (world.a.mount / "small/new").rename(world.a.mount / "small/letter")
    world.shell("pushed")


def fill_conflicts(world: World) -> None:
    share(world)
    names = [f"both/{number}.txt" for number in range(max(world.count // 15, 4))]
    text = "".join(f"line {number}\n" for number in range(20))
    (world.a.mount / "both").mkdir()
    for name in names:
        (world.a.mount / name).write_text(text)
    world.shell("pushed; b pause")
    for name in names:
        (world.a.mount / name).write_text("first\n" + text)
        (world.b.mount / name).write_text(text + "last\n")
    world.shell("b resume; pushed")


def fill_ignored(world: World) -> None:
    share(world)
    rules = [f"*.type{number}\n/place{number}/**/out\n" for number in range(world.count // 100)]
    (world.a.mount / ".peerfsignore").write_text("".join(rules) + "modules/\n")
    write_tree(world.plain / "tree", world.count // 5)
    world.shell("pushed; mkdir $A/work; cp -a $PLAIN/tree $A/work/modules")


def fill_personal(world: World) -> None:
    """A colleague keeps the folder, in which each of many projects has a personal .env."""
    fill_plain(world)
    world.shell("a create docs $A --keep; a recovery --print --paper;"
                "b join $(a invite docs --print --for Ben) $B --keep; pushed; cp -a $PLAIN/tree $A")
    for number in range(world.count // 30):
        app = world.a.mount / "apps" / str(number)
        app.mkdir(parents=True)
        (app / "main.py").write_text(f"print({number})\n")
        (app / ".env").write_text(f"KEY={os.urandom(16).hex()}\n")
    if state(world.a.mount / "apps/0/.env") != "ignored":
        raise Failure("a new .env is not personal")
    world.shell("a wait --copies 1; pushed")


# ---- the rows ----

def emblems(directory: str) -> Row:
    """Ask what a file manager asks about the first entries of a directory."""
    def ask(world: World) -> None:
        for name in os.listdir(world.a.mount / directory)[:200]:
            for key in "sync", "state", "pin", "claim":
                with contextlib.suppress(OSError):  # not every entry has every attribute
                    os.getxattr(world.a.mount / directory / name, f"user.peerfs.{key}")

    return Row(f"emblems of {directory}", ask, False, before=touch)


def watched(command: str) -> Row:
    return job(f'PEERFS_HOME=$HOME/a "$PEERFS" {command} & for n in $(seq 10); do sleep 0.1;'
               "seq $n 900 >$A/note; done; kill $!", name=f"a {command}, during ten saves")


def read_version(page: Page) -> None:
    version = page.ask("versions", "small/1.txt")["versions"][0]
    page.ask("contents", "", inode=version["inode"], version=version["version"])


def use_link(page: Page) -> None:
    link = page.ask("link_create", "small/1.txt", seconds=3600)
    page.ask("link_list")
    page.ask("link_resume", id=link["id"])
    page.ask("link_revoke", id=link["id"])


def log_out(page: Page) -> None:
    page.ask("logout")
    page.server.log_in(PASSWORD)


def edit_rules(page: Page) -> None:
    rules = page.ask("rules_get", folder="docs", local=True)
    page.ask("rules_set", folder="docs", local=True, fingerprint=rules["fingerprint"],
             text=f"{os.urandom(4).hex()}\n")


def crossing(name: str, source: str, target: str) -> Row:
    """Write a file, and wait until the other side of the guest's directory has it."""
    def cross(world: World) -> None:
        text, copy = os.urandom(8).hex(), world.top / target

        def has_crossed() -> bool:
            with contextlib.suppress(FileNotFoundError):
                return copy.read_text() == text
            return False

        (world.top / source).write_text(text)
        wait_until(name, has_crossed, 0.1)

    return Row(name, cross, True, before=GUEST, aim="growth 2")


def receive_files(page: Page) -> None:
    link = page.server.device.json("link", "docs/small", "--receive")
    url = urllib.parse.urlsplit(link["url"]).path
    for number in range(20):
        status = page.server.request("PUT", f"{url}/{hexed(str(number))}", os.urandom(20_000))[0]
        if status >= 300:
            raise Failure(f"an upload through a link ended with status {status}")


def file_routes(kind: str, zip_aim: int) -> list[Row]:
    """Return the rows that the page and the phone have in common."""
    return [
        request(kind, "GET /", lambda page: page.get("/")),
        route(kind, "overview"),
        route(kind, "list_sorted", "", sort="name"),
        route(kind, "list_sorted", "small", sort="name"),
        route(kind, "list_entry", "small/1.txt"),
        route(kind, "versions", "small", below=True),
        route(kind, "changes", "small", since_ms=0),
        request(kind, "search", lambda page: page.search("77.txt"), reference=FIND),
        request(kind, "file", lambda page: page.download("file", "small/1.txt")),
        route(kind, "outcome", url="./none"),
        request(kind, "zip of a tenth", lambda page: page.download("zip", "tree/1"),
                reference="cd $PLAIN/tree; zip -0qr - 1", aim=f"ref. {zip_aim}"),
        request(kind, "mkdir", lambda page: page.ask("mkdir", os.urandom(4).hex())),
        request(kind, "upload_check and upload of 20 files", lambda page: [
            page.upload(f"{kind}{number}", 20_000) for number in range(20)], True),
        route(kind, "upload_directory", "small"),
        request(kind, "rename", lambda page: page.ask("rename", "tree/2", to_hex=hexed("docs/2")),
                True, after="mv $A/2 $A/tree"),
        request(kind, "delete a tenth", lambda page: page.delete("spare"), True, SPARE),
        request(kind, "put_back a tenth", lambda page: page.ask("put_back", "spare"), True, REMOVED,
                reference=COPY_TENTH)]


def reading(device: str, mount: str) -> list[Row]:
    """Return the commands whose cost differs between a keeper and another device."""
    commands = ("status", "status --json", "status ~/small", "status ~/small/1.txt", "ls ~",
                "ls ~/small", "why ~/small/1.txt", "du ~/small", "holders ~/small/1.txt", "metrics",
                "conflicts", "versions ~/small/1.txt", "changes ~/small", "wait --pulled")
    return [*queries(*(f"{device} {command.replace('~', mount)}" for command in commands)),
            query(f"finding {device} doctor"),
            *(query(f"{device} {command} {mount}", reference=DU) for command in ("du", "why"))]


TREE = [
    *reading("a", "$A"), *reading("b", "$B"), emblems("."), emblems("small"),
    query("du -s $A", reference=DU, aim="none, but the next row refers to it"),
    query("finding a wait --ready --timeout 60", aim="elapsed 1.5 s, plus 25 times that of du"),
    query("b wait", before="head -c 9000 /dev/urandom >$B/photo"),
    query("a changes --since 1h", reference=FIND),
    query("a changes", reference=FIND), query("a versions $A", reference=FIND),
    *queries("a status --verbose", "a peers", "a devices", "a claims", "a own", "a log", "a limit",
             "a config list", "a config get device.name", "a config check", "a daemon status",
             "a bucket status", "a version", "a help --all", "a top --once --interval 0.1s",
             "a --complete status ''", "a invite docs --print; a invite docs --revoke",
             "a label b Ben", "a until b 2w; a until b never", "a copies docs 1",
             "a config set folder.docs.keep_versions 31d; a config unset folder.docs.keep_versions",
             "a peers add 127.0.0.1:9; a peers remove 127.0.0.1:9", "a rename anna; a rename a",
             "a role b reader; a role b writer", "finding a approve b",
             "a claim $A/small/2.txt; a release $A/small/2.txt",
             "b pause; b resume; b wait --pulled"),
    job("a recovery docs --print"), watched("events"), watched("events --changes"),
    *file_routes("page", 5),
    route("page", "why", "small/1.txt"), request("page", "contents", read_version),
    request("page", "directories", lambda page: page.ask("directories", path_hex=hexed("/usr"))),
    request("page", "rules_get and rules_set", edit_rules),
    request("page", "an action", lambda page: page.ask("limit_get", folder=hexed("docs"))),
    *file_routes("phone", 6),
    request("phone", "link_create, link_list, link_resume and link_revoke", use_link),
    request("phone", "logout and login", log_out),
    job("a web --print --idle 1s"),
    query(f"ls -l {NOW}/small"), query(f"find {NOW}/ -size +9M", reference=FIND),
    query("find $A -size +9M", reference=FIND),
    job("tar -c -C $A/tree 3 | wc", reference="tar -c -C $PLAIN/tree 3 | wc"),
    job("cp -a $A/tree/1 $A/twin", reference=COPY_TENTH),
    job("b fetch $B/tree/4", reference=COPY_TENTH),
    job("b evict $B/tree/4", before="b fetch $B/tree/4"),
    job("b pin $B/tree/5; b wait --pulled", reference=COPY_TENTH),
    job("b unpin $B/tree/5", before="b pin $B/tree/5"),
    job("a restore $A/small/3.txt", before="echo new >$A/small/3.txt"),
    job("a restore $A/spare", before=REMOVED, reference=COPY_TENTH),
    job("a restore $A/tree/6 --at now --to $OUT", reference=COPY_TENTH, aim="ref. 4"),
    job("a purge $A/small/4.txt --yes", before="rm $A/small/4.txt"),
    job("a gc --dry-run", reference=FIND), job("a gc", reference=FIND),
    job("a scrub", reference=READ_ALL),
    job("a umount docs; a mount docs"), job("a daemon restart"),
    job(STOP, after=START), job(START, before=STOP),
    job("a fsck docs", before=STOP, reference=READ_ALL, after=START),
    job("a fsck docs --rebuild", before=STOP, reference=READ_ALL, after=START),
    job("a export docs $OUT/docs", before=STOP, reference=COPY, after=START),
    job("a store move docs $HOME/moved", before=STOP, after=START),
    job("b keep docs all; b wait --pulled", reference=COPY, after="b keep docs none"),
    job("b leave docs --keep-files", reference=COPY)]

MEMBERS = [
    job(WEB_ON, name="a web on", after=WEB_OFF), job(WEB_OFF, before=WEB_ON),
    *(query(command, before=WEB_ON, after=WEB_OFF)
      for command in ("a web login", "a link $A/tree", "a link $A/small --receive", "a links")),
    job("a create film $HOME/film --like docs", after="a leave film --force", aim="growth 2"),
    job("a peers", before="b pause; rm -rf $A/new; cp -a $PLAIN/tree/1 $A/new",
        after="b resume; pushed", aim="growth 2"),
    job("b reject a --yes", before=MASS_CHANGE), job("b accept a", before=MASS_CHANGE),
    job("b join $(a invite docs --print) $B --on-demand; b wait --pulled",
        before="b leave docs --force"),
    job("c init --name c --listen 127.0.0.1:0"),
    job("a retire c", before="[ -d c ] || c init --name c --listen 127.0.0.1:0;"
        "c join $(a invite docs --print) $HOME/mnt-c --on-demand"),
    job("a revoke b --yes")]

ADOPTION = [
    job("a create docs $A --keep --adopt", before="cp -a $PLAIN/tree $A", reference=COPY)]

WIDE = [
    query("a ls $A/wide", reference="ls -l $PLAIN/wide", aim="ref. 4"),
    query("a du $A/wide", reference=DU, aim="growth 18"),
    query("a versions $A/wide", aim="growth 3"),
    *queries("a status", "a ls $A", "a why $A/wide/2.jpg", "a changes $A/wide/2.jpg",
             "a changes --since 1h"),
    query("ls -l $A/wide", reference="ls -l $PLAIN/wide"),
    query("ls -l $B/wide", reference="ls -l $PLAIN/wide"),
    query("ls -f $A/wide", before="mktemp -p $A/wide", reference="ls -f $PLAIN/wide"),
    query(f"ls -l {NOW}/wide", reference="ls -l $PLAIN/wide"),
    emblems("."), route("page", "list_sorted", "wide", sort="modified"),
    job("a restore $A/wide/3.jpg", before="rm $A/wide/3.jpg"),
    job("rm -r $A/wide", reference="rm -r $PLAIN/wide", aim="growth 22")]

HISTORY = [
    query("a status", aim="growth 2.5"),
    *queries("finding a doctor", "a limit", "a ls $A/small", "a du $A", "a why $A/small/letter",
             "a versions $A/small/letter", "a versions $A/small", "a changes $A/small/1.txt",
             "a changes --since 1h", "a peers", f"cat {NOW}/small/letter"),
    emblems("small"), route("page", "overview"),
    job("b evict $B/small/letter", before="cat $B/small/letter"),
    job("a restore $A/small/letter"), job("a gc --older-than 0")]

CONFLICTS = [
    *queries("a status", "a conflicts", "finding a doctor", "a metrics", "a ls $A/both",
             "a why $A/both/0.txt"),
    emblems("both"), route("page", "overview"), route("page", "conflicts", folder="docs"),
    job("a resolve $A/both/0.txt --keep mine"), job("a resolve $A/both/1.txt --merge"),
    job("a resolve $A/both --all --keep theirs")]

IGNORED = [
    *queries("a status", "a ls $A --ignored", "a du $A", "a why $A/work/modules",
             "a ignore apply $A --dry-run", "mv $A/work $A/moved; mv $A/moved $A/work"),
    emblems("work"), route("page", "local_entries", "work/modules"),
    route("page", "ignored_paths", "", limit=10),
    job("cp -a $PLAIN/tree $A/modules", reference=COPY),
    job("cp -a $PLAIN/tree $A/shared", reference=COPY),
    job("mv $A/work/modules/1 $A/work/shared", reference=COPY_TENTH),
    job("a ignore apply $A --yes", before="echo >$A/.peerfsignore", reference=COPY)]

PERSONAL = [
    job(f"{NEW_KEY}; a wait --pushed", name="save a .env", aim="growth 2"),
    *(query(command, before=NEW_KEY, aim="growth 2")
      for command in (f"a versions {APP}/.env", f"a why {APP}/.env")),
    *(query(command, before=NEW_KEY) for command in ("a status", "finding a doctor")),
    route("page", "personal_versions", "apps/0/.env"), route("page", "personal_removed", ""),
    route("page", "personal_contents", "apps/0/.env", at_ms=1 << 47),
    job(f"a restore {APP}/.env", before=f"{NEW_KEY}; rm {APP}/.env", aim="growth 2"),
    job("a restore $A/apps/1", before="rm -r $A/apps/1", aim="growth 2")]

OUTSIDERS = [
    request("gateway", "20 files through a receiving link", receive_files, True, aim="growth 2"),
    job("a invite $A/tree/1 --guest --for Gus --print", reference=COPY_TENTH),
    crossing("a change reaches a guest", "mnt-a/tree/2/0/offer", "mnt-c/0/offer"),
    crossing("a guest's change comes back", "mnt-c/0/answer", "mnt-a/tree/2/0/answer"),
    query("a status", before=f"{GUEST}; date +%N >$A/note")]

SCENES = [Scene("tree", fill_tree, TREE), Scene("members", fill_members, MEMBERS),
          Scene("adoption", fill_plain, ADOPTION), Scene("wide", fill_wide, WIDE),
          Scene("history", fill_history, HISTORY), Scene("conflicts", fill_conflicts, CONFLICTS),
          Scene("ignored", fill_ignored, IGNORED), Scene("personal", fill_personal, PERSONAL),
          Scene("outsiders", fill_tree, OUTSIDERS), Scene("calls", share, calls.ROWS)]
