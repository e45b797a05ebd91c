# SPDX-License-Identifier: MIT
"""Run one pytest item in an empty directory, with new mount, network and process namespaces.

The item's setup, call and teardown all run in a forked process, which returns pytest's reports in
a file.  So a case may change its user, directory, environment, mounts and network freely, and the
kernel removes whatever it leaves behind.  The worker itself never enters a namespace or a mount.
"""

import contextlib
import fnmatch
import functools
import os
import pathlib
import pickle
import signal
import tempfile
import time
import traceback
import unittest

import pytest
from _pytest.runner import runtestprotocol

import barrier
import devices
import fatal_signals
import machine
import sandbox

NEEDS_ROOT = pathlib.Path(__file__).resolve().parents[1] / "mount/needs-root"


@functools.lru_cache
def missing_for_mounts():
    """Return the reason why nothing can be mounted, or None."""
    if os.path.exists("/dev/fuse") and not os.access("/dev/fuse", os.W_OK):
        return "no permission to open /dev/fuse"
    if os.path.exists("/dev/fuse") and os.geteuid() != 0:
        return "needs root, because this system forbids user namespaces"
    return devices.why_not()


def missing_privilege(item):
    """Return the reason why the item cannot run in this user namespace, or None."""
    if not sandbox.in_user_namespace():
        return None
    reason = None
    for line in NEEDS_ROOT.read_text().splitlines():
        if not line.startswith("\t"):
            reason = line.rstrip(":")
        elif fnmatch.fnmatch(item.nodeid, f"*/{line.strip()}*"):
            return reason
    return None


def skipped(item, reason):
    item.add_marker(pytest.mark.skip(reason=reason))
    return runtestprotocol(item, log=False)


def time_limit(item):
    marker = item.get_closest_marker("time_limit")
    return marker.args[0] if marker else (30 if devices.FULL else 8) * devices.PATIENCE


def run_and_save(item, file):
    """Run the item in this process and write its reports to the file."""
    def on_timeout(_, frame):
        # Raise only inside the case, for its traceback.  Inside pytest, the exception could
        # replace the case's own failure and get lost.
        if any(f.f_code is item.function.__code__ for f, _ in traceback.walk_stack(frame)):
            pytest.fail("interrupted")

    signal.signal(sandbox.TIMEOUT_SIGNAL, on_timeout)
    barrier.is_on = not item.get_closest_marker("racing")
    fatal_signals.watch_children()
    pid = os.getpid()
    reports = runtestprotocol(item, log=False)
    if os.getpid() != pid:  # an exception has escaped from a process that the case forked
        os._exit(1)
    fatal_signals.check_watched_logs()
    save(item, reports, file)


def save(item, reports, file):
    serialize = item.config.hook.pytest_report_to_serializable
    pickle.dump([serialize(config=item.config, report=report) for report in reports], file)
    file.flush()


def inside(item, file, scratch):
    os.chmod(scratch, 0o1777)
    os.environ["TMPDIR"] = tempfile.tempdir = scratch
    # A command without a directory mounts below this one, so cases must not share it.
    os.mkdir(scratch + "/cwd", 0o755)
    os.chdir(scratch + "/cwd")
    os.environ["PEERFS"] = devices.PEERFS  # for scripts, which would look in the working directory
    devices.loopback_up()
    # A shell's background job ignores SIGINT, and the commands under test would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    marker = item.get_closest_marker("machine")
    if not marker:
        run_and_save(item, file)
        return 0
    try:
        return machine.call(lambda: run_and_save(item, file), **marker.kwargs)
    except unittest.SkipTest as reason:
        save(item, skipped(item, str(reason)), file)
        return 0


def died(item, status, seconds):
    """Return the reports for a case whose process ended without reporting its failure."""
    captured = item.config.pluginmanager.getplugin("capturemanager").read_global_capture()
    message = f"the case's process ended with status {status}"
    report = functools.partial(pytest.TestReport, item.nodeid, item.location, {})
    return [report("failed", message, "call", duration=seconds,
                   sections=[("Captured output", captured.out + captured.err)]),
            report("passed", None, "teardown")]


def fail_teardown(report, crashes):
    """Fail a case for its crashes.  A known fault excuses neither these nor a failed teardown."""
    if hasattr(report, "wasxfail"):
        del report.wasxfail
        report.outcome = "failed"
    if fatal_signals.SIGNAL_REPORT.search(report.capstderr) and not fatal_signals.are_expected:
        crashes += report.capstderr
    if crashes and not report.failed:
        report.outcome, report.longrepr = "failed", "a program has crashed:\n" + crashes


def cpu_of_children():
    times = os.times()
    return times.children_user + times.children_system


def run(item):
    """Run the item and return its reports."""
    if missing_for_mounts():
        if item.get_closest_marker("no_mount"):
            return runtestprotocol(item, log=False)
        return skipped(item, "cannot mount: " + missing_for_mounts())
    if reason := missing_privilege(item):
        return skipped(item, reason)
    started, cpu_before = time.monotonic(), cpu_of_children()
    fatal_signals.are_expected = bool(item.get_closest_marker("crashes"))
    with tempfile.TemporaryFile() as file, tempfile.TemporaryFile() as notes:
        fatal_signals.notes_fd = notes.fileno()
        status = sandbox.call(functools.partial(inside, item, file), "peerfs-", time_limit(item))
        notes.seek(0)
        crashes = notes.read().decode()
        file.seek(0)
        saved = []
        with contextlib.suppress(EOFError):
            saved = pickle.load(file)
    restore = item.config.hook.pytest_report_from_serializable
    reports = [restore(config=item.config, data=data) for data in saved]
    if not reports or (status != 0 and not any(report.failed for report in reports)):
        reports = died(item, status, time.monotonic() - started)
    if status == sandbox.TIMED_OUT:
        failure = next(report for report in reports if report.failed)
        failure.sections.append(("time limit", f"not done after {time_limit(item)} s"))
    fail_teardown(reports[-1], crashes)
    reports[-1].user_properties.append(("cpu_seconds", round(cpu_of_children() - cpu_before, 2)))
    return reports
