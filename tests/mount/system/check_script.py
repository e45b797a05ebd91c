# SPDX-License-Identifier: MIT
"""scripts/check on a tiny project: kept builds are never stale, and --failed misses nothing."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import pytest

from devices import PATIENCE, PEERFS, SOURCE, skip

MAIN = '#include "result.h"\nint main(void) { return RESULT; }\n'
PROJECT = {
    "configure.ac": "AC_INIT([x], [1])\nAM_INIT_AUTOMAKE([foreign subdir-objects])\nAC_PROG_CC\n"
                    "AC_CONFIG_FILES([Makefile])\nAC_OUTPUT\n",
    "Makefile.am": "AM_CPPFLAGS = -DFLAG=0\ncheck_PROGRAMS = tests/a tests/b\n"
                   "print-tests:\n\t@echo $(check_PROGRAMS)\n",
    "tests/a.c": MAIN,
    "tests/b.c": "int main(void) { return FLAG; }\n",
    "tests/result.h": "#define RESULT 0\n",
    "tests/exceptions": "",
    "scripts/check-stages": "default_stages=(unit) ci_stages=(unit)\npackages_of() { :; }\n"
                            "build_options() { :; }\nstage_unit() { tests optimized .; }\n",
}


def write_old(path, text):
    """The file looks older than the build, as after unpacking an archive."""
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)
    os.utime(path, (1, 1))


def entry(heading, *names):
    """Return an entry of tests/exceptions."""
    return "\n\t".join([heading, *names]) + "\n"


def make_project(changes):
    if not shutil.which("autoreconf"):
        skip("no autoreconf")
    top = pathlib.Path(tempfile.mkdtemp())
    for name, text in {**PROJECT, **changes}.items():
        write_old(top / name, text)
    for name in ("check", "check-results", "check-workspace", "compiler",
                 "copy-sources", "packages"):
        shutil.copy(f"{SOURCE}/scripts/{name}", top / "scripts")
    return top


@pytest.mark.slow(10)
def test_kept_builds_and_reruns():
    def edit(name, text):
        write_old(top / name, text)

    def check(*options, passed, failed=None):
        done = subprocess.run([top / "scripts/check", *options], stdout=subprocess.PIPE, text=True,
                              timeout=2 * PATIENCE)
        assert done.returncode == bool(failed), done.stdout
        assert done.stdout.endswith(f"{passed} passed, {done.returncode} failed\n")
        assert not failed or f"\nfailed: unit: {failed}\n" in done.stdout, done.stdout

    top = make_project({})
    check(passed=4)  # with autoreconf and configure

    edit("tests/result.h", "#define RESULT 1\n")
    check("--quick", passed=1, failed="tests/a")
    check("--failed", passed=0, failed="tests/a")
    edit("tests/result.h", PROJECT["tests/result.h"])
    check("--failed", passed=1)

    edit("tests/a.c", "does not compile\n")
    check(passed=0, failed="optimized: make")
    edit("tests/a.c", MAIN)
    check("--failed", passed=2)

    edit("Makefile.am", PROJECT["Makefile.am"].replace("FLAG=0", "FLAG=1"))
    check(passed=3, failed="tests/b")


# Its first run has a failure, and a second one would not.
FAKE_PYTEST = """#!/bin/bash
[ "$1" != --collect-only ] || exit 0
[ -e has_run ] && result=pass || result=fail
touch has_run
printf '%s\\t%s\\t0\\t%s\\n' pass tests/good '' $result tests/flaky '' \\
    xfail tests/known 'a reason' >>"${1#--results=}"
[ $result = pass ]
"""


@pytest.mark.slow(5)
def test_a_failure_is_final_and_a_known_fault_is_listed():
    top = make_project({
        "Makefile.am": "mount-programs:\nprint-tests:\n", "tests/mount/run": FAKE_PYTEST,
        "tests/exceptions": entry("fault AssertionError: a reason", "tests/known"),
        "scripts/check-stages": PROJECT["scripts/check-stages"].replace("tests optimized .",
                                                                        "mount_tests optimized")})
    done = subprocess.run([top / "scripts/check"], stdout=subprocess.PIPE, text=True,
                          timeout=2 * PATIENCE)
    assert done.stdout.splitlines()[-3:] == [
        "known fault: tests/known: a reason", "failed: unit: tests/flaky",
        "3 passed, 1 failed, 1 xfailed"], done.stdout


# One result of each kind, from a step, from the cases of a C test, and from pytest.
EACH_KIND = r"""default_stages=(unit) ci_stages=(unit)
packages_of() { :; }
build_options() { :; }
stage_unit() {
    step skips sh -c 'echo no tool; exit 77'
    step fails false
    step passes true
    record skip 'tests/t.py::case[a-1]' 'no tool'
    record xfail tests/t.py::marked 'a marker'
    tests optimized .
}
"""
CMOCKA = r"""#include <stdio.h>
int main(void) { return puts("[  SKIPPED ] skips\n[  SKIPPED ] faulty\n[  SKIPPED ] 2 tests") < 0; }
"""
FAULTS = entry("fault: it is wrong", "fails", "tests/a::faulty")


@pytest.mark.slow(5)
def test_only_listed_skips_and_faults_pass_in_ci():
    def failures(option, exceptions):
        write_old(top / "tests/exceptions", exceptions)
        done = subprocess.run([top / "scripts/check", option], stdout=subprocess.PIPE, text=True,
                              timeout=2 * PATIENCE)
        assert "known fault: fails: it is wrong\n" in done.stdout, done.stdout
        assert "known fault: tests/a::faulty: it is wrong\n" in done.stdout, done.stdout
        found = dict(re.findall(r"(?m)^failed: unit: (\S+): (.*)", done.stdout))
        assert all("tests/exceptions" in advice for advice in found.values()), done.stdout
        assert done.returncode == bool(found), done.stdout
        return set(found)

    top = make_project({"scripts/check-stages": EACH_KIND, "tests/a.c": CMOCKA})
    assert failures("--quick", FAULTS + entry("fault: gone", "passes", "tests/a::fixed")) == {
        "passes", "tests/a::fixed", "tests/t.py::marked"}
    faults = FAULTS + entry("fault OSError: a marker", "tests/t.py::marked")
    for option in "--ci", "--failed":
        assert failures(option, faults) == {"skips", "tests/a::skips", "tests/t.py::case[a-1]"}
    assert not failures("--ci", faults + entry("skip: why", "*skips", "tests/t.py::case[a-*]"))


# The median case takes 2 seconds, so the budget is 20.
BUDGETS = r"""default_stages=(unit) ci_stages=(unit)
packages_of() { :; }
stage_unit() {
    printf 'pass\t%s\t%s\t\n' a 0.5 b 1 c 1 d 2 at_limit 20 listed 100 unlisted 20.5 >cases
    judge_budgets cases 10
}
"""


@pytest.mark.slow(2)
def test_a_case_over_its_budget_must_be_listed():
    top = make_project({"scripts/check-stages": BUDGETS,
                        "tests/exceptions": entry("expensive: a reason", "listed")})
    done = subprocess.run([top / "scripts/check", "--ci"], stdout=subprocess.PIPE, text=True,
                          timeout=2 * PATIENCE)
    assert re.findall(r"(?m)^failed: unit: (.*?)\. ", done.stdout) == [
        "unlisted: it used 20.5 CPU seconds, and its budget is 20"], done.stdout
    assert done.returncode == 1


def run_pytest(*arguments):
    return subprocess.run([f"{SOURCE}/tests/mount/run", *arguments], cwd=os.path.dirname(PEERFS),
                          check=True, timeout=PATIENCE, stdout=subprocess.PIPE, text=True).stdout


@pytest.mark.slow(4)
def test_no_case_starts_after_the_deadline():
    def results(deadline):
        with tempfile.NamedTemporaryFile("r") as file:
            run_pytest(f"{SOURCE}/tests/bench/test_sweep.py", f"--results={file.name}",
                       f"--deadline={deadline}")
            return [line.split("\t")[0] for line in file]

    assert results(1) == ["omit", "omit"]
    assert results(1 << 40) == ["pass", "pass"]


@pytest.mark.slow(2)
def test_a_slow_machine_starts_with_changed_cases_and_then_the_fastest():
    def order(changed):
        pathlib.Path("changed").write_text(changed + "\n")
        listing = run_pytest(__file__, f"{SOURCE}/tests/bench/test_sweep.py", "--collect-only",
                             "-q", "--first=" + os.path.abspath("changed"))
        return [line for line in listing.splitlines() if "::" in line]

    cases = order("src/a.c")
    assert all("test_sweep.py" in case for case in cases[:2])
    assert cases[-1].endswith("::test_kept_builds_and_reruns")
    assert order("tests/mount/system/check_script.py") == cases[2:] + cases[:2]
