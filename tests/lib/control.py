# SPDX-License-Identifier: MIT
"""Call a daemon through its control socket.  That costs far less than starting a command."""

import json
import os
import socket


def connect(home):
    """Return a connection to the daemon with this PEERFS_HOME."""
    client = socket.socket(socket.AF_UNIX)
    try:
        client.connect(os.path.join(home, "run", "ctl.sock"))
    except OSError:
        client.close()
        raise
    return client


def call(home, method, parameters, timeout=None):
    """Call a method, and return its whole reply.  Raises OSError if there is none."""
    with connect(home) as client:
        client.settimeout(timeout)
        client.sendall(json.dumps({"method": method, "parameters": parameters}).encode() + b"\0")
        reply = b""
        while not reply.endswith(b"\0"):
            part = client.recv(1 << 16)
            if not part:
                raise ConnectionError("the daemon hung up")
            reply += part
    return json.loads(reply[:-1])
