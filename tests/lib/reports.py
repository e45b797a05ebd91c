# SPDX-License-Identifier: MIT
"""Read what a device reports about its problems, conflicts and files."""

import os


class SecretShared(AssertionError):
    """The steps of a case have worked, but another device can read the secret."""


def problems(device):
    return {p["id"] for p in device.status()["problems"]}


def conflicts(device):
    return device.json("conflicts")["conflicts"]


def conflict_paths(device):
    return [c["path"] for c in device.json("conflicts")["conflicts"]]


def is_ignored(device, name):
    return os.getxattr(device.path(name), "user.peerfs.state") == b"ignored"
