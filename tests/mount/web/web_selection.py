# SPDX-License-Identifier: MIT
"""Several files at once in the page, and what its list of devices says about keepers."""

import io
import os
import zipfile

import pytest

from devices import eventually, helper, pair, read, write
from web_layout import DESKTOP, PHONE, look, shows
from webpage import Browser, Listener, Server, hexed


def a_zip_has_only_the_selection(make):
    a = make("alpha")
    a.create()
    os.mkdir(a.path("dir"))
    for name in "one", "secret", "dir/inner", "\udcff":
        write(a.path(name), b"text")
    eventually(lambda: not a.status()["files_unsealed"])
    for kind in Server, Listener:
        with kind(a) as server:
            def ask(names):
                return server.call("zip", path_hex=hexed("docs"), names_hex=names)

            link = ask([hexed(name) for name in ("one", "dir", "\udcff")])["url"][1:]
            with zipfile.ZipFile(io.BytesIO(server.get(link)[2])) as archive:
                assert sorted(archive.namelist()) == [
                    "docs/", "docs/%FF", "docs/dir/", "docs/dir/inner", "docs/one"]
            start, _, name = link.rsplit("/", 2)
            assert server.get(f"{start}/{name}")[0] == 403
            for names in [], "6f6e65", [1], ["zz"], ["61"] * 401:
                assert "select 1 to 400" in ask(names)["error"]
            for name in "gone", "..", "dir/inner":
                assert "is gone" in ask([hexed("one"), hexed(name)])["error"]


@helper
def move_download_delete(browser, top):
    def tap(*labels):
        for label in labels:
            browser.tap(label)

    tap("Select", "Trip", "a.txt", "b.txt")
    look(browser, "selected")
    tap("Download")
    saved = f"{browser.home}/{os.path.basename(top)}.zip"
    eventually(lambda: zipfile.is_zipfile(saved), what="the zip")
    with zipfile.ZipFile(saved) as archive:
        assert [name.split("/", 1)[1] for name in sorted(archive.namelist())] == [
            "", "Trip/", "Trip/d.txt", "a.txt", "b.txt"]
    tap("Move")
    shows(browser, ".destinations button", ["Old"])
    look(browser, "move")
    tap("Old", "Move here")
    browser.wait_for("2 done, 1 failed", "#notice .error")
    assert browser.texts("#notice .line") == ["b.txt: the name is already in use"]
    shows(browser, ".entry", ["Old", "b.txt", "c.txt"])
    shows(browser, ".files [aria-pressed=true]", ["b.txt"])
    look(browser, "partly")
    assert read(f"{top}/Old/b.txt") == b"Old/b.txt" and read(f"{top}/Old/a.txt") == b"a.txt"
    tap("Undo")
    browser.wait_for("Move back 2 items: done", "#notice")
    shows(browser, ".entry", ["Old", "Trip", "a.txt", "b.txt", "c.txt"])

    os.chmod(f"{top}/Old", 0o555)
    tap("Dismiss", "Select page", "Delete")
    browser.wait_for("This deletes 4 files (25 bytes)", "dialog")
    browser.wait_for("Cannot delete Old: it is read-only", "dialog")
    look(browser, "delete")
    write(f"{top}/c.txt", b"changed meanwhile")
    write(f"{top}/Trip/unseen", b"new")
    tap("Delete")
    browser.wait_for("2 done, 3 failed", "#notice .error")
    assert sorted(os.listdir(top)) == ["Old", "Trip", "c.txt"]
    tap("Undo")
    browser.wait_for("Restore 2 items: done", "#notice")
    eventually(lambda: read(f"{top}/a.txt") + read(f"{top}/b.txt") == b"a.txtb.txt")
    tap("Stop selecting", "Show as grid", "Select", "a.txt")
    look(browser, "tiles")


@pytest.mark.slow(10)
@pytest.mark.time_limit(900)
def acting_on_several_files(make):
    a, nas = pair(make)
    nas.run("keep", "docs", "all")
    for width in DESKTOP, PHONE:
        for name in "a.txt", "b.txt", "c.txt", "Trip/d.txt", "Old/b.txt":
            os.makedirs(os.path.dirname(a.path(str(width), name)), exist_ok=True)
            write(a.path(str(width), name), name.encode())
    a.await_keeper()
    a.run("wait", "--copies", "1")
    nas.stop()
    write(a.path("video"), os.urandom(1 << 20))
    with Server(a) as server, Browser() as browser:
        browser.devtools("Browser.setDownloadBehavior", behavior="allow", downloadPath=browser.home)
        browser.open(server.url)
        browser.tap("beta")
        for width in DESKTOP, PHONE:
            browser.resize(width, 700)
            browser.wait_for("Lacks 1.0 MiB (1 file)", ".devices")
            look(browser, "lacks")
        nas.start()
        browser.wait_for("Up to date", ".devices")
        for width in DESKTOP, PHONE:
            browser.resize(width, 700)
            browser.tap("Files")
            browser.tap(str(width))
            browser.wait_for("Trip", ".files")
            look(browser, "list")
            move_download_delete(browser, a.path(str(width)))
        assert not (complaints := browser.complaints()), complaints
