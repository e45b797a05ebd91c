# SPDX-License-Identifier: MIT
"""runner - conftest.py and lib/isolation.py report every failure and leave nothing behind"""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
from xml.etree import ElementTree

from devices import PATIENCE, SOURCE, eventually, write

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

@pytest.mark.data_loss
def loses_data(make):
    assert False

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
        "returns_a_value": "failure", "misspelled_argument": "error", "skips": "skipped",
        "loses_data": "failure"}, outcomes
    with open(top + "/results", encoding="utf-8") as results:
        repeatable = {line.split("\t")[1].split("::")[1] for line in results
                      if line.endswith("\trepeatable\n")}
    assert repeatable == {"fails", "hangs_in_the_mount", "returns_a_value"}
    assert run.returncode == 1
    for text in "last words", "AddressSanitizer", "not done after 2 s", "a reason", "where 4 =":
        assert text in output, text
    assert not left_behind(top), left_behind(top)


def test_killed_pytest_leaves_nothing():
    top = tempfile.mkdtemp()
    with start_pytest(top, WAITS) as run:
        eventually(lambda: os.path.exists(top + "/started"), what="the case to start")
        assert left_behind(top)
        run.send_signal(signal.SIGKILL)
    eventually(lambda: not left_behind(top), what="the sandbox to end")
