# SPDX-License-Identifier: MIT
"""peerfs-s3 against real servers: Garage, a Garage cluster, and MinIO with TLS."""

import concurrent.futures
import contextlib
import os
import random
import tempfile

import pytest

import s3
from s3_calls import Client, connected, expect

MIB = 1 << 20
ODD_PREFIX = "Büro & Co/a+b=c/100%/<x>?#"


@contextlib.contextmanager
def running(kind):
    with tempfile.TemporaryDirectory() as top, kind(top) as server:
        yield server


def check_objects(server, client, prefix):
    data = random.randbytes(16 * MIB)
    expect(client.put("packs/big", data), "OK")
    expect(client.put("empty", b""), "OK", requests=1)
    assert server.get(prefix + "packs/big") == data
    for offset, length in ((0, 1), (0, len(data)), (len(data) - 1, 1), (MIB - 7, 3 * MIB)):
        got = expect(client.get("packs/big", offset, length), "OK", requests=1)
        assert got == data[offset:offset + length]
    expect(client.get("packs/big", len(data) - 1, 2), "DAMAGED", requests=1)
    expect(client.get("packs/big", len(data), 1), "DAMAGED", requests=1)
    expect(client.get("empty", 0, 1), "DAMAGED", requests=1)
    expect(client.get("absent", 0, 1), "NOENT", requests=1)

    server.put(prefix + "Not ours.txt", b"x")
    assert expect(client.list(), "OK") == [("empty", 0), ("packs/big", len(data))]
    assert expect(client.list("pa"), "OK") == [("packs/big", len(data))]
    assert expect(client.list("none/"), "OK") == []
    for name in ("packs/big", "empty", "absent"):
        expect(client.remove(name), "OK", requests=1)
    assert server.list(prefix) == {prefix + "Not ours.txt": 1}


def check_refusals(server, client):
    """Each change of the settings applies to the very next call."""
    for options, words in (({"bucket": "no-such-bucket"}, "there is no bucket no-such-bucket"),
                           ({"env": {"AWS_SECRET_ACCESS_KEY": "f" * 64}}, "secret key is wrong"),
                           ({"env": {"AWS_ACCESS_KEY_ID": "GK" + "f" * 24}}, "not know the")):
        client.set(server, **options)
        for answer in (client.get("a", 0, 1), client.put("a", bytes(8 * MIB)), client.list(),
                       client.remove("a")):
            expect(answer, "REFUSED", words)
            assert "ffff" not in answer.problem and s3.ACCESS_KEY not in answer.problem
        client.set(server)
        expect(client.get("a", 0, 1), "NOENT")


def check_server(server):
    with connected(server, prefix="") as client:
        check_objects(server, client, "")
        client.set(server, prefix=ODD_PREFIX)
        check_objects(server, client, ODD_PREFIX + "/")
        check_refusals(server, client)


@pytest.mark.slow(10)
def garage_stores_and_refuses():
    with running(s3.Garage) as server:
        check_server(server)


@pytest.mark.slow(15)
def minio_stores_and_refuses():
    with running(s3.Minio) as server:
        check_server(server)


@pytest.mark.slow(10)
def minio_is_verified():
    with running(s3.Minio) as server, connected(server, ca_file=None) as client:
        expect(client.put("a", b"1"), "REFUSED", "cannot verify", "--ca-file", requests=1)
        client.set(server, ca_file=s3.make_certificates(server.directory + "/other"))
        expect(client.put("a", b"1"), "REFUSED", "cannot verify", "--ca-file", requests=1)
        client.set(server, endpoint=f"http://127.0.0.1:{server.port}")
        expect(client.get("a", 0, 1), "REFUSED", "https://")
        assert server.list() == {}

        client.set(server)
        os.rename(server.ca_file, server.ca_file + ".moved")  # the settings have a copy
        expect(client.put("a", b"1"), "OK")


@pytest.mark.slow(10)
def garage_region_virtual_host_and_quota():
    with running(s3.Garage) as server, connected(server, region=None) as client:
        expect(client.put("a", bytes(8 * MIB)), "OK", requests=2)
        expect(client.put("b", b"2"), "OK", requests=1)

        client.set(server, endpoint=f"http://s3.localhost:{server.port}", addressing="virtual")
        assert expect(client.get("b", 0, 1), "OK") == b"2"
        assert expect(client.list(), "OK") == [("a", 8 * MIB), ("b", 1)]

        server.admin("bucket", "set-quotas", "--max-size", "1KiB", server.bucket)
        expect(client.put("c", bytes(MIB)), "NOSPC", "is full", requests=1)
        server.admin("bucket", "deny", "--write", server.bucket, "--key", s3.ACCESS_KEY)
        expect(client.remove("b"), "REFUSED", "cannot delete from", "permissions", requests=1)
        client.set(server, endpoint=f"https://127.0.0.1:{server.port}")
        expect(client.get("b", 0, 1), "REFUSED", "does not use TLS", requests=1)


@pytest.mark.slow(20)
def garage_lists_in_pages():
    names = [f"n/{k:04}" for k in range(1100)]
    with running(s3.Garage) as server, connected(server) as client:
        def upload(part):
            with contextlib.closing(Client(client.directory)) as own:
                for name in names[part::8]:
                    expect(own.put(name, name.encode()), "OK")

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(upload, range(8)))
        server.put("pre/fixed/n/0", b"beside the prefix")
        assert expect(client.list(), "OK", requests=2) == [(name, 6) for name in names]


@pytest.mark.slow(10)
def garage_is_killed_and_returns():
    with running(s3.Garage) as server, connected(server) as client:
        expect(client.put("a", b"data"), "OK")
        server.kill()
        expect(client.get("a", 0, 4, seconds=5), "UNREACHABLE", "Connection refused")
        server.start()
        assert expect(client.get("a", 0, 4), "OK") == b"data"


@pytest.mark.slow(30)
def cluster_loses_nodes():
    data = random.randbytes(2 * MIB)
    with running(s3.Cluster) as cluster, connected(cluster) as client:
        expect(client.put("before", data), "OK")
        cluster.nodes[1].kill()
        expect(client.put("after", data), "OK")
        for name in ("before", "after"):
            assert expect(client.get(name, 0, len(data)), "OK") == data

        cluster.nodes[2].kill()  # no quorum: nothing is stored, and nothing counts as missing
        assert client.put("lost", data, seconds=3).result in ("UNREACHABLE", "TIMEDOUT")
        assert client.get("absent", 0, 1, seconds=3).result in ("UNREACHABLE", "TIMEDOUT")
