# SPDX-License-Identifier: MIT
"""Commands ask the daemon only for the work that their answers need."""

import contextlib
import io
import json
import os
import socket
import socketserver
import threading
import zipfile

from devices import eventually, helper, pair, read, write
from readiness import WAIT_READY
from watching import ask_daemon, connect
from webpage import Listener, Server, hexed

POINTLESS = 4


@helper
def receive(connection):
    """Return the next message and its descriptors.  The message is None after the last one."""
    text, fds = b"", []
    while not text.endswith(b"\0"):
        size = connection.recv(1 << 16, socket.MSG_PEEK).find(b"\0") + 1 or 1 << 16
        part, passed, _, _ = socket.recv_fds(connection, size, 1)
        if not part:
            return None, []
        text, fds = text + part, fds + passed
    return json.loads(text[:-1]), fds


@helper
def send(connection, message, fds=()):
    text = json.dumps(message).encode() + b"\0"
    connection.sendall(text[socket.send_fds(connection, [text], fds):])
    for fd in fds:
        os.close(fd)


@helper
@contextlib.contextmanager
def proxy(device, observe):
    """Pass each request and its reply to a function, which may change the reply."""
    path = os.path.join(device.home, "run", "ctl.sock")

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with socket.socket(socket.AF_UNIX) as daemon, contextlib.suppress(ConnectionError):
                daemon.connect(path + "~")
                while (received := receive(self.request))[0]:
                    send(daemon, *received)
                    reply = {"continues": True}
                    while reply.get("continues"):
                        reply = receive(daemon)[0]
                        observe(received[0], reply["parameters"])
                        send(self.request, reply)

    os.rename(path, path + "~")
    with socketserver.ThreadingUnixStreamServer(path, Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield
        finally:
            server.shutdown()
            os.rename(path + "~", path)


@helper
def store(device, files):
    for name, data in files.items():
        write(device.path(name), data)
    eventually(lambda: not device.status()["files_unsealed"], what="the versions")


def status_measures_only_the_space_that_it_shows(make):
    a = make("alpha")
    a.create()
    store(a, {"letter": os.urandom(5000)})

    def measures(*words):
        def measured_ms():
            return ask_daemon(a, "status", quick=True)["folders"][0]["space"]["measured_ms"]

        before = measured_ms()
        a.run(*words)
        return measured_ms() != before

    # A background round may measure during one of the commands.
    assert not all(measures("status") for _ in range(4))
    assert not all(measures("limit") for _ in range(4))
    eventually(lambda: measures("status", "--verbose"))
    eventually(lambda: measures("status", "--json"))


def a_waiting_user_does_not_wait_for_the_monitors_count(make):
    a, _ = pair(make)

    def never_count_for_monitors(request, reply):
        if request["method"] == "metrics" and not request["parameters"].get("fresh"):
            reply["folders"][0]["pending"]["counted"] = False

    store(a, {"film": os.urandom(100000)})
    with proxy(a, never_count_for_monitors):
        a.run(*WAIT_READY, code=POINTLESS)
    assert "Only on this computer: 1 file" in a.error
    for count in range(2, 6):
        write(a.path(str(count)), os.urandom(100000))
        eventually(lambda: not ask_daemon(a, "status", quick=True)["folders"][0]["files_unsealed"])
        safety = ask_daemon(a, "metrics", fresh=True)["folders"][0]["safety"]
        assert safety["only_here_files"] == count


def a_read_of_several_files_ends_at_the_first_that_is_not_whole(make):
    a = make("alpha")
    a.create()
    store(a, {"one": b"1" * 10, "two": b"2" * 5000})
    one, two = ([info["inode"], info["version"], info["size"]] for info in
                (ask_daemon(a, "file_info", path=a.path(name)) for name in ("one", "two")))

    def stream_of(first, following):
        ours, theirs = socket.socketpair()
        with connect(a) as daemon, ours, ours.makefile("rb") as stream:
            send(daemon, {"method": "past_read", "parameters": {
                "path": a.dir, "inode": first[0], "version": first[1], "length": first[2],
                "then": following}}, [theirs.detach()])
            assert "error" not in receive(daemon)[0]
            daemon.close()
            return stream.read()

    assert stream_of(one, [two, one]) == b"1" * 10 + b"2" * 5000 + b"1" * 10
    assert stream_of(one, [[*two[:2], 3], one]) == b"1" * 10 + b"222" + b"1" * 10
    assert stream_of(one, [[*two[:2], 5001], one]) == b"1" * 10 + b"2" * 5000
    assert stream_of([*one[:2], 11], [two]) == b"1" * 10
    for invalid in [two[0], "ffff.ffff", 5000], [*two[:2], -1], [*two[:2], 0], [1, 2, 3], [], "x":
        assert stream_of(one, [invalid, one]) == b"1" * 10, invalid


def only_the_json_of_ls_asks_where_the_copies_are(make):
    a = make("alpha")
    a.create()
    store(a, {"letter": os.urandom(5000)})
    entries = []
    with proxy(a, lambda _, reply: entries.extend(reply.get("entries", ()))):
        assert a.run("ls", a.dir).split() == ["local", "4.8", "KiB", "letter"]
        assert a.json("ls", a.dir)["entries"][0]["unkept"]["this_device_only"]["files"] == 1
    for key in "unkept", "version":
        assert [key in entry for entry in entries] == [False, True]


def a_zip_reads_many_files_with_one_request(make):
    a = make("alpha")
    a.create()
    files = {f"{k:03}": os.urandom(k % 7 * 11) for k in range(520)} | {"250": os.urandom(3 << 20)}
    store(a, files)
    for kind in Server, Listener:
        methods = []
        with kind(a) as server:
            link = server.call("zip", path_hex=hexed("docs"))["url"][1:]
            with proxy(a, lambda request, _, seen=methods: seen.append(request["method"])):
                archive = zipfile.ZipFile(io.BytesIO(server.get(link)[2]))
        assert {name: archive.read(f"docs/{name}") for name in files} == files
        assert 2 <= methods.count("past_read") < 50  # A request also ends after some seconds.


def restore_to_asks_for_many_files_at_once(make):
    a = make("alpha")
    a.create()
    files = {f"{k:03}": os.urandom(k % 7 * 11) for k in range(270)}
    files |= {"100": os.urandom(700000), "101": os.urandom(700000), "102": os.urandom(3 << 20),
              "150.d/inner": b"inner", "hole": bytes(9000)}
    os.makedirs(a.path("d/150.d"))
    store(a, {f"d/{name}": data for name, data in files.items()})
    os.link(a.path("d/001"), a.path("d/005.link"))
    files["005.link"] = files["001"]
    os.setxattr(a.path("d/200"), "user.long", b"x" * 3500)
    methods = []

    def restore(name, observe):
        to = os.path.join(a.home, name)
        os.mkdir(to)
        with proxy(a, observe):
            a.run("restore", a.path("d"), "--at", "now", "--to", to)
        assert {name: read(f"{to}/d/{name}") for name in files} == files
        assert os.path.samefile(f"{to}/d/001", f"{to}/d/005.link")
        assert os.getxattr(f"{to}/d/200", "user.long") == b"x" * 3500

    def overstate_a_size(_, reply):
        """The daemon then ends the stream after that file, as it does after an error."""
        for entry in reply.get("entries", ()):
            if entry["name"] == "250":
                entry["file"]["size"] += 1

    restore("whole", lambda request, _: methods.append(request["method"]))
    assert methods.count("past") == 4  # two pages, the subdirectory and the long attribute
    assert methods.count("past_read") < 12
    restore("short", overstate_a_size)
