# SPDX-License-Identifier: MIT
"""Uploads to "peerfs web" that stop halfway, and a connection that is cut."""

import contextlib
import hashlib
import os
import select
import socket
import socketserver
import struct
import threading

from webpage import connect

MIB = 1 << 20


def checksum_of(data):
    checksum = "0" * 64
    for at in range(0, len(data), MIB):
        both = checksum + hashlib.sha256(data[at:at + MIB]).hexdigest()
        checksum = hashlib.sha256(both.encode()).hexdigest()
    return checksum


def begin_put(server, path, length, headers):
    """Return the connection of a PUT request that the server has admitted, to send its body."""
    connection = connect(server.port, server.tls)
    connection.request("PUT", path, None,
                       {**headers, "Content-Length": str(length), "Expect": "100-continue"})
    assert (reply := connection.sock.recv(1000)).startswith(b"HTTP/1.1 100"), reply
    return contextlib.closing(connection)


def partials(device):
    top = os.path.join(device.status("docs")["store"], "uploads")
    return [os.path.join(top, name) for name in os.listdir(top)]


def partial_sizes(device):
    return sorted(os.path.getsize(path) for path in partials(device))


class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        line, client = self.server, self.request
        with socket.create_connection(("127.0.0.1", line.target)) as server, \
                contextlib.suppress(OSError):
            passed = {client: 0, server: 0}
            while passed[client] < line.up and passed[server] < line.down:
                source = select.select(passed, [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    return
                passed[source] += len(data)
                (server if source is client else client).sendall(data)
            line.cuts += 1
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.close()
            server.shutdown(socket.SHUT_WR)  # The bytes that have passed still arrive.
            while server.recv(1 << 16):
                pass


class PoorLine(socketserver.ThreadingTCPServer):
    """A way to a server on loopback.  It resets a connection once that has carried "up" bytes to
    the server, or "down" bytes from it."""

    daemon_threads = True
    request_queue_size = 64
    up = down = float("inf")
    cuts = 0

    def __init__(self, server):
        super().__init__(("127.0.0.1", 0), Relay)
        self.target = server.port
        self.url = f"https://127.0.0.1:{self.server_address[1]}/"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def mend(self):
        self.up = self.down = float("inf")

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
