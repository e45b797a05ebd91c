# SPDX-License-Identifier: MIT
"""A desktop that records the notifications of "peerfs events --notify"."""

import json
import os
import pathlib

from devices import eventually, read, write
from findings import backdate, reminder_files
from watching import Follower


def script(device, name, text):
    path = os.path.join(device.home, name)
    write(path, text.encode())
    os.chmod(path, 0o755)
    return path


class Desktop:
    """A notify-send that records its calls, and fails while the file "absent" exists."""

    def __init__(self, device):
        self.device, self.absent = device, pathlib.Path(device.home, "absent")
        write(device.home + "/shown", b"")
        script(device, "notify-send", f"#!/bin/sh\ncd '{device.home}'\n"
               "for body; do :; done\n[ ! -e absent ] && printf '%s\\0' \"$body\" >>shown\n")

    def login(self):
        return Follower(self.device, "events", "--notify", environ={"PATH": self.device.home})

    def shown(self):
        return read(self.device.home + "/shown").decode().split("\0")[:-1]

    def wait(self, count):
        eventually(lambda: len(self.shown()) >= count, what=f"notification {count}")
        return self.shown()[count - 1]

    def records(self):
        return {key: record for path in reminder_files(self.device)
                for key, record in json.loads(path.read_text()).items()}

    def await_record(self, key):
        eventually(lambda: "notified_ms" in self.records().get(key, {}), what="the record")

    def pass_days(self, days):
        backdate(*reminder_files(self.device), days)
