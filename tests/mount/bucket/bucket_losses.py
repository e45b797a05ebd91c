# SPDX-License-Identifier: MIT
"""A keeper does not count for contents that its bucket has lost or refuses to return."""

import pytest

import s3_mock
from buckets import check_files, keeper_and_laptop, put, start_server
from devices import eventually, helper
from s3_provider import Provider

pytestmark = pytest.mark.devices
SIZE = 100_000


@helper
def household(make):
    server = start_server(make, Provider)
    keeper, laptop = keeper_and_laptop(make, server)
    files = put(laptop, photo=SIZE)
    laptop.await_keeper()
    laptop.run("wait", "docs", "--copies", "1")
    keeper.drop_cache()
    return server, keeper, laptop, files


@pytest.mark.parametrize("finder", ["start", "evict"])
def a_deleted_object_is_uploaded_again(make, finder):
    server, keeper, laptop, files = household(make)
    for key in server.list("docs/packs/"):
        del server.objects[key]
    if finder == "start":
        keeper.run("daemon", "restart")
    else:
        laptop.run("evict", "docs", code=None)
    eventually(lambda: sum(server.list("docs/packs/").values()) > SIZE, what="the new object")
    laptop.stop()
    keeper.drop_cache()
    check_files(keeper, files)


@pytest.mark.parametrize("fault", ["emptied", "NoSuchBucket", "InvalidAccessKeyId"])
def a_lost_bucket_is_no_copy(make, fault):
    server, keeper, laptop, _ = household(make)
    objects = server.objects
    if fault == "emptied":
        server.objects = {}
    else:
        server.script = [s3_mock.error(404 if fault == "NoSuchBucket" else 403, fault)] * 1000
    laptop.run("evict", "docs", code=13)
    assert laptop.json("du", laptop.path("photo"))["local"] == SIZE
    eventually(lambda: not laptop.status()["safety"]["safe"], what="the withdrawal")
    server.objects, server.script = objects, []
    laptop.run("wait", "docs", "--copies", "1")


def a_lost_bucket_leaves_the_other_keeper(make):
    server, keeper, laptop, _ = household(make)
    usb = make("usb")
    usb.join(keeper.invite())
    usb.run("keep", "docs", "all")
    eventually(lambda: laptop.json("why", laptop.path("photo"))["copies"] == 2)
    usb.stop()
    eventually(lambda: laptop.connected() == keeper.connected() == 1)
    server.script = [s3_mock.error(403, "InvalidAccessKeyId")] * 1000
    laptop.run("evict", "docs", code=3)
    assert "also on usb" in laptop.error and laptop.json("du", "docs")["deferred"]["files"]
    usb.start()
    eventually(lambda: not laptop.json("du", "docs")["local"], what="the deferred eviction")
    server.script = []


def wait_does_not_count_a_keeper_whose_bucket_fails(make):
    server, _, laptop, _ = household(make)
    server.script = [s3_mock.error(403, "InvalidAccessKeyId")] * 1000
    laptop.run("wait", "docs", "--copies", "1", "--timeout", "3", code=7)
    server.script = []
    laptop.run("wait", "docs", "--copies", "1")
