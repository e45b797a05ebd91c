# SPDX-License-Identifier: MIT
"""The commands "link" and "links", and links that receive files."""

import glob
import json
import os
import re
import urllib.parse

import pytest

from devices import eventually, free_port, helper, read, write
from findings import problems_in
from small_disks import fill, free_bytes, small_store
from uploads import MIB, PoorLine, begin_put, checksum_of, partial_sizes
from web_layout import PHONE, close, look, shows
from webpage import ENTER, PASSWORD, Browser, Gateway, Listener, Server, hexed

DATA = os.urandom(2 * MIB + 5)
SCANNED = 1561982400
MARKUP = "<img src=x onerror=alert(1)>&amp;'\".txt"


@helper
def route(link):
    return urllib.parse.urlsplit(link["url"]).path.removeprefix(".")


@helper
def check(server, link, name, size, **more):
    body = json.dumps({"name_hex": hexed(name), "size": size, **more})
    return json.loads(server.request("POST", f"{route(link)}/check", body)[2])


@helper
def send(server, link, name, data, headers=None):
    """Return all that the outsider sees of the reply, except its date."""
    status, reply, body = server.request("PUT", f"{route(link)}/{hexed(name)}", data, headers)
    return status, body, {key: value for key, value in reply.items() if key != "Date"}


@helper
def inbox(device, link):
    return device.path(link["path"].removeprefix("docs/"))


@helper
def contents(top):
    return {name: read(f"{top}/{name}") for name in os.listdir(top)}


def the_command_makes_lists_and_ends_links(make):
    a = make("alpha")
    a.create()
    os.mkdir(a.path("d"))
    write(a.path("d/f"), b"text")
    os.symlink("d/f", a.path("pointer"))
    a.run("link", a.path("d/f"), code=9)  # There is no gateway.
    with Gateway(a) as server:
        printed = a.run("link", a.path("d/f"))
        assert "works only on this computer" in printed and "warns about the certificate" in printed
        file, directory = {"url": printed.splitlines()[0]}, a.json("link", "docs/d")
        assert file["url"].startswith(server.url)
        assert server.get(route(file))[::2] == (200, b"text")
        assert server.get(route(directory))[1]["Content-Type"] == "application/zip"
        for code, *words in [(10, a.path("none")), (10, a.home), (9, a.path("pointer")),
                             (2, "docs/d", "--expires", "400d"), (2, "docs/d", "--limit", "1M"),
                             (2, "docs/d", "--receive", "--limit", "0"),
                             (10, "docs/none", "--receive")]:
            a.run("link", *words, code=code)
        assert sorted(os.listdir(a.dir)) == ["d", "pointer"] and os.listdir(a.path("d")) == ["f"]
        assert file["url"] in a.run("links")
        a.run("links", "--revoke", file["url"])
        a.run("links", "--revoke", file["url"], code=10)
        assert server.get(route(file))[0] == 404
    assert [(link["id"], link["served"]) for link in a.json("links")["links"]] == [
        (directory["id"], False)]
    with Gateway(a) as server:
        a.run_umount()
        whole = a.json("link", "docs")
        assert server.get(route(directory))[0] == server.get(route(whole))[0] == 200
        a.run("leave", "docs", "--yes", "--force")
        a.create()
        assert server.get(route(whole))[0] == 404, "the folder only has the same name"


def the_commands_print_no_json_unless_asked(make):
    a = make("alpha")
    a.create()
    write(a.path("f"), b"text")
    for command in (f"web on docs --listen {free_port()}", "link docs/f", "link docs --receive",
                    "links", "web login", "web login --list", "web login --revoke alpha",
                    "web off"):
        printed = a.run(*command.split())
        assert printed and "{" not in printed, command


def an_ignored_path_gets_no_link(make):
    a = make("alpha")
    a.create()
    write(a.path(".peerfsignore"), b"*.o\n/out\n")
    os.mkdir(a.path("out"))
    for name in "n.o", "out/f":
        write(a.path(name), b"text")
    with Gateway(a):
        for words in ([a.path("n.o")], ["docs/n.o"], ["docs/out"], ["docs/out/f"],
                      ["docs/out", "--receive"]):
            a.run("link", *words, code=9)
            assert "is ignored" in a.error and "peerfs why" in a.error, words
        a.run("link", a.path("none.o"), code=10)
    assert os.listdir(a.path("out")) == ["f"] and a.json("links")["links"] == []


def a_link_ends_with_the_login_that_made_it(make):
    def from_page():
        return server.call("link_create", path_hex=hexed("docs/f"), seconds=3600)

    def work():
        return [server.get(route(link))[0] == 200 for link in (own, old, first, second)]

    a = make("alpha")
    a.create()
    write(a.path("f"), b"text")
    with Listener(a, "--links") as server:
        own, old, first = a.json("link", a.path("f")), from_page(), from_page()
        record, = glob.glob(f"{a.home}/data/web/*/links/{old['id']}")
        write(record, json.dumps({key: value for key, value in json.loads(read(record)).items()
                                  if key not in ("login", "folder_id")}).encode())  # as of 0.10.0
        assert len(a.json("links")["links"]) == 3
        assert own["id"] not in str(server.call("link_list"))
        assert "error" in server.call("link_revoke", id=own["id"])
        server.call("logout")
        server.log_in(PASSWORD)
        second, third = from_page(), from_page()
        a.run("links", "--revoke", third["id"])
        assert server.get(route(third))[0] == 404 and work() == [True, True, False, True]
        a.run("web", "password", typed=PASSWORD)
        assert work() == [True, False, False, False]
        assert [link["id"] for link in a.json("links")["links"]] == [own["id"]]


def listing_links_ends_no_password(make):
    """Somebody is revoked from a folder that the password does not open."""
    a, b = make("alpha"), make("beta")
    a.create()
    write(a.path("f"), b"text")
    a.run("create", "other", f"{a.dir}-other")
    b.join(a.run("invite", "other", "--print", "--for", "eve").strip())
    with Listener(a, "--links") as server:
        link = server.call("link_create", path_hex=hexed("docs/f"), seconds=3600)
        a.run("revoke", "beta", "other")
        assert [one["id"] for one in a.json("links")["links"]] == [link["id"]]
        assert server.get(route(link))[0] == server.log_in(PASSWORD) == 200
    a.run("umount", "other")


@pytest.mark.slow(3)
@pytest.mark.parametrize("is_away", [False, True])
@pytest.mark.parametrize("removal", ["revoke", "retire", "until"])
def a_computer_that_is_out_serves_nothing(make, removal, is_away):
    """One that was away learns of it only from a member's refusal."""
    a, b = make("alpha"), make("beta")
    a.create()
    b.join(a.invite())
    write(b.path("f"), b"text")
    with Gateway(b, "--uploads", "--links") as server:
        b.run("web", "password", typed=PASSWORD)
        assert server.log_in(PASSWORD) == 200
        phones = [server, server.phone(), server.phone("client", "docs", "--until", "1w")]
        links = [b.json("link", "docs/f"), b.json("link", "docs"),
                 phones[2].call("link_create", path_hex=hexed("docs/f"), seconds=3600),
                 box := b.json("link", "docs", "--receive")]
        assert [server.get(route(link))[0] for link in links] == [200] * 4
        assert all(phone.folders() for phone in phones)
        eventually(lambda: read(a.path("f")) == b"text" and os.path.isdir(inbox(a, box)))
        if is_away:
            b.stop()
        if removal == "until":
            eventually(lambda: a.run("until", "beta", "1s", "docs", code=None) and a.code == 0)
            eventually(lambda: '"ended"' in json.dumps(a.json("devices")))
        else:
            a.run(removal, "beta", "--force" if removal == "retire" else "--yes")
        if is_away:
            b.start()
        eventually(lambda: {"revoked", "retired", "refused"} & set(problems_in(b.json("status"))))

        assert [server.get(route(link))[0] for link in links] == [404] * 4
        assert send(server, box, "contract", b"")[0] == 403 and not os.listdir(inbox(b, box))
        assert [phone.folders() for phone in phones] == [None] * 3
        assert server.log_in(PASSWORD) == 403
        assert [link["served"] for link in b.json("links")["links"]] == [False] * 3
        for words in (["link", "docs/f"], ["link", "docs", "--receive"],
                      ["web", "login", "client", "docs", "--until", "1w"]):
            b.run(*words, code=9)
            assert "peerfs status" in b.error
        if removal == "until":
            a.run("until", "beta", "1w", "docs")
            eventually(lambda: [server.get(route(link))[0] for link in links] == [200] * 4)


def a_reader_takes_no_files(make):
    a, b = make("alpha"), make("beta")
    a.create()
    b.join(a.invite())
    write(b.path("f"), b"text")
    with Gateway(b, "--uploads") as server:
        b.run("web", "password", typed=PASSWORD)
        assert server.log_in(PASSWORD) == 200
        phones = [server, server.phone("client", "docs", "--until", "1w", "--role", "writer")]
        link, box = b.json("link", "docs/f"), b.json("link", "docs", "--receive")
        assert [phone.folders() for phone in phones] == [{"docs": True}] * 2
        with begin_put(server, f"{route(box)}/{hexed('running')}", 2, {}) as upload:
            upload.send(b"1")
            a.run("role", "beta", "reader")
            eventually(lambda: b.json("status")["folders"][0]["role"] == "reader")
            upload.send(b"2")
            assert upload.getresponse().status == 403
        assert server.get(route(box))[0] == 404 and send(server, box, "new", b"")[0] == 403
        assert [phone.folders() for phone in phones] == [{"docs": False}] * 2
        assert server.get(route(link))[::2] == (200, b"text")
        a.run("role", "beta", "writer")
        eventually(lambda: send(server, box, "later", b"")[0] == 201)
        eventually(lambda: os.listdir(inbox(a, box)) == ["later"])


def an_outsider_only_adds_files(make):
    a = make("alpha")
    a.create()
    write(a.path(".peerfsignore"), b"*.key\n")
    with Gateway(a) as server, Server(a) as local:
        link, other = (a.json("link", a.dir, "--receive", "--limit", "20") for _ in range(2))
        top = inbox(a, link)
        assert os.listdir(top) == [] and top != inbox(a, other)
        write(f"{top}/taken", b"mine")
        assert check(server, link, "taken", 4) == check(server, link, "free", 4)
        first = send(server, link, "free", b"1234")
        assert first[0] == 201
        assert send(server, link, "taken", b"mine") == first
        assert send(server, link, "taken", b"evil", {"If-Match": "*"}) == first
        assert send(server, link, "a\u202e\n\\b", b"") == first
        for name in ("", "..", "../up", "sub/f", "CACHEDIR.TAG", "id.key", "HEAD", "x" * 256):
            assert send(server, link, name, None, {"Content-Length": "0"})[0] == 403, name
            assert "docs" not in check(server, link, name, 0)["error"]
        assert "no files with such a name" in check(server, link, "id.key", 0)["error"]
        assert send(server, link, "free", b"1234") == first, "it does not count again"
        assert send(server, link, ".git", b"", {"Peerfs-Modified": "1500000000000"}) == first
        assert os.path.getmtime(f"{top}/_git") == 1500000000
        assert "takes only 8 bytes more" in check(server, link, "large", 9)["error"]
        assert send(server, link, "large", None, {"Content-Length": "9"})[0] == 507
        with begin_put(server, f"{route(link)}/{hexed('last')}", 8, {}) as upload:
            assert send(server, link, "rival", None, {"Content-Length": "8"})[0] == 503
            upload.send(b"12345678")
            assert upload.getresponse().status == 201
        assert contents(top) == {"taken": b"mine", "taken (2)": b"evil", "free": b"1234",
                                 "a___b": b"", "_git": b"", "last": b"12345678"}
        assert "has received 6 files, 20 bytes of 20 bytes" in a.run("links")

        reading = a.json("link", top)
        assert server.get(f"/link/{link['id']}/a.zip")[0] == 404
        assert server.get(f"{route(link)}/{hexed('taken')}")[0] == 404
        assert server.get(f"/send/{reading['id']}")[0] == local.get(route(link))[0] == 404
        assert send(server, {"url": f"/send/{reading['id']}"}, "f", b"")[0] == 403
        assert send(local, other, "f", b"")[0] == 403

        with begin_put(server, f"{route(other)}/{hexed('late')}", 1, {}) as upload:
            os.rename(inbox(a, other), a.path("done"))
            os.mkdir(inbox(a, other))
            upload.send(b"x")
            assert upload.getresponse().status == 403
        brief = a.json("link", a.dir, "--receive", "--expires", "1s")
        a.run("links", "--revoke", link["url"])
        eventually(lambda: server.get(route(brief))[0] == 404)
        assert b"this link has expired" in server.get(route(brief))[2]
        assert check(server, brief, "f", 0)["error"] == "this link has expired"
        for ended in link, other, brief:
            assert send(server, ended, "after", b"")[0] == 403
        assert not os.listdir(inbox(a, other)) and not os.listdir(a.path("done"))
        a.run("links", "--revoke", other["url"])
    assert not glob.glob(f"{a.home}/data/web/*/received/*")


def a_running_upload_ends_with_its_login_or_link(make):
    a = make("alpha")
    a.create()
    with Gateway(a, "--uploads") as server:
        for headers in {}, {"Peerfs-Checksum": checksum_of(DATA)}:
            link, phone = a.json("link", a.dir, "--receive"), server.phone()
            for path, ending in [
                    (f"{route(link)}/{hexed('f')}", ["links", "--revoke", link["id"]]),
                    (f"/api/upload/{hexed(link['path'] + '/f')}",
                     ["web", "login", "--revoke", phone.token[:16]])]:
                with begin_put(server, path, len(DATA), headers | phone.authorization) as upload:
                    upload.send(DATA[:-1])
                    a.run(*ending)
                    upload.send(DATA[-1:])
                    assert upload.getresponse().status == 403, ending
                assert os.listdir(inbox(a, link)) == []


@helper
def abandon(server, device, link, data, sent):
    checksum = checksum_of(data)
    with begin_put(server, f"{route(link)}/{hexed('video')}", len(data),
                   {"Peerfs-Checksum": checksum}) as upload:
        upload.send(data[:sent])
        eventually(lambda: sent in partial_sizes(device))
    eventually(lambda: sent == check(server, link, "video", len(data),
                                     checksum=checksum).get("offset"))


@pytest.mark.slow(2)
def an_outsider_cannot_fill_the_disk(make):
    a = make("alpha")
    with small_store(a, "64m") as disk:
        a.create()
        a.run("config", "set", "folder.docs.keep_free", "40M")
        with Gateway(a, "--uploads") as server:
            assert re.search("needs 100 MiB, so .* MiB more must be freed", server.phone().call(
                "upload_check", path_hex=hexed("docs/f"), size=100 * MIB)["error"])
            assert "disk_room" not in a.json("link", a.dir, "--receive", "--limit", "1M")
            link, other = (a.json("link", a.dir, "--receive") for _ in range(2))
            eventually(lambda: "too little free" in str(check(server, link, "f", 16 * MIB)))
            abandon(server, a, link, DATA[1:], 1000)
            abandon(server, a, link, DATA, 2000)
            assert partial_sizes(a) == [2000], "a link has one partial upload"
            known = {"checksum": checksum_of(DATA), "was_sent": True}
            assert check(server, other, "video", len(DATA), **known)["offset"] == 0
            assert send(server, link, "video", DATA[2000:], {
                "Peerfs-Checksum": known["checksum"], "Peerfs-Offset": "2000"})[0] == 201
            assert check(server, link, "video", len(DATA), **known) == {"arrived": True}

            with begin_put(server, f"{route(link)}/{hexed('f')}", 3 * MIB, {}) as upload:
                write(f"{disk}/filler", bytes(free_bytes(disk) - 39 * MIB))
                upload.send(os.urandom(3 * MIB))
                assert upload.getresponse().status == 507
            write(f"{disk}/more", bytes(4 * MIB))
            eventually(lambda: json.loads(server.request(
                "POST", f"{route(link)}/open", "{}")[2])["disk_room"] == 0)
            assert "the disk has no free space" in a.run("links")
            a.run("link", a.dir, "--receive")
            assert "the disk has no free space" in a.error
            write(a.path("own"), os.urandom(4 * MIB))
            assert contents(inbox(a, link)) == {"video": DATA}


@helper
def choose(browser, files):
    for name, data in files.items():
        write(f"{browser.home}/{name}", data)
        os.utime(f"{browser.home}/{name}", (SCANNED, SCANNED))
    browser.fill("[type=file]", "\n".join(f"{browser.home}/{name}" for name in files))


@helper
def upload_namesakes(browser, top):
    """A phone calls each photo image.jpg.  Two of them have arrived before a cut."""
    files = {"c/image.jpg": b"c", "b/image.jpg": b"bb", "a/image.jpg": b"aaa",
             "d/image (2).jpg": b"dddd", "d/old.jpg": b"new"}
    for name, data in {"image.jpg": b"aaa", "image (2).jpg": b"bb", "old.jpg": b"o"}.items():
        write(f"{top}/{name}", data)
    for directory in "abcd":
        os.mkdir(f"{browser.home}/{directory}")
    choose(browser, files)
    browser.wait_for("1 name is already in use", "#uploads")
    browser.tap("Replace")
    browser.wait_for("3 uploaded, 2 already here", "#uploads")
    look(browser, "namesakes")
    assert sorted(data for name, data in contents(top).items()
                  if name.endswith(".jpg")) == sorted(files.values())
    browser.tap("Done")


@helper
def resume_on_the_page(browser, server, a):
    for name in "offer.pdf", "plan.pdf", "price list.pdf":
        write(a.path(name), b"first")
        link = server.call("link_create", path_hex=hexed(f"docs/{name}"), seconds=3600)
    os.unlink(a.path("plan.pdf"))
    os.rename(a.path("price list.pdf"), a.path("old prices.pdf"))
    write(a.path("price list.pdf"), b"second")
    browser.tap("Links")
    shows(browser, ".links strong", ["Suspended"] * 2)
    look(browser, "links-suspended")
    browser.tap("Resume docs/price list.pdf")
    browser.wait_for("a different one may have its name", "dialog")
    look(browser, "links-resume")
    browser.tap("Resume")
    shows(browser, ".links strong", ["Suspended"])
    assert server.get(route(link))[2] == b"second"


@helper
def on_a_phone(a, disk):
    with (Listener(a, "--uploads", "--links") as server, PoorLine(server) as line,
          Browser() as browser):
        link = a.json("link", a.dir, "--receive", "--limit", "3M")
        browser.resize(PHONE, 700)
        browser.open(line.url + route(link)[1:])
        browser.wait_for("The link takes 3.0 MiB more")
        look(browser, "send-start")
        filler = fill(disk, leave=9 * MIB)
        line.up = 3 * MIB // 2
        choose(browser, {"video.mp4": DATA})
        shows(browser, "[role=status]", ["0 of 1 file arrived."])
        browser.wait_for("too little free space to resume it")
        look(browser, "send-no-room")
        os.unlink(filler)
        line.cuts = 0
        browser.tap("Try again")
        choose(browser, {MARKUP: b"<script>", ".hidden": b"", "more": DATA})
        browser.wait_for("takes only 1023 KiB more")
        shows(browser, "[role=status]", ["3 of 4 files arrived."])
        shows(browser, ".sent bdi", ["more", "video.mp4", MARKUP, ".hidden"])
        browser.wait_for("The link takes 1023 KiB more")
        look(browser, "send-done")
        assert line.cuts and not browser.texts("img")
        assert contents(inbox(a, link)) == {MARKUP: b"<script>", "video.mp4": DATA, "_hidden": b""}
        assert os.path.getmtime(f"{inbox(a, link)}/video.mp4") == SCANNED
        line.mend()

        browser.network(offline=True)
        choose(browser, {"late": b"late"})
        browser.wait_for("Waiting to continue")
        look(browser, "send-waiting")
        a.run("links", "--revoke", link["id"])
        browser.network()
        browser.wait_for("was withdrawn", ".failure")
        look(browser, "send-ended")

        browser.open(server.url)
        browser.fill("[type=password]", PASSWORD + ENTER)
        browser.tap(os.path.basename(link["path"]))
        shows(browser, ".entry", [MARKUP, "_hidden", "video.mp4"])
        browser.tap(MARKUP)
        shows(browser, ".viewer :is(h2, pre)", [MARKUP, "<script>"])
        look(browser, "send-seen")
        assert not browser.texts("img[src=x]")
        close(browser)
        upload_namesakes(browser, inbox(a, link))
        resume_on_the_page(browser, server, a)


@pytest.mark.slow(10)
@pytest.mark.time_limit(900)
def a_client_sends_files_from_a_phone(make):
    a = make("alpha")
    with small_store(a, "64m") as disk:
        a.create()
        on_a_phone(a, disk)
