# SPDX-License-Identifier: MIT
"""A removal ends a device's full copy, so it chooses again, in whichever way it comes back."""

import pytest

from devices import eventually
from terminal import Terminal


def folder(device, name="docs"):
    return next(f for f in device.json("status")["folders"] if f["name"] == name)


def invite_to_all(admin, file_name):
    path = f"{admin.home}/{file_name}"
    admin.run("invite", "--all", "--out", path)
    return "--file", path


def remove_keeper(admin, keeper, hears):
    """A device that was offline gets only a notice, so its own roster still calls it a keeper."""
    admin.create()
    admin.run("create", "other", admin.dir + "-other")
    admin.run("umount", "other")
    keeper.run("join", *invite_to_all(admin, "first"), "--no-mount", "--keep")
    eventually(lambda: folder(admin)["keepers"] == 1, what="the keeper")
    if hears == "later":
        keeper.run("pause", "docs")
        eventually(lambda: not folder(admin)["connected"], what="the disconnection")
    admin.run("revoke", keeper.name, "docs")
    keeper.run("resume", "docs")
    eventually(lambda: folder(keeper)["revoked"], what="the news")


@pytest.mark.slow(2)
@pytest.mark.parametrize("choice", ["--keep", "--on-demand", "terminal", "script"])
@pytest.mark.parametrize("invitation", ["one", "all"])
@pytest.mark.parametrize("hears", ["at_once", "later"])
def a_former_keeper(make, hears, invitation, choice):
    admin, nas = make("admin"), make("nas")
    remove_keeper(admin, nas, hears)
    words = invite_to_all(admin, "second") if invitation == "all" else [admin.invite()]
    command = "join", *words, "--no-mount"
    if choice == "terminal":
        text = Terminal(nas, *command).accept_defaults().finish()
    elif choice == "script":
        text = nas.run(*command) + nas.error
    else:
        text = nas.run(*command, choice)
    keeps = choice in ("--keep", "terminal")
    assert folder(nas)["keeps"] == keeps
    assert ("peerfs keep docs all" in text) == (not keeps), text
    assert "joined \"docs\"" in text, text
    assert folder(nas, "other")["keeps"]
    eventually(lambda: folder(admin)["keepers"] == int(keeps), what="the choice")


@pytest.mark.slow(2)
def the_proposed_copy_can_be_declined(make):
    admin, nas = make("admin"), make("nas")
    remove_keeper(admin, nas, "later")
    joining = Terminal(nas, "join", *invite_to_all(admin, "second"), "--no-mount")
    assert '"docs" is joined' in (text := joining.plan()) and '"other" is set up' in text, text
    joining.change("full copy").accept_defaults().finish()
    assert not folder(nas)["keeps"] and not folder(nas)["revoked"]


@pytest.mark.slow(2)
def a_script_on_a_terminal_is_warned_but_not_asked(make):
    admin, nas = make("admin"), make("nas")
    remove_keeper(admin, nas, "at_once")
    script = Terminal(nas, "-c", '"$@"; exit', "sh", nas.program, "join", admin.invite(),
                      "--no-mount", program="sh")
    text = script.accept_defaults().finish()
    assert not script.answered and "peerfs keep docs all" in text, text
