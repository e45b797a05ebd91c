# SPDX-License-Identifier: MIT
"""Teams with several folders, for the tests of "create --like"."""

from devices import eventually


def column(device, key, folder):
    """Return one key of each computer that is a member of a folder, and has that key."""
    return {p["name"]: p[key] for p in device.json("devices", folder)["peers"]
            if p["role"] != "none" and not p["sheet"] and key in p
            and not (key == "person" and p.get("person_unknown"))}


def folder_of(device, name):
    """Return a folder's status, which is empty if the device does not have it."""
    return next((f for f in device.json("status")["folders"] if f["name"] == name), {})


def senders(device, folder):
    """Return the connected devices whose offers of a folder are listed."""
    return [offer["from"] for f in device.json("status")["folders"] for offer in f["offers"]
            if offer["folder"] == folder and offer["connected"]]


def await_offer(device, folder, sender):
    eventually(lambda: senders(device, folder) == [sender.name], what=f"the offer of {folder}")


def await_step(device, folder, step):
    eventually(lambda: folder_of(device, folder).get("team", {}).get("step") == step,
               what=f"the step {step}")
