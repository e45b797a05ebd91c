# SPDX-License-Identifier: MIT
"""peerfs-s3 and the daemon's client of it, without a daemon (tests/mount/s3_driver.c)."""

import collections
import contextlib
import os
import subprocess
import tempfile

import fatal_signals
from devices import PATIENCE, PEERFS, skip

PROGRAM = os.path.join(os.path.dirname(PEERFS), "peerfs-s3")
DRIVER = os.path.join(os.path.dirname(PEERFS), "tests/mount/s3_driver")
Answer = collections.namedtuple("Answer", "result requests data problem")


def clean_environment(home, **more):
    """Return an environment without the AWS variables, proxies and home of the real user."""
    kept = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
    return {**kept, "HOME": home, "PATH": os.path.dirname(PROGRAM), **more}


def try_set(directory, url, env, **options):
    """Save settings as "peerfs bucket set" does.  The parent of the directory is the home."""
    if not os.access(DRIVER, os.X_OK):
        skip("no " + DRIVER)
    words = [word for pair in options.items() if pair[1] is not None for word in pair]
    return subprocess.run([DRIVER, directory, "set", url, *words], capture_output=True, text=True,
                          env=clean_environment(os.path.dirname(directory), **env), check=False)


def run_program(*words):
    if not os.access(PROGRAM, os.X_OK):
        skip("peerfs was built without libcurl")
    return subprocess.run([PROGRAM, *words], capture_output=True, text=True, check=False,
                          timeout=PATIENCE, env=clean_environment("/nonexistent"))


def processes(directory):
    """Return the supervisor and the worker of a directory, as far as they are running."""
    parents = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/stat", encoding="utf-8") as f:
            if os.readlink(f"/proc/{pid}/cwd") == os.path.realpath(directory):
                parents[int(pid)] = int(f.read().rpartition(")")[2].split()[1])
    return sorted(parents, key=lambda pid: parents[pid] in parents)


class Client:
    """One client.  Each call returns an Answer, whose result is the name of an error code."""

    def __init__(self, directory):
        self.directory = directory
        self.process = subprocess.Popen([DRIVER, directory], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE)

    def set(self, server, prefix="pre/fix", env=None, **options):
        options = {"endpoint": server.endpoint, "region": server.region,
                   "ca_file": server.ca_file, "bucket": server.bucket, **options}
        done = try_set(self.directory, f"s3://{options.pop('bucket')}/{prefix}",
                       {**server.env, **(env or {})}, **options)
        assert done.returncode == 0, done.stderr

    def send(self, verb, name, seconds=PATIENCE, offset=0, length=0, data=b""):
        line = f"{verb} /{name} {int(seconds * 1000)} {offset} {length}\n"
        self.process.stdin.write(line.encode())
        self.process.stdin.write(data)
        self.process.stdin.flush()

    def receive(self):
        result, requests, length, problem = self.process.stdout.readline().decode().split(" ", 3)
        return Answer(result, int(requests), self.process.stdout.read(int(length)), problem[:-1])

    def call(self, *args, **options):
        self.send(*args, **options)
        return self.receive()

    def put(self, name, data, seconds=PATIENCE):
        return self.call("put", name, seconds, length=len(data), data=data)

    def get(self, name, offset, length, seconds=PATIENCE):
        return self.call("get", name, seconds, offset, length)

    def remove(self, name, seconds=PATIENCE):
        return self.call("remove", name, seconds)

    def list(self, start="", seconds=PATIENCE):
        """The answer's data is a list of names and sizes."""
        answer = self.call("list", start, seconds)
        pairs = [line.split() for line in answer.data.decode().splitlines()]
        return answer._replace(data=[(name, int(size)) for name, size in pairs])

    def close(self):
        self.process.stdin.close()
        self.process.stdout.close()
        return self.process.wait(PATIENCE)


@contextlib.contextmanager
def connected(server, below="", **options):
    """Start peerfs-s3 for a server in a new directory, and provide a Client."""
    with tempfile.TemporaryDirectory() as top:
        directory = os.path.join(top, below, "s3")
        os.makedirs(os.path.dirname(directory), exist_ok=True)
        run_program("--version")
        client = Client(directory)
        try:
            client.set(server, **options)
            started = run_program(directory)
            assert (started.returncode, started.stderr) == (0, "")
            yield client
            assert not (report := fatal_signals.search_logs([directory + "/log"])), report
        finally:
            stopped = run_program("--stop", directory)
            status = client.close()
        assert (stopped.returncode, status) == (0, 0), stopped.stderr


def expect(answer, result, *words, requests=None):
    """Check an answer's result, the words in its problem, and the number of its requests."""
    shown = answer._replace(data=answer.data[:40])
    assert answer.result == result, shown
    assert all(word in answer.problem for word in words), shown
    assert requests in (None, answer.requests), shown
    return answer.data
