# SPDX-License-Identifier: MIT
"""runner - conftest.py and lib/isolation.py report every failure and leave nothing behind"""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from xml.etree import ElementTree

import pytest

import barrier
import known_faults
from daemons import alone
from delays import slow_down
from devices import PATIENCE, SOURCE, eventually, pair, read, write

SAMPLE = '''
import os, subprocess
import pytest
from devices import freeze, helper, skip, write

@helper
def mounted(make):
    a = make("alpha")
    a.create()
    return a

def leaves_things_behind(make):
    mounted(make)
    write("left", b"")
    subprocess.Popen(["tail", "-f", "/dev/null"], start_new_session=True)
    subprocess.check_call(["ip", "link", "add", "left", "type", "bridge"])

def starts_afresh(make):
    assert not os.listdir(".")
    assert "left" not in subprocess.check_output(["ip", "link"], text=True)
    assert "tail" not in [open(f"/proc/{p}/comm").read().strip()
                          for p in os.listdir("/proc") if p.isdigit()]

def fails(make):
    with open(mounted(make).log, "a") as log:
        log.write("last" + " words\\n")
    assert 6 * 7 == len("four")

def sanitizer_reports(make):
    with open(mounted(make).log, "a") as log:
        log.write("ERROR: AddressSanitizer\\n")

@pytest.mark.time_limit(2)
def hangs_in_the_mount(make):
    a = mounted(make)
    freeze(a.pid())
    write(a.path("f"), b"")

def exits(make):
    os._exit(0)

def returns_a_value(make):
    return 1

def misspelled_argument(mk):
    pass

def skips(make):
    skip("a reason")

@pytest.mark.full
def only_in_full(make):
    pass
'''

CRASHES = '''
import os, signal, subprocess
import pytest
import fatal_signals, machine
from daemons import alone
from devices import PEERFS, eventually, write
from logins import login_with_folder
from processes import expect

def crash(device):
    pid = device.pid()
    os.kill(pid, signal.SIGSEGV)
    eventually(lambda: device.ended(pid))

def daemon_crashes_and_starts_again(make):
    a = alone(make)
    crash(a)
    a.start()

def daemon_crashes_and_its_log_is_lost(make):
    a = alone(make)
    crash(a)
    os.unlink(a.log)

def command_crashes(make):
    a = alone(make)
    with subprocess.Popen([PEERFS, "log", "-f"], env=a.environ, stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL) as command:
        expect(command.stdout, "serves")
        command.send_signal(signal.SIGBUS)

def grandchild_crashes():
    subprocess.run(["sh", "-c", "echo 'peerfs-reach: fatal signal SIGSEGV' >&2"])

def watched_log_has_a_crash():
    fatal_signals.watched_logs.append("log")
    write("log", b"peerfs-reach: fatal signal SIGSEGV")

@pytest.mark.machine(systemd=True)
def service_crashes(make):
    user = login_with_folder(make)
    user.run("autostart", "on")
    crash(user)

def machine_does_not_boot():
    with machine.boot_in(None, ["-c", "exit(1)"]):
        pass

@pytest.mark.crashes
def daemon_crashes_on_purpose(make):
    a = alone(make)
    crash(a)
    assert "peerfsd: fatal signal SIGSEGV in thread " in a.log_text()

def known_fault():
    raise AssertionError

def known_fault_is_gone():
    pass

def known_fault_with_a_crash(make):
    crash(alone(make))
    raise AssertionError

@pytest.mark.parametrize("error", [AssertionError, OSError])
def table(error):
    raise error
'''

EXCEPTIONS = "\n\t".join(["fault AssertionError: it is wrong",
                          "tests/mount/sample/sample.py::known_fault*",
                          "tests/mount/sample/sample.py::table[*Error]"])

WAITS = '''
import os, signal
def waits(make):
    make("alpha").create()
    open(os.environ["STARTED"], "w").close()
    signal.pause()
'''


def start_pytest(top, text):
    """Start pytest on a copy of the library and one test file.  Its cases work in top/tmp."""
    tests = os.path.join(SOURCE, "tests")
    os.makedirs(top + "/tests/mount/sample")
    os.mkdir(top + "/tmp")
    os.symlink(tests + "/lib", top + "/tests/lib")
    for name in "conftest.py", "pytest.ini", "mount/basic":
        shutil.copy(os.path.join(tests, name), f"{top}/tests/{name}")
    write(top + "/tests/exceptions", EXCEPTIONS.encode())
    write(top + "/tests/mount/sample/sample.py", text.encode())
    return subprocess.Popen(
        [sys.executable, "-m", "pytest", "--junitxml", top + "/results.xml",
         "--results=" + top + "/results", top + "/tests"],
        env=dict(os.environ, TMPDIR=top + "/tmp", PEERFS_FULL="", STARTED=top + "/started"),
        stdout=subprocess.PIPE, text=True)


def left_behind(top):
    """Return the cases' files, and the processes of this sandbox other than the test's own."""
    processes = {int(name) for name in os.listdir("/proc") if name.isdigit()}
    return os.listdir(top + "/tmp") + list(processes - {1, os.getpid()})


def test_outcomes():
    top = tempfile.mkdtemp()
    run = start_pytest(top, SAMPLE)
    output = run.communicate(timeout=3 * PATIENCE)[0]
    print(output)
    outcomes = {}
    for case in ElementTree.parse(top + "/results.xml").iter("testcase"):
        tags = [child.tag for child in case if child.tag != "properties"]
        outcomes.setdefault(case.get("name"), tags[0] if tags else "passed")
    assert outcomes == {
        "leaves_things_behind": "passed", "starts_afresh": "passed", "fails": "failure",
        "sanitizer_reports": "error", "hangs_in_the_mount": "failure", "exits": "failure",
        "returns_a_value": "failure", "misspelled_argument": "error", "skips": "skipped"}, outcomes
    assert run.returncode == 1
    for text in "last words", "AddressSanitizer", "not done after 2 s", "a reason", "where 4 =":
        assert text in output, text
    assert not left_behind(top), left_behind(top)


@pytest.mark.slow(3)
def test_crashes_and_known_faults():
    top = tempfile.mkdtemp()
    output = start_pytest(top, CRASHES).communicate(timeout=3 * PATIENCE)[0]
    print(output)
    rows = [line.split("\t") for line in read(top + "/results").decode().splitlines()]
    results = {case.partition("::")[2]: result for result, case, _, _ in rows}
    service = results.pop("service_crashes")  # It is skipped without root or systemd.
    assert service == "skip" or (service == "fail" and "units.log" in output)
    assert results == {
        "daemon_crashes_and_starts_again": "fail", "daemon_crashes_and_its_log_is_lost": "fail",
        "command_crashes": "fail", "machine_does_not_boot": "fail",
        "grandchild_crashes": "fail", "watched_log_has_a_crash": "fail",
        "daemon_crashes_on_purpose": "pass", "known_fault": "xfail", "known_fault_is_gone": "fail",
        "known_fault_with_a_crash": "fail", "table[AssertionError]": "xfail",
        "table[OSError]": "fail"}
    for text in "peerfsd was killed by SIGSEGV", "peerfs was killed by SIGBUS", "did not boot":
        assert text in output, text


@pytest.mark.no_mount
def test_each_listed_case_exists():
    for entry in known_faults.read_entries(pathlib.Path(SOURCE, "tests/exceptions")):
        if found := re.match(r"(tests/[^*:]+)::(\w+)", entry.name):
            file, case = found.groups()
            source = read(f"{SOURCE}/{file}" + ("" if file.endswith(".py") else ".c")).decode()
            assert re.search(rf"(?m)^(def|static void) {case}", source), entry


@pytest.mark.crashes
def a_crash_of_poke_is_in_the_log(make):
    a = alone(make)
    os.kill(a.poke(), signal.SIGSEGV)
    eventually(lambda: "peerfs-poke: fatal signal SIGSEGV" in a.run("log"))


def the_barrier_waits_for_late_news(make):
    barrier.sees_pauses, barrier.LIMIT = True, PATIENCE
    a, b = pair(lambda name: slow_down(make(name), network_ms=100))
    b.run("keep", "docs", "all")
    assert a.status()["safety"]["keepers"] == 1


def test_killed_pytest_leaves_nothing():
    top = tempfile.mkdtemp()
    with start_pytest(top, WAITS) as run:
        eventually(lambda: os.path.exists(top + "/started"), what="the case to start")
        assert left_behind(top)
        run.send_signal(signal.SIGKILL)
    eventually(lambda: not left_behind(top), what="the sandbox to end")
