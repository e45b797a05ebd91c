# SPDX-License-Identifier: MIT
"""Input beyond a limit is refused at once, and the message states the limit."""

import json
import os
import re

from devices import read
from watching import connect

MIB = 1 << 20


def peak_memory(pid):
    return int(re.search(rb"VmHWM:\s*(\d+)", read(f"/proc/{pid}/status"))[1]) << 10


def answer_to(device, request):
    with connect(device) as client:
        client.sendall(request)
        return json.loads(client.recv(MIB).rstrip(b"\0"))


def padded_request(objects, letters):
    padding = {"objects": [{}] * objects, "text": '"' + "," * letters}
    return json.dumps({"method": "status", "parameters": padding}).encode() + b"\0"


def an_oversized_configuration(make):
    a = make("alpha")
    os.truncate(os.path.join(a.home, "peerfs.conf"), 1 << 32)
    a.run("config", "list", code=None)
    assert a.code and "larger than the limit of 1 MiB" in a.error, a.error


def oversized_control_requests(make):
    a = make("alpha")
    a.run("daemon", "start")
    pid = a.pid()
    before = peak_memory(pid)
    for request in b" " * (8 * MIB), padded_request(1_000_000, 0):
        assert answer_to(a, request)["parameters"] == {
            "exit": 1, "text": "the request is too large: the limits are 8 MiB and 100000 values"}
    assert answer_to(a, padded_request(49_990, 7 * MIB))["parameters"]["pid"] == pid
    if not re.search(rb"__[at]san_init", read(a.program)):  # sanitizers multiply memory use
        assert peak_memory(pid) - before < 64 * MIB
