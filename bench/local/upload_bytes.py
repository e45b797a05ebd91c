#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Count the bytes that the daemon writes for an upload to "peerfs web", divided by its size.

Each upload has a checksum, as a browser's does.  Prints lines "name value unit".
"""

import argparse
import os
import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
import pair  # noqa: E402
import processes  # noqa: E402
import uploads  # noqa: E402
import webpage  # noqa: E402

PATH = "bench/video"


def send_half(server: webpage.Server, data: bytes, checksum: str) -> int:
    """Cut the connection halfway, and return the offset at which the upload resumes."""
    found: dict[str, int] = {}

    def has_ended() -> bool:
        found.update(server.call("upload_check", path_hex=webpage.hexed(PATH), size=len(data),
                                 checksum=checksum))
        return "offset" in found

    with uploads.begin_put(server, f"/api/upload/{webpage.hexed(PATH)}", len(data),
                           server.authorization | {"Peerfs-Checksum": checksum}) as upload:
        upload.send(data[:len(data) // 2])
    pair.wait_for("the end of the attempt", has_ended, pause=0.1)
    return found["offset"]


def measure(device: pair.Device, server: webpage.Server, kind: str, size: int) -> None:
    data = os.urandom(size)
    checksum = uploads.checksum_of(data)
    if kind == "resumed":
        (device.mount / "video").unlink()
    before = processes.told(device.pid(), "io", "wchar")
    offset = send_half(server, data, checksum) if kind == "resumed" else 0
    headers = {"Peerfs-Checksum": checksum, "Peerfs-Offset": str(offset)}
    if kind == "replacing":
        headers["If-Match"] = "*"
    assert server.put(PATH, data[offset:], headers) == 201
    pair.wait_for("the version", pause=0.1, condition=lambda: os.getxattr(
        device.mount / "video", "user.peerfs.state") == b"local")
    written = processes.told(device.pid(), "io", "wchar") - before
    pair.show(f"upload-{kind}-written", written / size, "times")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--mib", type=int, default=64, help="the size of each file")
    options = parser.parse_args()
    with pair.scratch("peerfs-uploads-") as top:
        device = pair.Device(options.build.resolve(), top, "nas")
        try:
            device.create()
            with webpage.Server(device) as server:
                for kind in "new", "replacing", "resumed":
                    measure(device, server, kind, options.mib * uploads.MIB)
        finally:
            device.stop()


if __name__ == "__main__":
    main()
