# SPDX-License-Identifier: MIT
"""An upload of a large new file bypasses the data log, unless it has to wait."""

import os

from devices import eventually, helper, pair, read, same
from processes import grows
from uploads import MIB, begin_put, checksum_of
from webpage import Server, hexed


@helper
def pack_bytes(device):
    packs = os.path.join(device.status("docs")["store"], "packs")
    return sum(len(read(entry.path).rstrip(b"\0")) for entry in os.scandir(packs))


def the_store_writes_it_once(make):
    a = make("alpha")
    a.create()
    with Server(a) as server:
        def upload():
            assert server.put(f"docs/{name}", data, headers) == 201
            eventually(lambda: os.getxattr(a.path(name), "user.peerfs.state") == b"local")

        # An upload with a checksum is also written to the file from which it can resume.
        for name, copies in ("streamed", 1), ("resumable", 2):
            data = os.urandom(6 * MIB + 5)
            headers = {"Peerfs-Checksum": checksum_of(data)} if name == "resumable" else {}
            assert copies <= grows(a.pid(), "wchar", upload) / len(data) <= copies + 0.1
            assert read(a.path(name)) == data


def a_sender_may_pause(make):
    a, b = pair(make)
    data, pause_at = os.urandom(3 * MIB), 2 * MIB + 7
    with Server(a) as server, begin_put(server, f"/api/upload/{hexed('docs/video')}", len(data),
                                        server.authorization) as upload:
        upload.send(data[:pause_at])
        eventually(lambda: pack_bytes(a) >= MIB, what="the end of the import")
        assert os.listdir(a.dir) == []
        upload.send(data[pause_at:])
        assert upload.getresponse().status == 201
    same(a, b)
    assert read(b.path("video")) == data
