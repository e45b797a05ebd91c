# SPDX-License-Identifier: MIT
"""The commands about buckets in docs/buckets.md work, and print what the page shows."""

import os
import re
import subprocess

import computers
import transcript
from buckets import MIB, Keeper, put, start_server
from devices import PATIENCE, PEERFS

USAGE = re.compile(r"\d+(?= objects?;| since the daemon)|(?<=object)s|" + transcript.SIZE)


def sessions(make):
    server, vault = start_server(make), make("vault", Keeper)
    vault.folder_name = "Documents"
    vault.create()
    put(vault, film=10 * MIB)
    vault.run("wait", "--timeout", "0", code=None)
    real = {"https://s3.example.org": server.endpoint, "s3://studio": "s3://" + server.bucket,
            "/home/alice/Documents": vault.dir, "~/Documents": vault.dir}
    path = os.path.dirname(PEERFS) + os.pathsep + os.environ["PATH"]
    steps = transcript.page_steps("docs/buckets.md")
    assert {step.computer for step in steps} == {computers.VAULT}
    for step in steps:
        command, shown = step.command, step.output
        for example, value in real.items():
            command, shown = command.replace(example, value), shown.replace(example, value)
        output = subprocess.run(command, shell=True, check=True, text=True, timeout=PATIENCE,
                                env=vault.environ | server.env | {"PATH": path},
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
        assert USAGE.sub("", output) == USAGE.sub("", shown), f"line {step.line}:\n{output}"
