# SPDX-License-Identifier: MIT
"""The life of the peerfs-s3 process: one instance, crashes, stopping, idling and confinement."""

import concurrent.futures
import contextlib
import os
import shutil
import signal
import stat
import subprocess
import tempfile

import pytest

import machine
import s3
from devices import PATIENCE, eventually, freeze, read, skip, write
from logins import Service
from s3_calls import (DRIVER, PROGRAM, Client, clean_environment, connected, expect, processes,
                      run_program)
from s3_mock import Mock, stall


@contextlib.contextmanager
def serving(**options):
    with Mock() as server, connected(server, **options) as client:
        expect(client.put("a", b"data"), "OK")
        yield server, client


def is_served(client):
    return expect(client.get("a", 0, 4), "OK") == b"data"


def wait_until_gone(directory):
    eventually(lambda: not processes(directory), what="both processes to end")


def one_instance_serves_a_long_path():
    with serving(below="long name " * 20) as (_, client):
        before = processes(client.directory)
        assert len(before) == 2
        assert run_program(client.directory).returncode == 0
        second = run_program("--foreground", client.directory)
        assert second.returncode == 1 and "another peerfs-s3 is serving" in second.stderr
        assert processes(client.directory) == before and is_served(client)
        modes = [stat.S_IMODE(os.stat(client.directory + name).st_mode)
                 for name in ("", "/settings", "/socket", "/log")]
        assert modes == [0o700, 0o600, 0o700, 0o600]


def stopping_and_starting():
    with serving() as (_, client):
        for _ in range(2):
            assert run_program("--stop", client.directory).returncode == 0
            assert not processes(client.directory)
        expect(client.get("a", 0, 4, seconds=3600), "UNREACHABLE", "peerfs daemon start",
               requests=0)
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            for started in pool.map(run_program, [client.directory] * 6):
                assert started.returncode == 0 and is_served(client)
        eventually(lambda: len(processes(client.directory)) == 2, what="one instance to remain")


def the_foreground_ends_on_a_signal():
    with serving() as (_, client):
        run_program("--stop", client.directory)
        with subprocess.Popen([PROGRAM, "--foreground", client.directory],
                              env=clean_environment("/nonexistent")) as process:
            eventually(lambda: client.get("a", 0, 4).result == "OK", what="the socket")
            process.send_signal(signal.SIGINT)
            assert process.wait(PATIENCE) == 0
        assert not processes(client.directory)


def a_call_survives_a_crash_of_the_worker():
    with serving() as (server, client):
        server.script = [stall()]
        client.send("get", "a", length=4)
        eventually(lambda: not server.script, what="the request")
        os.kill(processes(client.directory)[1], signal.SIGKILL)
        assert expect(client.receive(), "OK", requests=2) == b"data"
        assert b"killed by signal 9" in read(client.directory + "/log")


def the_worker_ends_with_its_supervisor():
    with serving() as (_, client):
        os.kill(processes(client.directory)[0], signal.SIGKILL)
        wait_until_gone(client.directory)
        expect(client.get("a", 0, 4), "UNREACHABLE", "not running")
        assert run_program(client.directory).returncode == 0 and is_served(client)


def a_frozen_worker_costs_only_the_timeout():
    with serving() as (_, client):
        worker = processes(client.directory)[1]
        freeze(worker)
        expect(client.get("a", 0, 4, seconds=0.3), "TIMEDOUT", "peerfs-s3")
        expect(client.put("b", bytes(8 << 20), seconds=0.3), "TIMEDOUT", "peerfs-s3")
        os.kill(worker, signal.SIGCONT)
        assert is_served(client)
        assert expect(client.list(), "OK") == [("a", 4)]  # half an upload is not stored


def it_follows_its_settings():
    with serving() as (server, client):
        supervisor = processes(client.directory)[0]
        for k in range(20):
            client.set(server, prefix=f"p{k}")
            expect(client.put("a", b"data"), "OK", requests=1)
            assert f"p{k}/a" in server.objects
        write(client.directory + "/settings", b"[bucket]\nurl = nonsense\n")
        expect(client.get("a", 0, 4), "REFUSED", "invalid url", "peerfs bucket set", requests=0)
        client.set(server)
        assert is_served(client) and processes(client.directory)[0] == supervisor

        os.unlink(client.directory + "/settings")
        wait_until_gone(client.directory)
        refused = run_program(client.directory)
        assert refused.returncode == 1 and "cannot read" in refused.stderr


def it_does_not_wake_while_idle():
    """Each thread blocks in a system call that has no timeout."""
    def waits_for_ever(task):
        function = read(task + "/wchan").decode()
        if "poll" in function:
            return int(read(task + "/syscall").split()[3], 16) & 0xffffffff in (0, 0xffffffff)
        return "unix" in function or "skb" in function

    with serving() as (_, client):
        tasks = [f"/proc/{pid}/task/{thread}" for pid in processes(client.directory)
                 for thread in os.listdir(f"/proc/{pid}/task")]
        if b"libtsan" not in read(tasks[0] + "/maps"):  # which has a thread of its own
            eventually(lambda: all(map(waits_for_ever, tasks)), what="all threads to block")
        assert len(tasks) >= 3


def the_worker_is_confined_and_inherits_nothing():
    with serving() as (_, client), tempfile.NamedTemporaryFile() as private:
        run_program("--stop", client.directory)
        subprocess.run([DRIVER, client.directory, "start"], check=True, pass_fds=[private.fileno()],
                       env=clean_environment("/nonexistent", AWS_SECRET_ACCESS_KEY="hidden"))
        assert is_served(client)
        supervisor, worker = (f"/proc/{pid}" for pid in processes(client.directory))
        for process in (supervisor, worker):
            assert b"hidden" not in read(process + "/environ")
            assert private.name not in [os.readlink(fd) for fd in os.scandir(process + "/fd")]
        assert b"NoNewPrivs:\t1\nSeccomp:\t2\n" in read(worker + "/status")
        assert b"seccomp: no" not in read(client.directory + "/log")


def the_worker_reads_the_systems_certificates_but_not_the_store():
    """libcurl opens the system's CA file after the confinement, so it shows what can be read."""
    bundle = "/etc/ssl/certs/ca-certificates.crt"
    if not os.path.exists(bundle):
        skip("no " + bundle)
    with tempfile.TemporaryDirectory() as top:
        ca_file = s3.make_certificates(top)
        with Mock(certificates=top) as server, connected(server, ca_file=None) as client:
            machine.tmpfs(os.path.dirname(bundle))
            os.symlink(shutil.copy(ca_file, client.directory + "/../key"), bundle)
            answer = client.put("a", b"data")
            if b"Landlock: no" in read(client.directory + "/log"):
                skip("this kernel has no Landlock")
            expect(answer, "REFUSED", "cannot load the CA certificates")
            os.unlink(bundle)
            shutil.copy(ca_file, bundle)
            expect(client.put("a", b"data"), "OK")


def certificates_are_found_where_other_distributions_keep_them():
    if not os.path.exists("/etc/debian_version"):
        skip("needs Debian's libcurl, as in the portable build")
    with tempfile.TemporaryDirectory() as top:
        ca_file = s3.make_certificates(top)
        with Mock(certificates=top) as server, connected(server, ca_file=None) as client:
            machine.tmpfs("/etc/ssl")
            shutil.copy(ca_file, "/etc/ssl/ca-bundle.pem")
            expect(client.put("a", b"data"), "OK")


@pytest.mark.machine(systemd=True)
def it_runs_under_the_restrictions_of_the_units(make):
    run_program("--version")
    program = shutil.copy(PROGRAM, "/usr/local/sbin")
    directory = "/run/state/s3"
    os.mkdir("/run/state")
    s3.make_certificates("/run/certificates")
    with Mock(certificates="/run/certificates") as server, \
            contextlib.closing(Client(directory)) as client:
        client.set(server, endpoint=f"https://localhost:{server.port}")
        make("server", Service)  # this hides /tmp, which may have the build
        machine.sh("chown", "-R", "peerfs", "/run/state")
        for k, unit in enumerate(("peerfs-helper.service", "peerfs@.service")):
            restrictions = read(f"{machine.UNITS}/{unit}").decode().split("UMask=")[1]
            write(f"{machine.UNITS}/s3-{k}.service",
                  "[Service]\nType=forking\nUser=peerfs\nReadWritePaths=/run/state\n"
                  f"Environment=ASAN_OPTIONS={machine.SANITIZERS}\n"
                  "StandardError=append:/run/state/errors\n"
                  f"ExecStart={program} {directory}\nUMask={restrictions}".encode())
            machine.sh("systemctl", "daemon-reload")
            status = subprocess.call(["systemctl", "start", f"s3-{k}"])
            assert status == 0, read("/run/state/errors")
            expect(client.put("a", b"data"), "OK")
            assert is_served(client) and b"seccomp: no" not in read(directory + "/log")
            machine.sh("systemctl", "stop", f"s3-{k}")
            expect(client.get("a", 0, 4), "UNREACHABLE", "not running")


def commands_name_what_is_wrong():
    with tempfile.TemporaryDirectory() as top:
        for words in ((), ("a", "b"), ("--stop", "--foreground", top), ("--unknown", top)):
            done = run_program(*words)
            assert done.returncode == 2 and "usage: peerfs-s3" in done.stderr
        assert run_program("--stop", top + "/absent").returncode == 0
        for driver, words in ((DRIVER, f"peerfs-s3: cannot read {top}/settings"),
                              (shutil.copy(DRIVER, top), "Install the package peerfs-s3")):
            env = clean_environment(top, **({} if driver == DRIVER else {"PATH": top}))
            done = subprocess.run([driver, top, "start"], env=env, capture_output=True, text=True,
                                  check=False)
            assert done.returncode == 1 and words in done.stderr, done.stderr
        with contextlib.closing(Client(top + "/absent")) as client:
            expect(client.list(), "UNREACHABLE", "peerfs daemon start")
