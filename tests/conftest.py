# SPDX-License-Identifier: MIT
"""Find, order and isolate the Python tests, and provide their fixtures.

A case is a function at the top level of a test file.  No list names the cases.  A function is one
if its only argument is a fixture below and it is not decorated with @helper.  A function that
nothing else in its file mentions is a case too, so a mistake in its arguments fails the run.

lib/isolation.py runs each case in a new process with its own namespaces.
"""

import collections
import contextlib
import functools
import gc
import inspect
import os
import pathlib
import random
import re
import shutil
import sys
import tempfile

import pytest

TESTS = pathlib.Path(__file__).parent
FIXTURES = ("make", "node", "where")
BASIC = tuple(re.findall(r"(?m)^\w\S*", (TESTS / "mount/basic").read_text()))
# All cases in these places count as checks for lost data.  Others can have the marker.
DATA_LOSS = re.compile(r"""stores/ | chaos/
    | mount/(adopt|bucket|content|history|order|recovery|restore|sync)/
    | mount/cli/(safe_advice|store_move) | mount/web/(web_edits|web_files)
    | mount/members/(coming_back|last_copies|leave_keep_files|lost_admin|owner_key|verified_copies)
    | mount/posix/(differ|preserve|programs) | mount/system/(backups|disk_accidents)""", re.VERBOSE)
# All cases in these places test races, or what a command waits for.  Others can have the marker.
RACING = re.compile(r"""chaos/ | mount/order/
    | mount/content/(two-hang|two-polite|waits) | mount/recovery/two-crash
    | mount/sync/(just_closed|two-caches|two-live) | mount/watch/ready""", re.VERBOSE)

# Keep the source tree clean.  Python has already cached this file, unless it was started with -B.
if not sys.dont_write_bytecode:
    shutil.rmtree(TESTS / "__pycache__", ignore_errors=True)
os.environ["PYTHONDONTWRITEBYTECODE"] = "1"
# Rewriting assertions to show their values takes seconds, so cache that in the build directory.
sys.pycache_prefix, sys.dont_write_bytecode = os.path.abspath("pycache"), False
pytest.register_assert_rewrite(*(path.stem for path in TESTS.glob("lib/*.py")))
# With this variable, pytest would compute the complete difference of two large files.
os.environ.pop("CI", None)

import case_results  # noqa: E402
import delays  # noqa: E402
import devices  # noqa: E402
import harness  # noqa: E402
import isolation  # noqa: E402
import known_faults  # noqa: E402
import released  # noqa: E402

pytest_plugins = ["case_results"]
EXCEPTIONS = known_faults.read_entries(TESTS / "exceptions")


@functools.lru_cache
def word_counts(path):
    """Count the identifiers in a file, except those in comments and docstrings."""
    code = re.sub(r'(?s)""".*?"""|(?<!\S)# [^\n]*', "", path.read_text(encoding="utf-8"))
    return collections.Counter(re.findall(r"\w+", code))


def is_case(module, name, function):
    if not inspect.isfunction(function) or function.__module__ != module.obj.__name__:
        return False
    if getattr(function, "is_helper", False):
        return False
    arguments = list(inspect.signature(function).parameters)
    if len(arguments) == 1 and arguments[0] in FIXTURES:
        return True
    return hasattr(function, "pytestmark") or word_counts(module.path)[name] == 1


def pytest_collectstart():
    # Some imported modules are also scripts, and turn the cache off for all that follow them.
    sys.dont_write_bytecode = False


def pytest_pycollect_makeitem(collector, name, obj):
    if isinstance(collector, pytest.Module) and is_case(collector, name, obj):
        obj.__test__ = True  # pytest's own hook runs next and collects it


def globals_used(function):
    """Yield the global values that a function names, directly or through others of its file."""
    seen, todo = set(), [function]
    while todo:
        for name in set(todo.pop().__code__.co_names) - seen:
            seen.add(name)
            value = function.__globals__.get(name)
            if inspect.isfunction(value) and value.__module__ == function.__module__:
                todo.append(value)
            yield value


def names_case(entry, case):
    """Return true if an entry of mount/basic names a case, its function or its file."""
    return case == entry or case.startswith((entry + "[", entry + "::"))


def is_basic(item):
    entries = [entry for entry in BASIC if names_case(entry, item.nodeid)]
    if item.get_closest_marker("slow"):
        return any("::" in entry for entry in entries)
    return bool(entries)


def pytest_itemcollected(item):
    parameters = item.callspec.params.values() if hasattr(item, "callspec") else ()
    needs_release = any(isinstance(value, type) and issubclass(value, released.Released)
                        for value in (*parameters, *globals_used(item.function)))
    if not needs_release and is_basic(item):
        item.add_marker("basic")
    if item.path.name.startswith("two-"):
        item.add_marker("devices")
    if DATA_LOSS.match(item.nodeid):
        item.add_marker("data_loss")
    if RACING.match(item.nodeid):
        item.add_marker("racing")
    known_faults.mark(item, EXCEPTIONS)


def slow_first(items):
    """Return the items with the slowest first.

    A worker always holds its next case in reserve, so a fast case follows each slow one.
    """
    slow = [item for item in items if item.get_closest_marker("slow")]
    fast = [item for item in items if not item.get_closest_marker("slow")]
    slow.sort(key=lambda item: -item.get_closest_marker("slow").args[0])
    ordered = []
    for k, item in enumerate(slow):
        ordered += [item] + fast[k:k + 1]
    return ordered + fast[len(slow):]


def changed_then_cheap(items, changed_files):
    """Return the items of the changed files first, and then the others, the fastest first."""
    def rank(item):
        marker = item.get_closest_marker("slow")
        is_changed = "tests/" + item.nodeid.partition("::")[0] in changed_files
        return not is_changed, marker.args[0] if marker else 0

    return sorted(items, key=rank)


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    if not devices.FULL:
        config.hook.pytest_deselected(items=[i for i in items if i.get_closest_marker("full")])
        items[:] = [i for i in items if not i.get_closest_marker("full")]
    if config.option.first:
        changed_files = pathlib.Path(config.option.first).read_text().splitlines()
        items[:] = changed_then_cheap(items, set(changed_files))
    elif hasattr(config, "workerinput"):
        items[:] = slow_first(items)


def pytest_collection_finish():
    sys.pycache_prefix, sys.dont_write_bytecode = None, True
    gc.freeze()  # or each forked case would scan, and so copy, all of pytest's memory


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config, log):
    from xdist.scheduler import LoadScheduling

    class OneAtATime(LoadScheduling):
        """Hand out single cases.  With batches, one worker would get all the slow ones."""

        def _send_tests(self, node, num):
            super()._send_tests(node, min(num, max(0, 2 - len(self.node2pending[node]))))

    return OneAtATime(config, log)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item):
    if case_results.omit_if_late(item):
        return True
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    for report in isolation.run(item):
        item.ihook.pytest_runtest_logreport(report=report)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem):
    """Call a case.  Fail it if it returns a value, which pytest would only warn about."""
    names = inspect.signature(pyfuncitem.obj).parameters
    result = pyfuncitem.obj(**{name: pyfuncitem.funcargs[name] for name in names})
    assert result is None, f"returned {result!r}. If it is not a case, decorate it with @helper."
    return True


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if report.failed:
        if delays.is_chosen(item):
            settings = f"PEERFS_DELAYS={delays.SEED} PEERFS_DELAYS_SHARE=1"
            report.sections.append(("delays", "repeat with " + settings))
        for device in getattr(item, "devices", []):
            tail = device.log_text().splitlines(keepends=True)[-30:]
            if tail:
                report.sections.append((f"log of {device.name}", "".join(tail)))


def check_log(device):
    report = device.crash_report()
    assert not report, f"a program of {device.name} reported a bug:\n{report}"


@pytest.fixture
def make(request):
    """Provide make(name, kind=Device, **options), which creates a device.

    After the case, each daemon is stopped and its log is searched for crashes and
    sanitizer reports.
    """
    random.seed(int(os.environ.get("SEED", "1")))
    top = tempfile.mkdtemp(prefix="")
    made = request.node.devices = []

    def make_device(name, kind=devices.Device, **options):
        made.append(kind(top, name, **options))
        if delays.is_chosen(request.node):
            delays.add_to_case(made[-1])
        return made[-1]

    yield make_device
    with contextlib.ExitStack() as steps:  # in reverse order, and each even if another fails
        steps.callback(shutil.rmtree, top, ignore_errors=True)
        for device in reversed(made):
            steps.callback(check_log, device)
            steps.callback(device.close)


@pytest.fixture
def node(request, make):
    """Provide a running harness.Node with the file's NODE_OPTIONS.  It must stop cleanly."""
    device = make("node", harness.Node, options=request.module.NODE_OPTIONS)
    device.start()
    yield device
    os.chdir("/")
    assert device.process and device.process.poll() is None, "the daemon ended during the case"
    assert device.stop() == 0, "the daemon did not stop cleanly"


@pytest.fixture
def where(node):
    """Provide an empty directory in a node's mount, and make it the working directory."""
    path = node.path("case")
    os.mkdir(path)
    os.chdir(path)
    return path
