# SPDX-License-Identifier: MIT
"""A place of its own for a run: whatever happens in it, nothing of it is left.

	outer   makes the scratch directory, waits, removes what is left of it
	first   process 1 of new process, mount and network namespaces: when it ends, by whatever
	        cause, the kernel kills all others there, and mounts and networks go with them
	run     what is to be done; daemons that lose their parents become children of the first

The outer process holds one end of a pipe, the lifeline.  When it closes or dies, even by SIGKILL,
the first process sees the end of it and clears away all that there is.

enter() runs the whole program again in a sandbox.  call() forks instead, and returns.
"""

import contextlib
import ctypes
import os
import select
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback

import fatal_signals

SKIP = 77
NAMESPACES = ["unshare", "--mount", "--net", "--pid", "--propagation", "private", "--fork",
              "--kill-child", "--mount-proc"]
INSIDE = "PEERFS_CHAOS_INSIDE"  # lifeline and scratch directory, for the first process
CLONE_NEWNS, CLONE_NEWPID, CLONE_NEWNET = 0x20000, 0x20000000, 0x40000000
MS_REC, MS_PRIVATE = 0x4000, 0x40000
TIMEOUT_SIGNAL = signal.SIGUSR2  # tells the run that its time is over
TIMED_OUT = 124  # its exit code then, as with timeout(1)
GRACE = 20  # seconds that it has to report
LIBC = ctypes.CDLL(None, use_errno=True)


def lacking(programs):
    """Why a run is not possible here, or None."""
    if sys.platform != "linux" or not os.path.exists("/dev/fuse"):
        return "no /dev/fuse"
    if os.geteuid() != 0:
        return "needs root, for namespaces of its own"
    for program in programs:
        if not shutil.which(program):
            return f"no {program}(8); install iproute2, nftables and util-linux"
    done = subprocess.run(NAMESPACES + ["nft", "list", "ruleset"], stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True, check=False)
    return done.returncode and ("no namespaces with nftables here: " + done.stderr.strip()) or None


def in_user_namespace():
    """Return true if even root lacks some privileges here."""
    with contextlib.suppress(FileNotFoundError), open("/proc/self/uid_map", "rb") as users:
        return users.read().split()[2] != b"4294967295"
    return False


def ended(signum, _):
    sys.exit(128 + signum)


def enter(body, prefix):
    """Run body(scratch directory) inside; does not return in the outer process."""
    if INSIDE in os.environ:
        lifeline, scratch = os.environ.pop(INSIDE).split(":", 1)
        first(body, int(lifeline), scratch)
    # SIGINT, too: what a shell starts with "&" is deaf to it.
    for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT):
        signal.signal(number, ended)
    scratch = tempfile.mkdtemp(prefix=prefix)
    theirs, lifeline = os.pipe()
    child = None
    try:
        child = subprocess.Popen(
            NAMESPACES + [sys.executable, "-B"] + sys.argv, pass_fds=[theirs],
            stdin=subprocess.DEVNULL, start_new_session=True,
            env=dict(os.environ, **{INSIDE: f"{theirs}:{scratch}"}))
        os.close(theirs)
        code = child.wait()
    except SystemExit as e:
        code = e.code
    finally:
        os.close(lifeline)
        leave(child, scratch)
    sys.exit(code if code >= 0 else 128 - code)


def libc(name, *args):
    if getattr(LIBC, name)(*args) != 0:
        raise OSError(ctypes.get_errno(), f"{name}: {os.strerror(ctypes.get_errno())}")


def spawn(body):
    """Fork a process that exits with the result of body().  Return its id."""
    sys.stdout.flush()
    sys.stderr.flush()
    pid = os.fork()
    if pid:
        return pid
    code = 1
    try:
        code = body() or 0
    except Exception:
        traceback.print_exc()
    finally:
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(code)


def exit_code(status):
    code = os.waitstatus_to_exitcode(status)
    return code if code >= 0 else 128 - code


def wait(pid):
    return exit_code(os.waitpid(pid, 0)[1])


def call(body, prefix, seconds=None):
    """Run body(scratch directory) in a sandbox, and return its exit code.

    The caller may have threads: only a child, which has none, changes its namespaces.
    """
    def process_one():
        libc("mount", b"proc", b"/proc", b"proc", ctypes.c_ulong(0), None)
        first(body, theirs, scratch, seconds)

    def unshare():
        os.close(lifeline)
        os.setsid()
        libc("unshare", CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWPID)
        libc("mount", None, b"/", None, ctypes.c_ulong(MS_REC | MS_PRIVATE), None)
        return wait(spawn(process_one))

    scratch = tempfile.mkdtemp(prefix=prefix)
    theirs, lifeline = os.pipe()
    child = spawn(unshare)
    os.close(theirs)
    try:
        os.waitid(os.P_PID, child, os.WEXITED | os.WNOWAIT)
    finally:
        os.close(lifeline)
        code = wait(child)
        shutil.rmtree(scratch, ignore_errors=True)
    return code


def leave(child, scratch):
    """After the lifeline was cut: wait for the namespaces to end; what they held is plain then."""
    for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT):
        signal.signal(number, signal.SIG_IGN)
    if child:
        try:
            child.wait(60)
        except subprocess.TimeoutExpired:
            child.kill()  # and its child with it
            child.wait()
    shutil.rmtree(scratch, ignore_errors=True)


def interrupt(run):
    """Tell the run that its time is over.  Kill all other processes: it may hang in a mount."""
    os.kill(run, TIMEOUT_SIGNAL)
    for pid in {int(name) for name in os.listdir("/proc") if name.isdigit()} - {1, run}:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def supervise(run, woken, lifeline, seconds):
    """Collect dead processes for at most this long.  Return the run's exit code, or None."""
    deadline = seconds and time.monotonic() + seconds
    code = None
    while code is None:
        left = deadline and max(0, deadline - time.monotonic())
        ready, _, _ = select.select([woken, lifeline], [], [], left)
        if lifeline in ready:
            return 1
        if not ready:
            return None
        os.read(woken, 4096)
        code = collected(run)
    return code


def first(body, lifeline, scratch, seconds=None):
    """Process 1: collects the dead until the run is over or the lifeline ends."""
    assert os.getpid() == 1  # what follows kills everything that it sees
    woken, wake = os.pipe()
    for end in (woken, wake):
        os.set_blocking(end, False)
    signal.set_wakeup_fd(wake, warn_on_full_buffer=False)
    signal.signal(signal.SIGCHLD, lambda *_: None)

    def start():
        for end in (woken, wake, lifeline):
            os.close(end)
        signal.set_wakeup_fd(-1)
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        if os.path.exists("/run/dbus/system_bus_socket"):  # This computer may be on a hotspot.
            libc("mount", b"none", b"/run/dbus", b"tmpfs", ctypes.c_ulong(0), None)
        return body(scratch)

    run = spawn(start)
    code = supervise(run, woken, lifeline, seconds)
    if code is None:
        interrupt(run)
        supervise(run, woken, lifeline, GRACE)
        code = TIMED_OUT
    try:
        os.kill(-1, signal.SIGKILL)
        while True:
            os.wait()
    except (ProcessLookupError, ChildProcessError):  # nobody is left
        pass
    with open("/proc/self/mounts", encoding="utf-8") as mounts:
        for mount in [line.split()[1] for line in mounts if scratch in line.split()[1]]:
            subprocess.call(["umount", "-l", mount], stderr=subprocess.DEVNULL)
    shutil.rmtree(scratch, ignore_errors=True)
    os._exit(code)


def collected(run):
    """The status of the run, if it is among the dead, who are collected."""
    code = None
    while True:
        try:
            dead = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
        except ChildProcessError:
            return code
        if not dead:
            return code
        with open(f"/proc/{dead.si_pid}/comm", encoding="utf-8", errors="replace") as file:
            program = file.read().strip()
        status = os.waitpid(dead.si_pid, 0)[1]
        fatal_signals.note_end(program, os.waitstatus_to_exitcode(status))
        if dead.si_pid == run:
            code = exit_code(status)
