# SPDX-License-Identifier: MIT
"""peerfs-s3 while the name of its server does not resolve."""

import contextlib
import socket
import subprocess
import tempfile

import pytest

from devices import helper, write
from s3_calls import connected, expect
from s3_mock import Mock


@helper
@contextlib.contextmanager
def named_bucket(sources):
    """Provide a client, and a function that makes its server known.  All stays on loopback."""
    files = {"hosts": "", "nsswitch.conf": f"hosts: {sources}\n",
             "resolv.conf": "nameserver 127.0.0.1\noptions timeout:30\n"}
    with tempfile.TemporaryDirectory() as top, Mock() as server:
        for name, text in files.items():
            write(f"{top}/{name}", text.encode())
            subprocess.check_call(["mount", "--bind", f"{top}/{name}", f"/etc/{name}"])
        with connected(server, endpoint=f"http://store.test:{server.port}") as client:
            yield client, lambda: write(top + "/hosts", b"127.0.0.1 store.test\n")


def requests_succeed_after_a_failed_lookup():
    with named_bucket("files") as (client, make_known):
        for _ in range(2):
            expect(client.put("a", b"1", seconds=1), "UNREACHABLE", "resolve host", "store.test")
        make_known()
        expect(client.put("a", b"1"), "OK")


@pytest.mark.slow(2)
def a_silent_name_server_is_named_as_the_cause():
    with socket.socket(type=socket.SOCK_DGRAM) as name_server:
        name_server.bind(("127.0.0.1", 53))
        with named_bucket("files dns") as (client, make_known):
            expect(client.put("a", b"1", seconds=1), "TIMEDOUT", "name lookup for store.test")
            make_known()
            expect(client.put("a", b"1"), "OK")
