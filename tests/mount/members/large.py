# SPDX-License-Identifier: MIT
"""A folder with more members than a full mesh allows."""

import os

import pytest

from devices import eventually, read, write

MEMBERS = 36


@pytest.mark.full
def few_sessions_and_every_file_is_readable(make):
    members = [make(f"d{number}") for number in range(MEMBERS)]
    members[0].create()
    for member in members[1:]:
        member.join(members[0].invite())
    eventually(lambda: all(2 <= member.connected() <= 22 for member in members),
               what="few sessions")
    contents = os.urandom(100_000)
    write(members[1].path("file"), contents)
    for member in members:
        eventually(lambda: os.path.exists(member.path("file")), what="the new file")
        assert read(member.path("file")) == contents
