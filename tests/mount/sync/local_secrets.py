# SPDX-License-Identifier: MIT
"""An ignored file stays on its device, however it is edited or copied."""

import io
import os
import re
import shutil
import subprocess
import tarfile

import pytest

from adopting import put
from devices import eventually, pair, read, write
from local_files import RULES, SECRET, alone, arrives, colleagues, has_leaked, shell, stays_here
from papers import make_own
from reports import SecretShared, is_ignored

LONG = b"".join(b"# %d\n" % k for k in range(600))  # too long to travel with its record


def notes(device):
    return [problem for problem in device.status()["problems"]
            if problem["id"] == "ignore_mismatch"]


def note(device):
    [only] = notes(device)
    assert only["severity"] == "note"
    return only["text"] + " " + only["detail"]


def unpack(device, files):
    """Unpack an archive with the files in this order."""
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))
    subprocess.run(["tar", "-xC", device.dir], input=archive.getvalue(), check=True)


def files_of_editors_follow_their_subject(make):
    one = alone(make, {"older.key": b"shared"})
    put(one.dir, {RULES: b".env\n*.key\n", ".env": SECRET})
    expected = {".env.swp": True, ".env~": True, "#.env#": True, "..env.kate-swp": True,
                ".unsaved.key.swp": True, "older.key~": False, ".notes.swp": False,
                "..env.un~": True, ".notes.un~": False}
    assert {name: stays_here(one, name) for name in expected} == expected
    write(one.path(".env.enc"), b"encrypted")
    assert not is_ignored(one, ".env.enc")
    os.unlink(one.path(".env~"))
    shell(one, "ln .env .env~")
    assert is_ignored(one, ".env~")
    mismatches = one.status()["ignore_mismatches"]["entries"]
    assert [entry["path"] for entry in mismatches] == ["older.key"]


def numbered_backups_share_nothing(make):
    a, b = pair(make)
    put(a.dir, {RULES: b".env\n", ".env": SECRET, "template": b"empty"})
    shell(a, "cp --backup=numbered .env .env --force; cp --backup=numbered template .env")
    assert read(a.path(".env.~1~")) == read(a.path(".env.~2~")) == SECRET
    assert is_ignored(a, ".env.~1~") and is_ignored(a, ".env.~2~")
    assert not has_leaked(a, b)


def a_longer_form_of_an_ignored_name_stays_here(make):
    a, b = pair(make)
    put(a.dir, {RULES: b"keys.yml\n", "keys.yml": SECRET})
    shell(a, "sed -i.bak s/^/A/ keys.yml; mv keys.yml.bak keys.yml.old; ln keys.yml old-keys.yml;"
             "mv keys.yml keys.ymlAb12Cd.bck; cp keys.ymlAb12Cd.bck keys.yml;"
             "rm keys.ymlAb12Cd.bck; cp keys.yml keys.yml.save")
    a.run("daemon", "restart")
    assert "2 backups of ignored files stay on this computer" in note(a)
    assert "ignore apply" not in a.run("status") + a.run("why", a.path("keys.yml.old"))
    a.run("ignore", "apply", a.dir, "--yes")
    assert not has_leaked(a, b)
    write(a.path(RULES), b"keys.yml\n!*.old\n")
    a.run("ignore", "apply", a.dir, "--yes")
    arrives(b, "keys.yml.old", SECRET)
    store = b.status()["store"]
    b.stop()
    assert subprocess.run(["grep", "-rqaF", "peerfs.origin", store], check=False).returncode == 1


def an_exception_shares_a_file_with_a_longer_name(make):
    one = alone(make, {RULES: b"Untitled\n", "Untitled": b"text"})
    shell(one, "mv Untitled Untitled-thesis.odt")
    assert is_ignored(one, "Untitled-thesis.odt")
    shell(one, f"echo '!Untitled-thesis.odt' >>{RULES}")
    one.run("ignore", "apply", one.dir, "--yes")
    assert not is_ignored(one, "Untitled-thesis.odt")


def a_finished_file_is_shared_whatever_its_name(make):
    one = alone(make, {"notes.txt": b"old"})
    put(one.dir, {RULES: b"*.part\ntmp/\nnotes\n", "film.part": b"", "tmp/report": b"",
                  "tmp/table": b"", "notes": b"new"})
    shell(one, "mv film.part film; mv tmp/report report.pdf; ln tmp/table table.csv;"
               "mv notes notes.txt")
    names = "film", "report.pdf", "table.csv", "notes.txt"
    assert not [name for name in names if is_ignored(one, name)]


def pack_bytes(device):
    packs = os.path.join(device.status()["store"], "packs")
    return sum(os.path.getsize(os.path.join(top, name))
               for top, _, names in os.walk(packs) for name in names)


def a_large_temporary_file_shares_nothing(make):
    a, b = pair(make)
    b.run("keep", b.dir, "all")
    put(a.dir, {RULES: b"table\n", "table": b"Miller\n" + os.urandom(1 << 20)})
    shell(a, "LC_ALL=C sed -i s/Miller/Millar/ table")
    a.run("wait", "--pushed")
    b.run("wait", "--pulled")
    sizes = re.findall(r"[\d.]+ MiB", b.run("versions", b.dir))
    assert is_ignored(a, "table") and not sizes
    assert pack_bytes(b) < 1 << 20


def a_download_to_an_ignored_name_shares_nothing(make):
    a, b = pair(make)
    b.run("keep", b.dir, "all")
    put(a.dir, {RULES: b"*.dump\n"})
    for name in "a.dump.part", "b.dump.crdownload", "tmpab12cd":
        write(a.path(name), SECRET + os.urandom(20 << 20))
        os.rename(a.path(name), a.path(name + ".dump"))
        assert is_ignored(a, name + ".dump")
    a.run("wait", "--pushed")
    b.run("wait", "--pulled")
    assert pack_bytes(b) < 1 << 20


def a_temporary_name_shares_nothing(make):
    a, b = pair(make)
    put(a.dir, {RULES: b".env\n", ".env": SECRET})
    shell(a, 'sed -i s/$/1/ .env; t=$(mktemp -p .); cat .env >"$t"; mv "$t" .env;'
             "cat .env >.env.tmp; mv .env.tmp .env; cat .env >.env.new; mv .env.new .env;"
             "echo 0a1 >add; echo '> B' >>add; patch -s .env add")
    assert read(a.path(".env")) == b"B\n" + SECRET + b"1"
    assert not has_leaked(a, b)
    shell(a, "cp .env handed-over.tmp; rm handed-over.tmp")
    assert has_leaked(a, b)


def rsync_shares_no_large_ignored_file(make, tmp_path):
    a, b = pair(make)
    large = os.urandom(1 << 20)
    put(a.dir, {RULES: b".env\n*.key\n"})
    put(str(tmp_path / "source"), {".env": large, "big.key": large, "env": large[1:]})
    shell(a, f"rsync -r {tmp_path}/source/ .; umask 077; echo A= >.env.sample")
    arrives(b, "env", large[1:])
    arrives(b, ".env.sample", b"A=\n")
    assert read(a.path(".env")) == read(a.path("big.key")) == large
    assert not re.search(r"\.(env|big\.key)\.(?!sample)", b.run("versions", b.dir))

    shell(a, f"mktemp .unfinished.key.XXXXXX >{tmp_path}/name")
    assert is_ignored(a, (tmp_path / "name").read_text().strip()) and not notes(a)


def a_name_that_extends_an_ignored_one_is_shared_if_it_stays(make):
    a, b = pair(make)
    put(a.dir, {RULES: b".env\n", ".env": SECRET, ".env.enc": b"encrypted"})
    arrives(b, ".env.enc", b"encrypted")


@pytest.mark.slow(2)
def the_advised_merge_leaves_ignored_files_alone(make):
    """git does not ignore the key, so a stash of all untracked files would share and remove it."""
    a, b = pair(make)
    put(a.dir, {RULES: b"*.pem\n", "app/both": b"1\n", "app/gone": b"1\n"})
    shell(a, "cd app; git init -qb main; git add .; git commit -qm one")
    a.run("wait", "--pushed")
    b.run("wait", "--pulled")
    shell(b, "cd app; git fsck; git status")
    write(a.path("app/key.pem"), SECRET)
    a.run("pause", "docs")
    for device in a, b:
        shell(device, f"cd app; echo new >'of {device.name}'; git add of*; git commit -qm new")
    shell(b, "cd app; echo 2 >>both; git rm -q gone; git commit -qam more")
    a.run("resume", "docs")
    b.run("wait", "--pushed")
    a.run("wait", "--pulled")
    merge, = re.findall(r"(?m)^ +(git .*)$", a.run("conflicts"))
    a.run("resolve", a.path("app"), "--keep", "both")
    shell(a, "cd app; export GIT_MERGE_AUTOEDIT=no GIT_PAGER=cat;" + merge)
    shell(a, "cd app; git branch --merged | grep -q conflict")
    assert sorted(os.listdir(a.path("app"))) == [".git", "both", "key.pem", "of alpha", "of beta"]
    assert read(a.path("app/both")) == b"1\n2\n"
    shell(a, "cd app; git diff --quiet HEAD; ! git cat-file -e $(git hash-object key.pem)")


PROJECT = {"shop/.netrc": SECRET, "shop/keys/deep/a": SECRET, "shop/main.py": b"code",
           "shop/.git/HEAD": b"head", "shop/" + RULES: b".netrc\nkeys/\n"}


@pytest.mark.parametrize("then", ["nothing", "wait", "restart", "umount"])
def a_copy_obeys_its_late_rule_file(make, then):
    a, b = pair(make)
    unpack(a, PROJECT)
    if then == "wait":
        a.run("wait", "--pushed")
    if then == "restart":
        a.run("daemon", "restart")
    if then == "umount":
        a.run("umount", a.dir)
        a.run("mount", "docs")
    arrives(b, "shop/main.py", b"code")
    assert not has_leaked(a, b)
    assert sorted(os.listdir(b.path("shop"))) == [".git", RULES, "main.py"]
    assert {name: read(a.path(name)) for name in PROJECT} == PROJECT
    assert not notes(a)


def a_large_file_of_a_copy_obeys_a_late_rule_file(make):
    a, b = pair(make)
    unpack(a, {"shop/vault": os.urandom(1 << 20), "shop/" + RULES: b"vault\n"})
    arrives(b, "shop/" + RULES, b"vault\n")
    if not is_ignored(a, "shop/vault"):
        raise SecretShared("shop/vault")


def a_crash_during_a_copy_loses_nothing(make):
    a, b = pair(make)
    pid = a.pid()
    unpack(a, PROJECT)
    a.kill(pid)
    a.start()
    assert {name: read(a.path(name)) for name in PROJECT} == PROJECT
    arrives(b, "shop/main.py", b"code")


@pytest.mark.parametrize("where", ["", "shop/"])
def rules_outlive_their_file(make, where):
    a, b = pair(make)
    put(a.dir, {where + RULES: b"*.pem\n"})
    arrives(b, where + RULES, b"*.pem\n")
    assert stays_here(b, where + "bobs.pem")
    os.unlink(a.path(where + RULES))
    assert not notes(a)
    assert stays_here(a, where + "first.pem")
    assert where + RULES + " was removed" in note(a) and "empty" in note(a)
    assert "was removed" in a.run("why", a.path(where + "first.pem"))
    eventually(lambda: not os.path.exists(b.path(where + RULES)), what="the removal")
    assert stays_here(b, where + "theirs.pem")
    a.stop()
    a.start()
    assert stays_here(a, where + "second.pem")
    b.run("pause")  # It never sees the empty file.
    write(a.path(where + RULES), b"")
    os.unlink(a.path(where + RULES))
    assert not stays_here(a, where + "third.pem")
    b.run("resume")
    arrives(b, where + "third.pem", SECRET)
    assert not stays_here(b, where + "fourth.pem")


def a_checkout_overrules_a_removed_rule_file(make):
    one = alone(make, {"paper/text": b""})
    shell(one, "cd paper; git init -qb main; git add .; git commit -qm start; git switch -qc old;"
               "mkdir figures; touch a.pdf figures/b; git add .; git commit -qm figures;"
               f"git switch -q main; printf '*.pdf\\nfigures/\\nclones/\\n' >{RULES}; git add .;"
               "git commit -qm rules; mkdir figures; touch figures/draft; git switch -q old;"
               "git clone -q . clones/c")
    assert not is_ignored(one, "paper/a.pdf") and not is_ignored(one, "paper/figures/b")
    assert is_ignored(one, "paper/clones/c/a.pdf") and is_ignored(one, "paper/figures/draft")
    assert stays_here(one, "paper/new.pdf")


def a_removed_rule_ends_with_its_directory_and_unshares_nothing(make):
    one = alone(make, {"older.pem": b"shared", "shop/" + RULES: b"*.pem\n"})
    write(one.path(RULES), b"/older.pem\n")
    assert "ignore_mismatches" in one.status()
    os.unlink(one.path(RULES))
    assert "ignore_mismatches" not in one.status()
    shutil.rmtree(one.path("shop"))
    assert not stays_here(one, "shop/new.pem")


def each_colleague_keeps_their_env_file(make):
    ann, bob = colleagues(make)
    write(ann.path(".env.example"), b"TOKEN=")
    shell(ann, f"cp .env.example .env; sed -i s/TOKEN=/{SECRET.decode()}/ .env")
    assert stays_here(ann, "app/.env.local") and stays_here(ann, ".env.swp")
    assert not has_leaked(ann, bob)
    assert stays_here(bob, "bobs/.env")
    assert ann.status()["personal_at_risk"][0]["count"] == 2 and not notes(ann)
    assert "ignore apply " + ann.path(".env") in ann.run("why", ann.path(".env"))
    ann.run("leave", "docs", code=None)
    assert ".env" in ann.error.split()
    ann.run("ignore", "apply", ann.dir, "--yes")
    assert is_ignored(ann, ".env")
    ann.stop()
    ann.start()
    assert stays_here(ann, "other/.env")
    write(ann.path(RULES + ".local"), b"!.env\n")
    assert not stays_here(ann, "third/.env")
    ann.run("ignore", "apply", ann.dir, "--yes")
    arrives(bob, ".env", SECRET)
    assert is_ignored(ann, "app/.env.local")


def a_shared_exception_shares_no_personal_file(make):
    ann, bob = colleagues(make)
    write(bob.path(RULES), b"!.env\n!blog/**\n")
    arrives(ann, RULES, b"!.env\n!blog/**\n")
    assert stays_here(ann, ".env") and stays_here(ann, "blog/.envrc")
    assert ann.json("why", ann.path(".env"))["personal"]["versions"] == 1
    assert "2 personal files stay on this computer despite a shared ! line: .env" in note(ann)
    assert "peerfs ignore apply " + ann.path(".env") in ann.run("status", code=None)
    for path in ann.dir, ann.path("blog"):
        ann.run("ignore", "apply", path, "--yes")
    assert "Check that it has no secret" in ann.run("ignore", "apply", ann.path(".env"), code=2)
    write(ann.path(".env"), b"PORT=1")
    ann.run("ignore", "apply", ann.path(".env"), "--yes")
    shell(ann, "sed -i s/1/2/ .env")
    arrives(bob, ".env", b"PORT=2")
    assert not has_leaked(ann, bob)


def a_save_through_any_name_shares_no_personal_file(make):
    ann, bob = colleagues(make)
    write(ann.path(".env"), b"OLD=1\n" + SECRET)
    shell(ann, "grep -v OLD .env >x && mv x .env; echo text >notes")
    arrives(bob, "notes", b"text\n")
    assert read(ann.path(".env")) == SECRET + b"\n" and not has_leaked(ann, bob)


def an_env_file_that_is_set_aside_stays_here(make):
    ann, bob = colleagues(make)
    write(ann.path(".env"), SECRET)
    shell(ann, "cp .env .env.bak; sed -i.old s/^/A/ .env; mv .env .env.off")
    assert ann.status()["personal_files"]["count"] == 3
    assert ann.status()["verdict"] != "ignore_mismatch"
    shell(ann, "mv .env.off .env; echo TOKEN= >.env.sample")
    arrives(bob, ".env.sample", b"TOKEN=\n")
    assert not has_leaked(ann, bob)


def every_env_file_is_personal_except_a_template(make):
    ann, bob = colleagues(make)
    write(ann.path(".env"), SECRET)
    shell(ann, "cp .env .env.development.local; cp .env .env.prod; cp .env .envrc;"
               "sed -i-e s/^/A/ .env; mv .env.prod prod.env.prod; mv .env .env.example;"
               "echo TOKEN= >.env.prod.sample")
    arrives(bob, ".env.prod.sample", b"TOKEN=\n")
    assert not has_leaked(ann, bob)


def an_env_file_at_a_path_that_was_shared_long_ago_is_personal(make):
    ann, bob = make("ann"), make("bob")
    ann.create()
    write(ann.path(".env"), b"revoked")
    ann.run("versions", ann.path(".env"))
    os.unlink(ann.path(".env"))
    bob.join(ann.invite("--for", "bob", "--with-history"))
    eventually(lambda: "would be ignored" in ann.run("why", ann.path(".env"), code=None))
    assert stays_here(ann, ".env")


@pytest.mark.parametrize("how", ["git add", "index first", "index last", "renamed"])
def an_env_file_with_tracked_contents_is_shared(make, how, tmp_path):
    ann, bob = colleagues(make)
    start = "git init -q; echo defaults >.env; git add .env; git commit -qm start"
    outside = f"(cd {tmp_path}; {start}); mkdir app"
    shell(ann, {
        "git add": f"mkdir app; cd app; {start}",
        "index first": f"{outside}; cp -r {tmp_path}/.git app; cp {tmp_path}/.env app",
        "index last": f"{outside}; cp {tmp_path}/.env app; cp -r {tmp_path}/.git app",
        "renamed": f"{outside}; cp -r {tmp_path}/.git app; rsync {tmp_path}/.env app"}[how])
    arrives(bob, "app/.env", b"defaults\n")
    assert not notes(ann)


def a_path_in_the_index_shares_no_env_file(make):
    ann, bob = colleagues(make)
    shell(ann, "git init -q app; cd app; echo TOKEN= >.env.example; git add .;"
               "git commit -qm start; cp .env.example .env.local")
    write(ann.path("app/.env"), SECRET)
    arrives(bob, "app/.env.example", b"TOKEN=\n")
    bob.run("wait", "--pulled")
    shell(bob, "cd app; git update-index --add --cacheinfo "
               "100644,$(git hash-object .env.example),.env")
    eventually(lambda: "git tracks 1 personal file" in ann.run("status", code=None))
    shell(ann, "cd app; touch .env.example; git add .env.example")
    assert is_ignored(ann, "app/.env.local") and not has_leaked(ann, bob)
    shell(ann, "cd app; git checkout .env")
    arrives(bob, "app/.env", b"TOKEN=\n")
    assert not notes(ann)


def an_env_file_stays_here_once_a_colleague_is_invited(make):
    ann, bob = make("ann"), make("bob")
    ann.create()
    invitation = ann.invite("--for", "bob")
    assert stays_here(ann, ".env")
    bob.join(invitation)
    assert not has_leaked(ann, bob)


def the_env_file_of_a_team_stays_shared(make):
    ann, bob = colleagues(make)
    put(ann.dir, {RULES + ".local": b"!.env\n", "app/.env": b"one"})
    write(ann.path(RULES + ".local"), b"")
    shell(ann, "sed -i s/one/two/ app/.env; rm -r app; mkdir app; echo three | tee app/.env")
    arrives(bob, "app/.env", b"three\n")
    shell(ann, "mv app/.env .env.local")
    arrives(bob, ".env.local", b"three\n")
    origin = ann.home + "/origin"
    shell(ann, f"git init -q {origin}; (cd {origin}; echo tracked >.env; git add .env;"
               f"git commit -qm start); git clone -q --template= {origin} clone")
    arrives(bob, "clone/.env", b"tracked\n")
    assert not notes(ann)


def the_env_file_of_one_person_follows_her(make):
    a, b = pair(make)
    make_own(a, b)
    eventually(lambda: not a.status()["keeps_env_personal"], what="the returned yes")
    write(a.path(".env"), SECRET)
    arrives(b, ".env", SECRET)


@pytest.mark.slow(3)
def new_files_wait_for_a_rule_file(make):
    a, b = pair(make)
    b.run("umount", b.dir)
    eventually(lambda: "unmounted from" in b.log_text(), what="the end of the mount")
    b.run("config", "set", "folder.docs.working_set", "0")
    put(a.dir, {"shop/" + RULES: LONG + b"*.key\n", "shop/old": b"old"})
    a.run("wait", "--pushed")
    a.stop()
    b.run("mount", "docs")
    assert stays_here(b, "shop/deploy.key") and not stays_here(b, "outside")
    write(b.path("outside"), b"")
    put(b.dir, {"shop/new/code": b"code"})
    shell(b, "sed -i s/old/saved/ shop/old; echo renamed >shop/a.tmp; mv shop/a.tmp shop/a")
    assert is_ignored(b, "shop/new/code") and is_ignored(b, "shop/a")
    assert not is_ignored(b, "shop/old") and not notes(b)
    b.stop()
    a.start()
    b.start()
    arrives(a, "shop/new/code", b"code")
    arrives(a, "shop/a", b"renamed\n")
    assert is_ignored(b, "shop/deploy.key") and not os.path.exists(a.path("shop/deploy.key"))
