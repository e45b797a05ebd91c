# SPDX-License-Identifier: MIT
"""Folders that share one paper, for the tests of making, using and doubting it."""

import re

from devices import eventually, write


def name_of(paper):
    return re.search(r"sheet-[0-9a-f]{4}", paper)[0]


def owners(device):
    return {f["name"]: f.get("owner_key", {}).get("name") for f in device.json("status")["folders"]}


def paper_of(device):
    return device.json("status").get("paper", {}).get("name")


def members(device, folder):
    return {p["name"] for p in device.json("devices", folder)["peers"] if p["role"] != "none"}


def create(device, name, *options):
    device.run("create", name, f"{device.dir}-{name}", *options)


def share(admin, joiner, folder, role="writer"):
    if role == "helper":
        joiner.run("join", admin.run("invite", folder, "--print", "--role", role).strip())
        return
    joiner.run("join", admin.run("invite", folder, "--print").strip(), f"{joiner.dir}-{folder}")
    if role == "admin":
        admin.run("role", joiner.name, role, folder)
        eventually(lambda: joiner.status(folder)["role"] == role)


def make_own(one, other):
    one.run("own", other.name, "yes")
    other.run("own", one.name, "yes")


def restoring(device, at, paper, place=None):
    write(device.home + "/paper", paper.encode())
    return ("recovery", "--restore", place or device.dir, "--at", f"127.0.0.1:{at.port}",
            "--file", device.home + "/paper")
