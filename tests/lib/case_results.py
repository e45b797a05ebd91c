# SPDX-License-Identifier: MIT
"""A pytest plugin for scripts/check: it writes the result of each case, and selects cases."""

import pathlib
import time


def pytest_addoption(parser):
    parser.addoption("--results", metavar="FILE",
                     help="append the result, name, CPU seconds and reason of each case")
    parser.addoption("--only", metavar="FILE",
                     help="run only the cases that FILE names, or all if it is empty")
    parser.addoption("--deadline", metavar="TIME", type=int,
                     help="start no case after this Unix time")
    parser.addoption("--first", metavar="FILE",
                     help="start with the cases of the files that FILE names, then the fastest")


def pytest_configure(config):
    if config.option.results and not hasattr(config, "workerinput"):
        config.pluginmanager.register(Writer(config.option.results))


def pytest_collection_modifyitems(config, items):
    if config.option.only and (names := pathlib.Path(config.option.only).read_text().splitlines()):
        items[:] = [item for item in items if "tests/" + item.nodeid in names]


def omit_if_late(item):
    """Return true if the deadline has passed, and then write the result "omit" for the case."""
    option = item.config.option
    if not option.deadline or time.time() < option.deadline:
        return False
    if option.results:
        Writer(option.results).write("omit", "tests/" + item.nodeid)
    return True


class Writer:
    """Write one line for each case.  A failure in its setup or teardown counts as its own.

    The result is "pass", "fail", "skip", or "xfail" for a known fault.
    """

    def __init__(self, path):
        self.path, self.outcomes = path, {}

    def write(self, *fields):
        with open(self.path, "a", encoding="utf-8") as file:
            print(*fields, sep="\t", file=file)

    def pytest_collectreport(self, report):
        if report.failed:
            self.write("fail", "the import of " + report.nodeid)

    def pytest_runtest_logreport(self, report):
        if report.failed:
            self.outcomes[report.nodeid] = "fail", ""
        elif hasattr(report, "wasxfail"):
            self.outcomes[report.nodeid] = "xfail", " ".join(report.wasxfail.split())
        elif report.skipped:
            reason = report.longrepr[2].removeprefix("Skipped: ")
            self.outcomes.setdefault(report.nodeid, ("skip", " ".join(reason.split())))
        if report.when not in ("setup", "call"):  # the teardown, or the crash of a worker
            result, reason = self.outcomes.pop(report.nodeid, ("pass", ""))
            seconds = dict(report.user_properties).get("cpu_seconds", 0)
            self.write(result, "tests/" + report.nodeid, seconds, reason)
