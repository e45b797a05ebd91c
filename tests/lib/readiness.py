# SPDX-License-Identifier: MIT
"""Set up a laptop with a keeper or a helper, and follow the verdict "ready"."""

import contextlib
import itertools
import os
import threading

from devices import PATIENCE, Device, eventually

WAIT_READY = ("wait", "--ready", "--timeout", str(PATIENCE))


def ready(device):
    """Return the state and the text of a computer."""
    verdict = device.json("status")["ready"]
    return verdict["state"], verdict["text"]


def await_ready(device, state, text=""):
    def is_shown():
        shown = ready(device)
        return shown[0] == state and text in shown[1]

    eventually(is_shown, what=f"{state}: {text}")


def join(member, device, *options, role="writer"):
    device.run("join", member.invite("--role", role), *options)


def laptop_and_nas(make, kind=Device):
    nas, laptop = make("nas", kind), make("laptop", kind)
    nas.run("create", "docs", nas.dir, "--keep")
    join(nas, laptop, laptop.dir, "--on-demand")
    laptop.await_keeper()
    return laptop, nas


def add_helper(make, laptop, nas):
    """Add a helper that is no keeper, and switch the keeper off."""
    server = make("server")
    join(nas, server, "--no-mount", role="helper")
    eventually(lambda: laptop.connected() == 2, what="the helper")
    nas.stop()
    eventually(lambda: laptop.connected() == 1, what="the end of the keeper's session")
    return server


@contextlib.contextmanager
def busy_log(path, size=16384):
    """Append to an open file every few milliseconds.  Yields the bytes that it has at first."""
    def append():
        for number in itertools.count():
            log.write(b"line %d\n" % number)
            if is_over.wait(0.002):
                return

    first, is_over = os.urandom(size), threading.Event()
    with open(path, "ab", buffering=0) as log:
        log.write(first)
        writer = threading.Thread(target=append)
        writer.start()
        try:
            yield first
        finally:
            is_over.set()
            writer.join()
