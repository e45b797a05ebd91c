# SPDX-License-Identifier: MIT
"""JSON, the metrics, the headline and wait --copies agree on whether a folder is safe."""

import pytest

from devices import PATIENCE, eventually, write


def answers(device):
    """Ask the metrics first, so that they cannot rely on what status has found."""
    metric = 'peerfs_folder_safe{folder="docs"} 1' in device.run("metrics")
    folder = device.status()
    return [metric, folder["safety"]["safe"], folder["copies_verdict"] == "safe",
            "not safe" not in folder["verdict_text"]]


def expect(device, is_safe):
    device.run("wait", "docs", "--copies", "1", "--timeout", f"{PATIENCE}s",
               code=0 if is_safe else 4)
    if is_safe:
        eventually(lambda: answers(device) == [True] * 4, what="a safe folder")
    assert answers(device) == [is_safe] * 4


@pytest.mark.slow(2)
@pytest.mark.parametrize("is_mounted", [True, False])
def a_personal_file_without_a_reader_is_not_safe_anywhere(make, is_mounted):
    ann, bob = make("ann"), make("bob")
    ann.create()
    bob.join(ann.invite("--for", "bob"))
    for device in ann, bob:
        device.run("keep", "docs", "all")
    write(ann.path("main"), b"code")
    eventually(lambda: ann.status()["has_colleagues"], what="the colleague")
    expect(ann, True)
    write(ann.path(".env"), b"KEY=1")
    if not is_mounted:
        ann.run("umount", "docs")
    expect(ann, False)
    ann.run("recovery", "--print", "--paper")
    expect(ann, True)
