# SPDX-License-Identifier: MIT
"""The local page has the history of personal files and prints a paper.  A gateway does neither."""

import io
import json
import os
import zipfile

import pytest

import papers
from adopting import put
from devices import eventually, read, write
from local_files import SECRET, colleagues, lose_computer
from reports import is_ignored
from setting_up import recovery_words, switch
from web_layout import DESKTOP, PHONE, look, shows
from webpage import ENTER, PASSWORD, Browser, Gateway, Server, hexed

MARKUP = b"KEY=<b>first</b>"


@pytest.mark.slow(12)
def a_recovery_on_the_page_ends_with_the_files_and_their_history(make):
    bob, paper = lose_computer(
        make, [(".env", MARKUP), (".env", SECRET), ("app/.env.local", b"local")])
    new = make("new")
    with Server(new) as server, Browser() as browser:
        browser.resize(PHONE, 750)
        browser.open(server.url)
        browser.activate("Join a folder")
        browser.activate("Use a recovery paper")
        browser.paste("[name=code]", paper)
        browser.paste("[name=path]", new.dir)
        browser.fill("[name=at]", f"127.0.0.1:{bob.port}" + ENTER)
        browser.answer("Keep ann", "No")
        browser.until("$('.plan')")
        if browser.texts(".plan [name=autostart]:checked"):
            switch(browser, "autostart", False)
        browser.activate("Join")
        browser.wait_for('If "ann" was your computer', ".question")
        browser.activate("Cancel")
        browser.wait_for('2 personal files of "ann" have not been restored')
        look(browser, "personal-problem")
        browser.tap("Restore or decline")
        browser.wait_for("app/.env.local", "dialog .output")
        look(browser, "personal-question")
        assert browser.answer("was your computer", "Yes")[1] == ""
        browser.activate("Done")
        browser.until("!$('main').innerText.includes('not been restored')")
        assert read(new.path(".env")) == SECRET

        browser.activate("Files")
        browser.activate(".env")
        shows(browser, ".versions td:nth-child(2)", ["ann", "ann"])
        for width in DESKTOP, PHONE:
            browser.resize(width, 750)
            look(browser, "personal-versions")
        browser.run("document.querySelector('.versions tr:last-child td .link').click()")
        shows(browser, "dialog .preview", [MARKUP.decode()])
        look(browser, "personal-contents")
        browser.activate("Versions")
        browser.activate("Restore the version")
        browser.tap("Restore")
        browser.wait_for("done", "#notice")
        assert read(new.path(".env")) == MARKUP and is_ignored(new, ".env")

        os.unlink(new.path("app/.env.local"))
        browser.activate("Removed files")
        browser.wait_for("app/.env.local", ".removed")
        assert browser.texts(".removed td:nth-child(3)") == ["new"]
        look(browser, "personal-removed")
        browser.tap("Restore app/.env.local")
        browser.tap("Restore")
        eventually(lambda: read(new.path("app/.env.local")) == b"local")
        assert is_ignored(new, "app/.env.local") and not browser.complaints()

        write(bob.path(".env"), b"bob's")  # He is no admin.
        with Server(bob) as other:
            browser.open(other.url)
            browser.wait_for("only this computer can open new saves")
            browser.activate("Computers and the recovery paper")
            browser.wait_for("your personal .env files back")
            look(browser, "personal-paper")
            browser.activate("Print my recovery paper")
            browser.wait_for("sheet-", ".sheet")
            browser.fill("[name=words]", recovery_words(browser.texts("dialog[open]")[0]) + ENTER)
            browser.wait_for("Done", "dialog")
            look(browser, "personal-paper-done")
    assert "personal_at_risk" not in bob.status()


def refuses(client, operation, **parameters):
    status, _, body = client.request("POST", f"/api/{operation}", json.dumps(parameters))
    return status in (403, 404) or "error" in json.loads(body)


@pytest.mark.slow(3)
def no_credential_of_a_gateway_reaches_a_personal_file_or_a_paper(make):
    ann, _ = colleagues(make)
    put(ann.dir, {"app/main.py": b"code", "app/.env": b"old", "app/.env.gone": SECRET})
    write(ann.path("app/.env"), SECRET)
    os.unlink(ann.path("app/.env.gone"))
    copy = ann.json("versions", ann.path("app/.env"))["personal_versions"][-1]
    writer = f"id/{copy['sealed_by']}"
    requests = [
        ("personal_removed", {"path_hex": hexed("docs")}),
        ("personal_versions", {"path_hex": hexed("docs/app/.env")}),
        ("personal_contents", {"path_hex": hexed("docs/app/.env"), "at_ms": copy["time_ms"],
                               "from": writer}),
        ("restore_personal", {"path": hexed(ann.path("app/.env.gone")), "time": hexed("now"),
                              "from": hexed(writer)}),
        ("paper", {"questions": True})]
    password = Gateway(ann, "--uploads", "--edit", "--links")
    ann.run("web", "password", typed=PASSWORD)
    assert password.log_in(PASSWORD) == 200
    logins = [password, password.phone(), password.phone("bob")]
    links = [password.link("docs/app/main.py")] + [
        "/" + ann.json("link", ann.path("app"), *options)["url"].split("/", 3)[3]
        for options in ([], ["--receive"])]
    for login in logins:
        for operation, parameters in requests:
            assert refuses(login, operation, **parameters), operation
        for operation in ("personal_read", "personal_unlock", "personal_unrestored", "contents",
                          "personal_decline", "fix", "recover", "recovery", "replace_paper"):
            assert refuses(login, operation, path_hex=hexed("docs"), folder=hexed("docs"))
        for name in "docs/app/.env", "docs/app/.env.gone":
            for operation in "versions", "list_entry", "file", "put_back", "link_create":
                assert refuses(login, operation, path_hex=hexed(name), seconds=600), operation
        shown = str([login.call(operation, path_hex=hexed("docs/app"), below=True, words=".",
                                since_ms=1)
                     for operation in ("list_sorted", "search", "versions", "changes")])
        assert "main.py" in shown and ".env" not in shown
    for link in links:
        for operation, parameters in requests:
            for path, token in (f"/api/{operation}", link), (f"{link}/{operation}", ""):
                assert password.request("POST", path, json.dumps(parameters), {
                    "Authorization": f"Bearer {token}"})[0] in (403, 404, 405), path
        for tail in "", "/.env", "/../.env":
            assert SECRET not in password.get(link + tail)[2]
    names = zipfile.ZipFile(io.BytesIO(password.get(links[1])[2])).namelist()
    assert [name for name in names if not name.endswith("/")] == ["app/main.py"]
    assert not os.path.exists(ann.path("app/.env.gone")) and not papers.paper_of(ann)

    with Server(ann) as page:  # The same requests work here.
        removed, versions, contents, restore, job = (
            page.call(operation, **parameters) for operation, parameters in requests)
    assert [file["name"] for file in removed["files"]] == ["app/.env.gone"]
    assert len(versions["versions"]) == 2 and contents["lines"] == "old" and job["job"]
    assert restore["exit"] == 0 and read(ann.path("app/.env.gone")) == SECRET


@pytest.mark.slow(2)
def a_guest_gets_a_paper_on_the_page(make):
    ann, fred = make("ann"), make("fred")
    ann.run("create", "docs", ann.dir, "--keep")
    put(ann.dir, {"acme/brief": b"brief"})
    invitation = ann.run("invite", ann.path("acme"), "--guest", "--print", "--for", "fred")
    fred.run("join", invitation.strip(), fred.dir, "--name", "docs")
    with Server(fred) as page:
        eventually(lambda: page.call("overview")["folders"][0]["has_colleagues"],
                   what="the condition of the button")
        job = page.call("paper", questions=True)
        eventually(lambda: "sheet" in page.call("job", **job).get("question", {}), what="the words")
